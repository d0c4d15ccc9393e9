/** Long requests end with their client, share their work, and report their progress. */
import { afterAll, beforeAll, expect, spyOn, test } from "bun:test";
import { Pacer } from "#base/scheduling/pacer.ts";
import { SharedSteps } from "#base/scheduling/shared-steps.ts";
import { TimeSlice } from "#base/scheduling/time-slice.ts";
import { Replica } from "#core/entries/replica.ts";
import { PROGRESS_EVERY_MS } from "#server/http/kv/progress.ts";
import { metricIn } from "../support/checks/figures.ts";
import { call } from "../support/http/call.ts";
import { untilReplicated } from "../support/http/until-replicated.ts";
import { type HttpGroup, startHttpGroup } from "../support/in-process/http-group.ts";
import { waitUntil } from "../support/runner/wait-until.ts";

const LINES = { accept: "application/x-ndjson" };
const KEYS = 20_000;

let group: HttpGroup;
beforeAll(async () => {
  group = await startHttpGroup({ followers: 1, writeQuorum: 1 });
  for (let from = 0; from < KEYS; from += 500) {
    const keys = Array.from({ length: 500 }, (_, at) => `k${from + at}/`);
    const puts = keys.map((key) => ({ put: key, value: "x".repeat(80) }));
    expect((await call("POST", `${group.leader.url}/batch`, { do: puts })).status).toBe(200);
  }
  await untilReplicated(group.nodes);
});
afterAll(() => group.stop());

/** Ends every slice at its first check, and lets the test decide when the next one starts. */
function holdSlices() {
  const waiting: (() => void)[] = [];
  let isHeld = true;
  const inOwnTurn = (run: () => void) => void (isHeld ? waiting.push(run) : setImmediate(run));
  const source = { nowMs: () => 0, inOwnTurn };
  const spies = [
    spyOn(Pacer.prototype, "slice").mockImplementation((stop) => new TimeSlice(source, stop, 0)),
    spyOn(SharedSteps.prototype, "admits").mockImplementation((retry) => {
      inOwnTurn(retry);
      return false;
    }),
  ];
  const release = () => {
    for (const run of waiting.splice(0)) run();
  };
  return {
    waiting,
    release,
    started: () => waitUntil(() => waiting.length > 0, { what: "the work to yield" }),
    [Symbol.dispose]() {
      isHeld = false;
      for (const spy of spies) spy.mockRestore();
      release();
    },
  };
}

/** Only time makes it due. The margin covers the rounding of timers. */
const untilProgressIsDue = () => Bun.sleep(PROGRESS_EVERY_MS + 10);

/** The requests in progress at all nodes. */
async function underWay(): Promise<number> {
  const counts = group.nodes.map(async ({ url }) => {
    const metrics = await (await fetch(`${url}/metrics`)).text();
    return metricIn(metrics, "kvnode_http_requests_under_way") - 1;
  });
  return (await Promise.all(counts)).reduce((sum, count) => sum + count);
}

const PATHS = ["digest", "usage", "dump", "kv?match=*absent"];

test.each([
  ...[...PATHS, "admin/store", "backup?level=local", "backup"],
  ...PATHS.map((path) => `via/leader/${path}`),
])("GET /%s stops when its client has gone", async (path) => {
  for (const headers of [{}, LINES]) {
    using slices = holdSlices();
    const client = new AbortController();
    const request = fetch(`${group.followers[0]?.url}/${path}`, { headers, signal: client.signal });
    const ended = request.then((response) => response.text()).catch(() => "gone");
    await slices.started();
    if (headers === LINES) {
      // The response has begun once progress is due.
      await untilProgressIsDue();
      slices.release();
      await slices.started();
    }
    client.abort();
    expect(await ended).toBe("gone");
    await waitUntil(async () => (await underWay()) === 0, { what: "the connections to close" });
    slices.release();
    await underWay();
    expect(slices.waiting).toBeEmpty();
  }
  expect(group.nodes.flatMap(({ errors }) => errors)).toEqual([]);
});

test("concurrent requests share one digest, which has the writes before the last", async () => {
  using digesting = spyOn(Replica.prototype, "digesting");
  const url = `${group.leader.url}/digest`;
  const first = new AbortController();
  let others: Promise<unknown>[];
  {
    using slices = holdSlices();
    const left = fetch(url, { signal: first.signal }).catch(() => "gone");
    await slices.started();
    await call("PUT", `${group.leader.url}/kv/k0%2F`, { value: "changed" });
    others = Array.from({ length: 100 }, async () => (await fetch(url)).json());
    await waitUntil(async () => (await underWay()) === 101, { what: "all requests to arrive" });
    first.abort();
    await left;
    await waitUntil(async () => (await underWay()) === 100, { what: "the first to leave" });
  }
  const answers = await Promise.all(others);
  expect(digesting).toHaveBeenCalledTimes(1);
  expect(answers).toEqual(Array(100).fill((await call("GET", url)).body));
});

test.each([
  ["digest", /^\{"percent":\d+\}$/],
  ["usage", /^\{"keys":\d+\}$/],
])("GET /%s reports progress only to a client that accepts it", async (path, progress) => {
  const url = `${group.followers[0]?.url}/via/leader/${path}`;
  let slow: Promise<string>[];
  {
    using slices = holdSlices();
    slow = [{}, LINES].map(async (headers) => (await fetch(url, { headers })).text());
    await slices.started();
    await waitUntil(async () => (await underWay()) === 4, { what: "both requests to arrive" });
    await untilProgressIsDue();
  }
  const [plain = "", lines = ""] = await Promise.all(slow);
  expect(lines).toContain("\n");
  expect(lines.split("\n")[0]).toMatch(progress);
  const last = JSON.parse(lines.trim().split("\n").at(-1) ?? "");
  expect(last).toEqual({ ...JSON.parse(plain), keys: KEYS, done: true });
});
