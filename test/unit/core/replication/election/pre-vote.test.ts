/** What a candidate concludes from the other members' answers before any vote is cast. */
import { describe, expect, test } from "bun:test";
import type { GroupIdentity } from "#core/contracts/protocol/group-record.ts";
import type { StateMessage } from "#core/contracts/protocol/messages.ts";
import { stableQuorum } from "#core/entries/group/quorum-entry.ts";
import { decideBootstrap } from "#core/replication/election/bootstrap.ts";
import { livingLeader } from "#core/replication/election/pre-vote.ts";

const SELF = "http://self";
const identity = (groupId: string): GroupIdentity => ({ groupId, members: [SELF], firstQuorum: 1 });

function here(remembers: string | undefined, leader = ""): StateMessage {
  return {
    type: "state",
    featureLevel: 0,
    group: 0,
    epoch: 0,
    copy: 0,
    identity: remembers === undefined ? undefined : identity(remembers),
    promised: 0,
    voteState: {
      empty: remembers === undefined,
      forcedEpoch: 0,
      incarnation: "memory",
      before: 0,
      led: 0,
      syncedEpoch: remembers === undefined ? 0 : 1,
      watermark: 0,
      commitWatermark: 0,
      sequence: remembers === undefined ? 0 : 1,
      quorum: stableQuorum(1),
      incarnationRecords: [],
    },
    building: undefined,
    leader,
  };
}

/** Converts the answers to a map by slot. */
function received(answers: readonly (StateMessage | undefined)[]): Map<number, StateMessage> {
  return new Map(
    answers.flatMap((here, slot) => (here === undefined ? [] : [[slot, here] as const])),
  );
}

/** The node itself, or one that does not answer. */
const N = undefined;
const B = here(undefined);
const R = here("A");
const UNUSED = { ...here("B"), voteState: { ...R.voteState, sequence: 0 } };

describe("an empty node that is configured as leader", () => {
  const table: readonly [string, (StateMessage | undefined)[], number, string][] = [
    ["bootstraps a group when all nodes are empty", [N, B, B, B], 2, "bootstrap"],
    ["bootstraps with a quorum when one node does not answer", [N, B, B, N], 2, "bootstrap"],
    ["waits for the quorum", [N, B, N, N], 2, "wait"],
    ["waits for all nodes at the highest quorum", [N, B, B, N], 3, "wait"],
    [
      "starts an election when one node has data, even if enough are empty",
      [N, B, B, R],
      1,
      "recover",
    ],
    [
      "starts an election when one node has data and the others do not answer",
      [N, N, R, N],
      0,
      "recover",
    ],
    [
      "starts an election when all nodes with data report the same group",
      [N, R, R, B],
      1,
      "recover",
    ],
    ["bootstraps alone at quorum 0", [N, N, N], 0, "bootstrap"],
    ["bootstraps alone without followers", [N], 0, "bootstrap"],
    ["does nothing when it finds two groups", [N, R, here("B"), B], 1, "conflict"],
    ["joins the other group if one of two has no entries", [N, R, UNUSED, B], 1, "recover"],
  ];

  test.each(table)("%s", (_, answers, writeQuorum, step) => {
    expect(decideBootstrap(received(answers), writeQuorum).step).toBe(step as never);
  });

  test("joins the existing group instead of creating its own", () => {
    const beginning = decideBootstrap(received([N, R, B]), 1);
    expect(beginning).toEqual({ step: "recover", identity: identity("A") });
  });

  test("does not mistake an empty node's new identity for data", () => {
    // It received a leader's greeting, then lost that leader before it was synced.
    const greeted = { ...B, identity: identity("A") };
    expect(decideBootstrap(received([N, greeted, B]), 2)).toEqual({ step: "bootstrap" });
  });

  test("lists the slots of each group when the nodes belong to different ones", () => {
    const beginning = decideBootstrap(received([N, here("A"), B, here("B"), here("A")]), 1);
    expect(beginning).toEqual({ step: "conflict", groups: [[1, 4], [3]] });
  });

  test("counts the empty nodes that have answered while it waits", () => {
    expect(decideBootstrap(received([N, B, N, B, N]), 3)).toEqual({ step: "wait", empty: 2 });
  });
});

describe("a live leader", () => {
  const other = "http://other";
  const theirs = { ...identity("A"), members: [other, "http://third"] };
  const elsewhere = { ...here("A", other), identity: theirs };
  const table: readonly [string, (StateMessage | undefined)[], string | undefined][] = [
    ["is the one that some member is in contact with", [N, R, here("A", other)], other],
    [
      "can be reported by a member that is not synced yet",
      [{ ...here("A", other), voteState: B.voteState }, N],
      other,
    ],
    ["is not the leader of a group without this node", [N, elsewhere], undefined],
    ["is not this node itself", [N, here("A", SELF)], undefined],
    ["does not exist if no member is in contact with one", [N, R, B], undefined],
  ];

  test.each(table)("%s", (_, answers, leader) => {
    expect(livingLeader(received(answers), SELF)).toBe(leader as string);
  });
});
