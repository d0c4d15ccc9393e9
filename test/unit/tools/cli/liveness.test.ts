/** `--timeout` limits how long a node is silent, and not how long it works. */
import { expect, test } from "bun:test";
import { Digests, incomplete } from "#tools/cli/check/compare.ts";
import { NodeClient } from "#tools/cli/nodes/node-client.ts";
import { exchange } from "#tools/client/exchange.ts";

const TIMEOUT_MS = 1_000;
const DIGEST = { keys: 1, digest: "aa" };
const never = () => new Promise<Response>(() => {});

async function digestAt(routes: Record<"/digest" | "/health", () => Response | Promise<Response>>) {
  const server = Bun.serve({ hostname: "127.0.0.1", port: 0, routes });
  const client = new NodeClient(server.url.origin, TIMEOUT_MS);
  return await new Digests().fetch("n1", client).finally(() => void server.stop(true));
}

/** Reports progress for twice the timeout, and then continues with `last`. */
function reporting(last: () => Promise<unknown>): Response {
  async function* lines() {
    for (let percent = 0; percent < 100; percent += 5) {
      yield `{"percent":${percent}}\n`;
      await Bun.sleep(TIMEOUT_MS / 10);
    }
    yield `${JSON.stringify(await last())}\n`;
  }
  return new Response(lines(), { headers: { "content-type": "application/x-ndjson" } });
}

test.concurrent("a node that reports progress may take any time", async () => {
  const digest = () => reporting(async () => ({ ...DIGEST, done: true }));
  expect(await digestAt({ "/digest": digest, "/health": never })).toMatchObject(DIGEST);
});

test.concurrent("so may one without progress, as long as it answers /health", async () => {
  const digest = () => Bun.sleep(2 * TIMEOUT_MS).then(() => Response.json(DIGEST));
  const health = () => Response.json({ status: "ok" });
  expect(await digestAt({ "/digest": digest, "/health": health })).toMatchObject(DIGEST);
});

test.concurrent.each([
  ["from the start", never, never],
  ["halfway", () => reporting(never), never],
  ["behind a proxy", never, () => Response.json({}, { status: 503 })],
])("a node that is frozen %s is reported", async (_, digest, health) => {
  const replica = await digestAt({ "/digest": digest, "/health": health });
  expect(replica.problem).toEndWith(`did not respond within ${TIMEOUT_MS} ms.`);
  const { message, exitCode } = incomplete([replica], { noun: "nodes", nameOf: () => "n1" });
  expect([exitCode, message]).toEqual([3, "Nothing was compared: n1 can't be reached."]);
});

test("a node with too many requests is not called unreachable", async () => {
  const refuse = () => Response.json({ error: "overloaded" }, { status: 503 });
  const replica = await digestAt({ "/digest": refuse, "/health": never });
  const { message } = incomplete([replica], { noun: "nodes", nameOf: () => "n1" });
  expect(message).toContain("n1 can't return a digest yet");
});

test("a long request that was canceled before its start is not sent", async () => {
  const request = { path: "/digest", signal: AbortSignal.abort("canceled"), onProgress() {} };
  const send = async () => Response.json(DIGEST);
  await expect(exchange(send, request, TIMEOUT_MS)).rejects.toBe("canceled");
});
