/** No message of a peer violates an invariant, whatever else it does to the group. */
import { describe, expect, test } from "bun:test";
import { KvError } from "#base/errors.ts";
import type { Random } from "#base/random.ts";
import type { GroupMessage } from "#core/contracts/protocol/messages.ts";
import type { VoteState } from "#core/contracts/protocol/replica-state.ts";
import type { Entry } from "#core/entries/formats/entry.ts";
import { QUORUM_KEY, quorumToValue, stableQuorum } from "#core/entries/group/quorum-entry.ts";
import { createStream } from "#playground/simulation/draw.ts";
import { between, chance, pick } from "../../../simulation/draw.ts";
import { MemoryCluster } from "../../../support/in-process/memory-cluster.ts";
import { VirtualDisks } from "../../../support/in-process/virtual-disks.ts";
import { deleteAt, putAt } from "../../../support/in-process/writes.ts";
import { SEED } from "../../../support/runner/seed.ts";
import { byTier } from "../../../support/runner/tier.ts";
import { Changing } from "./changing-cluster.ts";
import { rewriteMessages, Tampering } from "./tampering-network.ts";

const STEPS = 60;

/** What clients, operators and faults do meanwhile. */
function actionsOf(group: Changing, disks: VirtualDisks, random: Random): (() => unknown)[] {
  const any = () => pick(random, group.all);
  const leader = () => (group.all.find(({ node }) => node.group.leader) ?? any()).service;
  const key = () => `k${between(random, 1, 4)}`;
  const put = () => putAt(leader(), key(), "1");
  const force = () => chance(random, 0.6);
  const promote = () => any().service.promote({ force: force() });
  const copies = new VirtualDisks();
  return [
    ...[put, put, put, put, put, promote, promote, promote, promote, promote],
    () => deleteAt(leader(), key()),
    () => leader().readLinearizable(key()),
    () => any().node.group.barriers.request(() => {}),
    () => group.network.cut(any().settings.address),
    () => any().restart(),
    () => {
      // The node loses its disk the first time, and returns to an earlier copy after that.
      const member = any();
      const { nodeId } = member.settings;
      const earlier = copies.of(nodeId);
      copies.set(nodeId, disks.of(nodeId).copy());
      disks.set(nodeId, earlier);
      member.restart();
    },
    () => {
      const { conditions } = disks.of(any().settings.nodeId);
      conditions.full = true;
      group.clock.after(400, () => Object.assign(conditions, { full: false }));
    },
    () => {
      const revertAfterMs = chance(random, 0.5) ? 500 : undefined;
      const change = { writeQuorum: between(random, 0, 2) };
      return leader().configure(change, { force: force(), revertAfterMs });
    },
    () => leader().members.remove(any().settings.nodeId),
    () => leader().members.add(any().settings.address, { readOnly: false }),
  ];
}

/** Throws if a node does. Returns the types of the forged messages. */
async function run(seed: number): Promise<Set<string>> {
  const random = createStream(seed, "unreliable peers");
  const disks = new VirtualDisks();
  const { createStorage } = disks;
  const group = new Changing({
    seed,
    followers: 2,
    writeQuorum: between(random, 0, 2),
    tombstoneMaxAgeMs: 300,
    ...(chance(random, 0.5) && { failoverMs: 1_000 }),
    ...(chance(random, 0.8) && { createStorage }),
  });
  const tampering = new Tampering(group.network, random);
  await group.start();
  group.startNew("spare");
  tampering.rate = pick(random, [0.1, 0.3, 0.6]);
  const actions = actionsOf(group, disks, random);
  const errors: unknown[] = [];
  for (let step = 0; step < STEPS; step++) {
    Promise.try(pick(random, actions)).catch((error) => errors.push(error));
    await group.clock.advance(pick(random, [0, 0, 20, 500]));
  }
  const unexpected = errors.find((error) => !(error instanceof KvError));
  if (unexpected !== undefined) throw unexpected;
  return tampering.forged;
}

test("no node crashes on altered, repeated, outdated or arbitrary messages", async () => {
  const forged = new Set<string>();
  for (let at = 0; at < byTier({ quick: 12, all: 60 }); at++) {
    for (const type of await run(1_000 * SEED + at)) forged.add(type);
  }
  const to = {
    follower: ["lead", "entries", "page", "heartbeat"],
    voter: ["preVote", "requestVote", "fetch"],
    candidate: ["state", "vote", "fetched"],
    leader: ["acknowledge", "compare", "fenced"],
  };
  expect([...forged]).toEqual(expect.arrayContaining(Object.values(to).flat()));
});

type Lie = (message: GroupMessage) => GroupMessage;

const inVotes =
  (change: Partial<VoteState>): Lie =>
  (message) =>
    message.type === "vote"
      ? { ...message, voteState: { ...message.voteState, ...change } }
      : message;

const inEntries =
  (change: Partial<Entry>): Lie =>
  (message) =>
    message.type === "entries"
      ? { ...message, entries: message.entries.map((entry) => ({ ...entry, ...change })) }
      : message;

const revert = { target: 9, defaultQuorum: false };

const LIES: Record<string, Lie> = {
  "a vote that has committed more than it holds": inVotes({ commitWatermark: 50 }),
  "a vote with the last sequence number": inVotes({ sequence: Number.MAX_SAFE_INTEGER }),
  "a vote that assumes more holders than a write needs": inVotes({
    quorum: { writes: 0, elections: 2, target: 2 },
    syncedEpoch: 1.5,
  }),
  "an entry from a later epoch": inEntries({ epoch: 1_000 }),
  "an entry with the last sequence number": inEntries({ sequence: Number.MAX_SAFE_INTEGER }),
  "a quorum to restore that exceeds the members": inEntries({
    key: QUORUM_KEY,
    value: quorumToValue({ ...stableQuorum(1), revert }),
  }),
  "a snapshot that is ahead of its leader": (message) => {
    if (message.type !== "state") return message;
    const { epoch, voteState } = message;
    const building = { epoch, watermark: 50, pagedTo: 0 };
    return { ...message, voteState: { ...voteState, syncedEpoch: epoch }, building };
  },
};

describe("the next leader takes writes after", () => {
  test.each(Object.entries(LIES))("%s", async (_, lie) => {
    const group = new MemoryCluster({ followers: 2, writeQuorum: 1 });
    let lies = false;
    rewriteMessages(group.network, (message) => [lies ? lie(message) : message]);
    await group.start();
    const { service, node } = group.follower(0);
    lies = true;
    group.write("key", "1").catch(() => {});
    await group.clock.advance(100);
    group.leader.stop();
    service.promote({ force: false }).catch(() => {});
    await group.clock.advance(1_500);
    lies = false;
    await group.untilHolds(() => node.group.leader !== undefined && service.readiness().ready);
    group.leader.start();
    await group.clock.advance(5_000);
    await group.outcome(putAt(service, "key", "2"));
    await group.outcome(putAt(service, "key", "3"));
    expect(service.readLocal("key")?.value).toBe("3");
  });
});
