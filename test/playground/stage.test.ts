import { describe, expect, test } from "bun:test";
import { movesUpTo } from "#playground/course/link.ts";
import { movesOf } from "#playground/course/moves.ts";
import { votesNeeded } from "#playground/course/quorums.ts";
import { Session } from "#playground/course/session.ts";
import { statusOf } from "#playground/course/status.ts";
import { type Settings, THREE } from "#playground/course/steered-world.ts";
import { FIRST_STORIES, STORIES } from "#playground/course/stories/stories.ts";
import { byTier, LONG_SUITE } from "../support/runner/tier.ts";
import { falseFates } from "./false-fates.ts";
import { playClusterRandomly, playRandomly } from "./random-moves.ts";

const after = (script: string, settings: Partial<Settings> = {}) =>
  new Session({ ...THREE, ...settings }, movesOf(script));
const cardOf = ({ world }: Session, lane: string) => world.states.get(lane)?.replicas[0];

describe("a node's card", () => {
  test("has its epoch and its vote, which outlast a restart but not the disk", () => {
    const session = after("isolate A; promote B; play; isolate C; crash C; restart C");
    const voted = { epoch: 2, vote: { candidate: "B", epoch: 2 } };
    expect(cardOf(session, "A")).toMatchObject({ role: "leader", epoch: 1, vote: undefined });
    expect(cardOf(session, "B")).toMatchObject({ role: "leader", ...voted });
    expect(cardOf(session, "C")).toMatchObject(voted);
    for (const move of ["erase C", "restart C"]) session.make(move);
    expect(cardOf(session, "C")).toMatchObject({ role: "empty", epoch: 0, vote: undefined });
  });

  test("has the version of a write, which is unconfirmed until its OK", () => {
    const session = after("write 1 A x; play; write 1 A x");
    const [old, next] = ["B", "A"].map((lane) => cardOf(session, lane)?.entries[0]);
    expect(old).toMatchObject({ value: "1", isUnconfirmed: false });
    expect(next).toMatchObject({ sequence: (old?.sequence ?? 0) + 1, isUnconfirmed: true });
    session.make("play");
    expect(cardOf(session, "A")?.entries).toMatchObject([{ value: "2", isUnconfirmed: false }]);
  });

  test("does not call a write unconfirmed that got its OK ahead of an earlier one", () => {
    const session = after("write 1 A x; hold A-B-entries; hold A-C-entries; write 2 A y; play");
    expect(session.world.history.pending).toHaveLength(1);
    expect(cardOf(session, "A")?.entries.map((it) => it.isUnconfirmed)).toEqual([true, false]);
  });

  test("has a tombstone for as long as the node keeps it", () => {
    const script = "write 1 A x; play; crash C; delete 1 A x; play; wait";
    expect(cardOf(after(script), "A")?.entries.map((it) => it.value)).toEqual([undefined]);
    const early = after(script, { bug: "tombstone-at-quorum" });
    expect(cardOf(early, "A")?.entries).toEqual([]);
    expect(statusOf(early)).toContain("removes the tombstone for x");
  });
});

test.each([
  ["cut A B; promote B; play; write 1 A x; play", "it now follows B, in epoch 2"],
  ["write 1 A x; drop A-C-entries-1", "catches up"],
  ["write 1 A x; hold A-B-entries; hold A-C-entries", "Wait 1 s"],
])("after %j, the status says %j", (script, words) => {
  expect(statusOf(after(script, { bug: "no-fence" }))).toContain(words);
});

describe("what the page says of a message is what its receiver does", () => {
  const stories = STORIES.filter(({ name }) => LONG_SUITE || FIRST_STORIES.includes(name));
  test.each(stories.map((it) => [it.name, it] as const))("in the story %s", (_, story) => {
    for (const bug of new Set([story.settings.bug, undefined])) {
      const moves = movesUpTo(story, story.steps.length);
      expect(falseFates({ ...story.settings, bug }, moves)).toEqual([]);
    }
  });

  test.each([
    ["arrival-order", "overwrites a newer value"],
    [undefined, "it has a newer version"],
  ] as const)("for an overtaken write, with the bug %p", (bug, why) => {
    const script = "write 1 A x; write 1 A x; deliver A-C-entries-2; play";
    const { world, moves, transcript } = after(script, { bug });
    expect(transcript.join("\n")).toContain(why);
    expect(falseFates(world.settings, moves)).toEqual([]);
  });

  const seeds = [...Array(byTier({ quick: 4, all: 4, long: 300 })).keys()];
  test.each(seeds)("in random session %d", (seed) => {
    const { world, moves } = (seed % 10 === 9 ? playClusterRandomly : playRandomly)(seed).session;
    expect(falseFates(world.settings, moves)).toEqual([]);
  });
});

describe.each([undefined, "r-minus-1"] as const)("with the bug %p", (bug) => {
  const groups = [3, 6].flatMap((nodes) => [...Array(nodes).keys()].map((it) => [nodes, it]));
  test.each(groups)("%d nodes at quorum %d elect with the stated votes only", (nodes, quorum) => {
    const start = () => after(`quorum ${quorum}; play; wait`, { nodes, bug });
    const isElectedBy = (votes: number) => {
      const session = start();
      const absent = [..."BCDEF".slice(0, nodes - 1), "A"].slice(votes);
      for (const move of [...absent.map((it) => `crash ${it}`), "promote B", "play", "wait"]) {
        session.make(move);
      }
      return session.world.states.get("B")?.role === "leader";
    };
    const { needed, of } = votesNeeded(start().world);
    expect([of, isElectedBy(needed), isElectedBy(needed - 1)]).toEqual([nodes, true, false]);
  });
});
