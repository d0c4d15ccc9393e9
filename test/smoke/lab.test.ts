/** The lab's integration test: a leader and five followers, each in a process of its own. */
import { afterAll, beforeAll, expect, test } from "bun:test";
import { call } from "../support/http/call.ts";
import { untilReplicated } from "../support/http/until-replicated.ts";
import { type GroupNode, stopAll } from "../support/processes/kvnode-process.ts";
import { type Group, startGroup } from "../support/processes/leader-group.ts";
import { PATIENT } from "../support/processes/nodes.ts";

const QUORUM = 3;
const KEYS = Array.from({ length: 10 }, (_, index) => `key-${index}`);

let group: Group;

beforeAll(async () => {
  // The random delay makes writes reach each follower in a different order.
  const env = { ...PATIENT, WRITE_QUORUM: `${QUORUM}`, MIN_DELAY: "1ms", MAX_DELAY: "50ms" };
  group = await startGroup({ followers: 5, env });
  await untilReplicated([group.leader, ...group.followers]);
});
afterAll(() => group.stop());

const put = (key: string, value: unknown) =>
  call("PUT", `${group.leader.url}/kv/${key}`, { value });

/** Reads from the node's own replica. */
async function read(node: GroupNode, key: string) {
  const { value, version } = (await call("GET", `${node.url}/kv/${key}`)).body;
  return { value, version };
}

test("a quorum of the five followers has a write when the leader confirms it", async () => {
  expect(await put("greeting", "hello")).toMatchObject({ status: 200, body: { required: QUORUM } });
  const copies = await Promise.all(group.followers.map((node) => read(node, "greeting")));
  expect(copies.filter(({ value }) => value === "hello").length).toBeGreaterThanOrEqual(QUORUM);
});

test("all five followers are consistent with the leader after concurrent writes", async () => {
  const writes = KEYS.flatMap((key) => Array.from({ length: 10 }, (_, value) => put(key, value)));
  expect((await Promise.all(writes)).filter(({ status }) => status !== 200)).toEqual([]);
  await untilReplicated([group.leader, ...group.followers]);
  for (const key of KEYS) {
    const expected = await read(group.leader, key);
    expect(expected.value).toBeNumber();
    for (const node of group.followers) expect(await read(node, key)).toEqual(expected);
  }
});

test("a write succeeds with exactly a quorum of followers, and fails with one fewer", async () => {
  await stopAll(group.followers.slice(QUORUM), "SIGKILL");
  expect(await put("enough", 1)).toMatchObject({ status: 200, body: { acks: QUORUM } });
  await stopAll(group.followers.slice(0, 1), "SIGKILL");
  // The leader refuses the write if it has noticed the loss, and otherwise can't confirm it.
  expect((await put("too-few", 1)).text).toMatch(/"(not_enough_replicas|quorum_unreachable)"/);
});
