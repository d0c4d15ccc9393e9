import { expect, test } from "bun:test";
import { NodeClient } from "#tools/cli/nodes/node-client.ts";
import { BulkWriter, IN_FLIGHT_MAX } from "#tools/cli/transfer/bulk-writer.ts";
import { serveLocally } from "../../../support/stand-ins/local-server.ts";

/** Writes 1,000 keys to a worker with 64 partitions, which responds to each batch with `answer`. */
async function writeAll(answer: () => Promise<Response>): Promise<number> {
  const status = () => Response.json({ cluster: { partitions: 64 } });
  using server = serveLocally(({ method }) => (method === "GET" ? status() : answer()));
  const writer = await BulkWriter.at(new NodeClient(server.url.origin, 10_000), { distinct: true });
  for (let key = 0; key < 1_000; key++) await writer.add({ key: `k${key}`, text: "{}" });
  await writer.end();
  return writer.written;
}

test("the number of batches in flight is limited, however many partitions there are", async () => {
  let [inFlight, most] = [0, 0];
  const slowly = async () => {
    most = Math.max(most, ++inFlight);
    await Bun.sleep(20);
    inFlight -= 1;
    return Response.json({});
  };
  expect(await writeAll(slowly)).toBe(1_000);
  expect(most).toBeLessThanOrEqual(IN_FLIGHT_MAX);
});

test("a batch that timed out is retried", async () => {
  const late = [Response.json({ error: "quorum_timeout", outcome: "refused" }, { status: 504 })];
  expect(await writeAll(async () => late.pop() ?? Response.json({}))).toBe(1_000);
});
