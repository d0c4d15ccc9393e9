/** `kvnode check` while clients write without a pause, and while a node is frozen. */
import { expect, spyOn, test } from "bun:test";
import { compareUntil } from "#tools/cli/check/compare.ts";
import { LoadingError } from "#tools/cli/nodes/errors.ts";
import { redisNodes } from "../redis/nodes.ts";
import { times } from "../redis/wire.ts";
import { call } from "../support/http/call.ts";
import { IdleClock } from "../support/processes/idle-clock.ts";
import { type GroupNode, runKvnode } from "../support/processes/kvnode-process.ts";
import { startGroup } from "../support/processes/leader-group.ts";
import { PATIENT } from "../support/processes/nodes.ts";
import { waitUntil } from "../support/runner/wait-until.ts";

const { nodes, directory } = redisNodes();
nodes.endWith("each test");
const TIMEOUT_MS = 6_000;

const post = (url: string, body: object) =>
  fetch(url, { method: "POST", body: JSON.stringify(body) });

test("check succeeds during writes, and still finds a key that differs", async () => {
  // The delay keeps the followers behind, so the nodes are never in one state at the same time.
  const env = { ...PATIENT, WRITE_QUORUM: "0", MIN_DELAY: "200ms" };
  await using group = await startGroup({ followers: 2, env });
  let isWriting = true;
  const write = async (writer: number) => {
    for (let value = 0; isWriting; value++) {
      await post(`${group.leader.url}/set`, { key: `counter${writer}`, value });
      await Bun.sleep(10);
    }
  };
  const writers = times(2, write);
  const check = (wait: string) => ["check", "--wait", wait, "--node", group.leader.url];
  try {
    expect(await runKvnode(check("30s"))).toMatchObject({ code: 0 });
    await post(`${group.followers[0]?.url}/replicate`, { key: "stray", value: 1, version: 1 });
    // This check has only one attempt, so a node that waits for a CPU must not time out.
    using clock = new IdleClock([group.leader, ...group.followers]);
    const differing = await clock.run(check("0s"));
    expect(differing).toMatchObject({ code: 1, stdout: expect.stringContaining("stray") });
  } finally {
    isWriting = false;
    await Promise.all(writers);
  }
});

test("a followed digest reports the state in which a burst of writes ends", async () => {
  await using group = await startGroup({ followers: 0, env: { WRITE_QUORUM: "0" } });
  const { url } = group.leader;
  const followed = await fetch(`${url}/digest?follow=true`, {
    headers: { accept: "application/x-ndjson" },
    signal: AbortSignal.timeout(30_000),
  });
  await post(`${url}/batch`, { do: times(20, (value) => ({ put: `key${value}`, value })) });
  const { digest } = (await call("GET", `${url}/digest`)).body;
  let text = "";
  for await (const chunk of followed.body ?? []) {
    text += Buffer.from(chunk);
    if (text.includes(digest)) break;
  }
  expect(text).toContain(digest);
});

test("a first comparison that outlasts --wait is repeated if it finds a difference", async () => {
  let nowMs = 0;
  using _clock = spyOn(performance, "now").mockImplementation(() => nowMs);
  const resultOf = (...results: string[]) => {
    const compare = async () => {
      nowMs += 60_000;
      return results.shift();
    };
    return compareUntil(5_000, compare, {
      isDone: (result) => result === "equal",
      differs: (result) => result === "different",
    });
  };
  expect(await resultOf("different", "equal")).toBe("equal");
  expect(await resultOf("different", "different", "equal")).toBe("different");
  expect(await resultOf("unreachable", "equal")).toBe("unreachable");
});

/**
 * The command must wait for one timeout, but not for a second. Its timers run on the clock that
 * measures it, so each timeout counts in full, and the time that a busy machine adds does not.
 */
async function withinTimeout(command: string, { url }: GroupNode, all: readonly GroupNode[]) {
  using clock = new IdleClock(all);
  const flags = ["--node", url, "--timeout", `${TIMEOUT_MS}ms`];
  const finished = await clock.run([...command.split(" "), ...flags]);
  expect(clock.nowMs, command).toBeWithin(TIMEOUT_MS, 1.5 * TIMEOUT_MS);
  return finished;
}

test("check and status report a frozen member within their timeout", async () => {
  const { leader, follower } = await nodes.pair();
  await nodes.ask(leader, "PUT /kv/a", { body: { value: 1 } });
  follower.kill("SIGSTOP");
  const all = [leader, follower];
  const [check, status, direct] = await Promise.all([
    withinTimeout("check --wait 0s", leader, all),
    withinTimeout("status", leader, all),
    withinTimeout("check --wait 0s", follower, all),
  ]);
  const unreachable = expect.stringMatching(new RegExp(`${follower.url} .*unreachable`));
  expect(status).toMatchObject({ code: 0, stdout: unreachable });
  expect(check).toMatchObject({ code: 3, stdout: unreachable });
  expect(check.stderr).toContain(`(${follower.url}) can't be reached`);
  expect(direct).toMatchObject({ code: 3, stderr: expect.stringContaining("did not respond") });
});

test("check and status report a frozen worker within their timeout", async () => {
  // The controller does not notice, so the commands must find out by themselves.
  const { controller, workers } = await nodes.cluster(directory(), { HEARTBEAT_TIMEOUT: "1m" });
  workers[0].kill("SIGSTOP");
  const all = [controller, ...workers];
  const [check, status] = await Promise.all([
    withinTimeout("check --wait 0s", controller, all),
    withinTimeout("status", controller, all),
  ]);
  expect(check).toMatchObject({ code: 3, stderr: expect.stringContaining("w1 can't be reached") });
  expect(status.stdout.match(/^w\d(?= .*unreachable)/gm)).toEqual(["w1"]);
});

test("check fails at a node that has joined no group", async () => {
  const { url } = nodes.start({ ROLE: "follower" });
  await waitUntil(() =>
    fetch(`${url}/health`).then(
      ({ ok }) => ok,
      () => false,
    ),
  );
  const { code, stderr } = await runKvnode([
    "check",
    "--wait",
    "0s",
    "--timeout",
    "60s",
    "--node",
    url,
  ]);
  expect([code, stderr]).toEqual([1, expect.stringContaining("has joined a group")]);
});

test("--wait also covers a node that is loading its data", async () => {
  const errors = [new LoadingError("It is loading.")];
  const compare = () => (errors.length > 0 ? Promise.reject(errors.pop()) : Promise.resolve(1));
  expect(await compareUntil(60_000, compare, { isDone: () => true, differs: () => false })).toBe(1);
});
