/** The memory limit on concurrent large bodies. */
import { afterEach, describe, expect, test } from "bun:test";
import { connect, type Socket } from "node:net";
import { call } from "../support/http/call.ts";
import { untilStatus } from "../support/http/until-answer.ts";
import { MAX_VALUE_BYTES, PENDING_BYTES, startHttpNode } from "../support/in-process/http-group.ts";
import { waitUntil } from "../support/runner/wait-until.ts";

const FITTING = PENDING_BYTES / MAX_VALUE_BYTES;
const sockets: Socket[] = [];
afterEach(() => {
  for (const socket of sockets.splice(0)) socket.destroy();
});

/** Sends all of a large body except its end. */
function sendMost(port: number, index: number): void {
  const body = Buffer.alloc(MAX_VALUE_BYTES + 12 * 1024, "a");
  body.write('{"value":"');
  const socket = connect(port, "127.0.0.1");
  socket.on("error", () => {});
  socket.write(
    `PUT /kv/${index} HTTP/1.1\r\nHost: a\r\nContent-Length: ${body.length + 2}\r\n\r\n`,
  );
  socket.write(body);
  sockets.push(socket);
}

describe("many senders of large bodies", () => {
  test("are rejected while the limit is exceeded, but small writes continue", async () => {
    await using node = startHttpNode({ id: "leader", addresses: [], writeQuorum: 0 });
    const value = "x".repeat(MAX_VALUE_BYTES - 2);
    const refused = await waitUntil(
      async () => {
        sendMost(node.port, sockets.length);
        const answer = await call("PUT", `${node.url}/kv/large`, { value });
        return answer.status === 503 ? answer : undefined;
      },
      { what: "a large write to be refused" },
    );
    expect(sockets.length).toBeGreaterThan(FITTING / 2);
    expect(refused.body).toMatchObject({ error: "overloaded", outcome: "refused" });
    expect((await call("PUT", `${node.url}/kv/small`, { value: 1 })).status).toBe(200);

    for (const socket of sockets.splice(0)) socket.destroy();
    await untilStatus(200, "PUT", `${node.url}/kv/large`, { value });
    expect((await call("GET", `${node.url}/kv?limit=1000`)).body.items).toHaveLength(2);
    expect(node.errors).toEqual([]);
  });
});
