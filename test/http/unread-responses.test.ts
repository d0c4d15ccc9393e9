/** The limit on the total size of responses that clients have not read. */
import { afterAll, beforeAll, expect, test } from "bun:test";
import { once } from "node:events";
import { connect } from "node:net";
import { jsonText } from "../../src/http/response/answers.ts";
import { ResponseMemory, ROOM_WAIT_MS_MAX } from "../../src/http/response/response-memory.ts";
import { call } from "../support/call.ts";
import { type HttpGroup, MAX_VALUE_BYTES, startHttpGroup } from "../support/http-group.ts";
import { VirtualClock } from "../support/virtual-clock.ts";

const MIB = 1024 * 1024;
const VALUE = "x".repeat(MAX_VALUE_BYTES - 2);

let group: HttpGroup;
beforeAll(async () => {
  group = await startHttpGroup({ followers: 0, writeQuorum: 0, maxMemoryBytes: 256 * MIB });
  await call("PUT", `${group.leader.url}/kv/large`, { value: VALUE });
});
afterAll(() => group.stop());

test.each(["resume", "destroy"] as const)(
  "large responses wait for a client that does not read, and small ones do not (%s)",
  async (end) => {
    const { url, port } = group.leader;
    const body = JSON.stringify({ do: Array(250).fill({ get: "large" }) });
    const stalled = connect(port, "127.0.0.1");
    stalled.write(
      `POST /batch HTTP/1.1\r\nHost: a\r\nContent-Length: ${body.length}\r\n\r\n${body}`,
    );
    await once(stalled, "readable");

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

    stalled[end]();
    for (const response of waiting) expect(await (await response).text()).toContain(VALUE);
    expect((await call("GET", `${url}/kv/${end}`)).body.value).toBe(1);
    stalled.destroy();
  },
);

test("reads beyond the budget are refused if no room becomes free", async () => {
  const clock = new VirtualClock();
  const connections = { isUnderWay: () => true };
  const limits = { maxMemoryBytes: 256 * MIB, maxValueBytes: MIB, connections };
  const text = "é".repeat(MIB / 2);
  const handle = new ResponseMemory(limits, clock).around(() => jsonText(text));
  const answers = Array.from({ length: 18 }, () => handle(new Request("http://a/kv/large")));
  await clock.advance(ROOM_WAIT_MS_MAX);
  const statuses = (await Promise.all(answers)).map(({ status }) => status);
  expect(statuses).toEqual([...Array(16).fill(200), 503, 503]);
  expect(clock.waiting).toBe(0);
});
