/** The limit on the total size of responses that clients have not read. */

import { afterAll, expect, mock, test } from "bun:test";
import { once } from "node:events";
import { connect } from "node:net";
import { createBudgets } from "#base/memory/budgets.ts";
import { systemClock } from "#base/scheduling/system-clock.ts";
import type { WatchEvent } from "#core/contracts/requests/watch.ts";
import { VirtualClock } from "#playground/simulation/virtual-clock.ts";
import { jsonText } from "#server/http/response/answers.ts";
import { PATIENCE, ResponseMemory } from "#server/http/response/response-memory.ts";
import { streamOf } from "#server/http/watch/watch-stream.ts";
import { call } from "../support/http/call.ts";
import { MAX_VALUE_BYTES, startHttpGroup } from "../support/in-process/http-group.ts";

const MIB = 1024 * 1024;
const VALUE = "x".repeat(MAX_VALUE_BYTES - 2);

const group = await startHttpGroup({ followers: 0, writeQuorum: 0, maxMemoryBytes: 256 * MIB });
await call("PUT", `${group.leader.url}/kv/large`, { value: VALUE });
afterAll(() => group.stop());

test.each(["resume", "destroy"] as const)(
  "large responses wait for clients that do not read, and small ones do not (%s)",
  async (end) => {
    const { url, port } = group.leader;
    const body = JSON.stringify({ do: Array(250).fill({ get: "large" }) });
    const stalled = Array.from({ length: 2 }, () => connect(port, "127.0.0.1"));
    for (const socket of stalled) {
      socket.write(
        `POST /batch HTTP/1.1\r\nHost: a\r\nContent-Length: ${body.length}\r\n\r\n${body}`,
      );
      await once(socket, "readable");
    }

    const batch = JSON.stringify({ do: [{ add: end, by: 1 }, { get: "large" }] });
    const paths = [
      "kv/large",
      "kv/large?raw",
      "kv/large?level=linearizable",
      "kv",
      "dump",
      "backup",
    ];
    let answered = 0;
    const waiting = [
      ...paths.map((path) => fetch(`${url}/${path}`)),
      fetch(`${url}/batch`, { method: "POST", body: batch }),
    ].map((response) => response.finally(() => answered++));
    for (let round = 0; round < 10; round++) {
      expect((await call("POST", `${url}/batch`, { do: [{ get: end }] })).status).toBe(200);
      expect((await call("GET", `${url}/kv/${end}`)).status).toBe(404);
    }
    expect(answered).toBe(0);

    for (const socket of stalled) socket[end]();
    for (const response of waiting) expect(await (await response).text()).toContain(VALUE);
    expect((await call("GET", `${url}/kv/${end}`)).body.value).toBe(1);
    for (const socket of stalled) socket.destroy();
  },
);

function createMemory() {
  const clock = new VirtualClock();
  const connections = { isUnderWay: () => true, shortenTimeout: mock(), disableTimeout: mock() };
  const limits = { maxMemoryBytes: 256 * MIB, maxValueBytes: MIB, pendingBytes: MIB, connections };
  const { replies } = createBudgets(limits, clock);
  return { clock, connections, memory: new ResponseMemory(replies, limits) };
}

test("reads beyond the budget are refused if no room becomes free", async () => {
  const { clock, connections, memory } = createMemory();
  const text = "é".repeat(MIB / 2);
  const handle = memory.around(() => jsonText(text));
  const answers = Array.from({ length: 20 }, () => handle(new Request("http://a/kv/large")));
  await clock.advance(PATIENCE.stuckMs);
  const statuses = (await Promise.all(answers)).map(({ status }) => status);
  expect(statuses).toEqual([...Array(18).fill(200), 503, 503]);
  expect(connections.shortenTimeout).toHaveBeenCalledTimes(18);
  expect(clock.waiting).toBe(0);
});

test("without room for an event, a live watch waits and one that catches up ends", async () => {
  const { connections, memory } = createMemory();
  const change = (bytes: number): WatchEvent => ({
    type: "changes",
    token: "",
    entries: [{ key: "key", value: "x".repeat(bytes), epoch: 1, sequence: 1 }],
  });
  async function open(...events: WatchEvent[]) {
    const reader = streamOf(
      { next: async () => events.splice(0, 1), close() {} },
      {
        request: new Request("http://a/watch"),
        clock: systemClock,
        memory,
        bytesOf: () => new Uint8Array(1),
        keepAlive: { first: ":", later: ":", everyMs: 60_000 },
      },
    ).getReader();
    await reader.read();
    return async () => !(await reader.read()).done;
  }
  const stalled = await open(change(17 * MIB));
  const alsoStalled = await open(change(17 * MIB));
  const catchingUp = await open(change(1), change(MIB));
  const live = await open({ type: "caught-up", token: "" }, change(MIB));
  await stalled();
  await alsoStalled();
  await live();
  const waiting = live();
  expect([await catchingUp(), await catchingUp()]).toEqual([true, false]);
  expect(Bun.peek.status(waiting)).toBe("pending");
  expect(connections.shortenTimeout).toHaveBeenCalledTimes(2);

  await stalled();
  expect(connections.disableTimeout).toHaveBeenCalledTimes(1);
  expect([await waiting, await live()]).toEqual([true, false]);
});
