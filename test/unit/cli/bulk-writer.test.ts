import { expect, test } from "bun:test";
import { NodeClient } from "../../../src/cli/node-client.ts";
import { BulkWriter, UNDER_WAY_MAX } from "../../../src/cli/transfer/bulk-writer.ts";

/** Writes 1,000 keys at a worker of 64 partitions that answers batches so. */
async function writeAll(answer: () => Promise<Response>): Promise<number> {
  const status = () => Response.json({ cluster: { partitions: 64 } });
  using server = Bun.serve({
    ...{ hostname: "127.0.0.1", port: 0 },
    fetch: ({ method }) => (method === "GET" ? status() : answer()),
  });
  const writer = await BulkWriter.at(new NodeClient(server.url.origin, 10_000), { distinct: true });
  for (let key = 0; key < 1_000; key++) await writer.add({ key: `k${key}`, text: "{}" });
  await writer.end();
  return writer.written;
}

test("few batches are under way at once, however many partitions there are", async () => {
  let [underWay, most] = [0, 0];
  const slowly = async () => {
    most = Math.max(most, ++underWay);
    await Bun.sleep(20);
    underWay -= 1;
    return Response.json({});
  };
  expect(await writeAll(slowly)).toBe(1_000);
  expect(most).toBeLessThanOrEqual(UNDER_WAY_MAX);
});

test("a batch that could not be decided in time is sent again", async () => {
  const late = [Response.json({ error: "quorum_timeout", outcome: "refused" }, { status: 504 })];
  expect(await writeAll(async () => late.pop() ?? Response.json({}))).toBe(1_000);
});
