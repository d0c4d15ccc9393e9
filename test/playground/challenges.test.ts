import { describe, expect, test } from "bun:test";
import { runAtOnce } from "#base/scheduling/time-slice.ts";
import { isSolved, isTooLate, tryRepair } from "#playground/course/challenges/attempt.ts";
import type { Challenge, Choice } from "#playground/course/challenges/challenge.ts";
import { CHALLENGES } from "#playground/course/challenges/course.ts";
import { movesOf } from "#playground/course/moves.ts";
import { Session } from "#playground/course/session.ts";
import { byTier, FULL_SUITE, LONG_SUITE } from "../support/runner/tier.ts";
import { IDEAS, type Idea, logOf } from "./ideas.ts";
import { OTHER_SOLUTIONS } from "./other-solutions.ts";
import { RIGHT_REPAIRS } from "./right-repairs.ts";
import { attempt, countMissing, hasSkipped, search, wander } from "./search.ts";

const DEPTH = byTier({ quick: 0, all: 1, long: 4 });
const SEARCH_MS_MAX = 600_000;

const numbered = (number: number) => CHALLENGES.find((it) => it.number === number) as Challenge;
const played = (number: number, script: string) => attempt(numbered(number), movesOf(script));
const solves = (number: number, script: string) =>
  isSolved(numbered(number), played(number, script));

function repaired(number: number, choice: number, script = numbered(number).solution) {
  const challenge = numbered(number);
  return runAtOnce(
    tryRepair(challenge, played(number, script), challenge.repair.choices[choice] as Choice),
  );
}

describe.each(CHALLENGES)("challenge $number,", (challenge) => {
  const { number, solution, repair } = challenge;
  const { isShown, needs, shortest } = IDEAS[number] as Idea;
  const others = OTHER_SOLUTIONS[number] ?? [];
  // A cluster takes several times as long to start as a group.
  const isAffordable = challenge.settings.cluster ? LONG_SUITE : FULL_SUITE;

  function expectSolution(session: Session) {
    const moves = session.moves.join("; ");
    expect(isSolved(challenge, session), moves).toBe(true);
    expect(isShown(session), moves).toBe(true);
    expect(countMissing(needs, session.moves), moves).toBe(0);
  }

  function expectRepairs(session: Session) {
    for (const [at, choice] of repair.choices.entries()) {
      const { harm, price } = runAtOnce(tryRepair(challenge, session, choice));
      const what = `${choice.label}, after ${session.moves.join("; ")}`;
      if (RIGHT_REPAIRS[number]?.includes(at)) {
        expect(harm, what).toBeUndefined();
        expect(
          price.filter(([, before, after]) => before !== after),
          what,
        ).not.toEqual([]);
      } else expect(harm, what).toMatch(/^[A-Z].*\.$/);
    }
  }

  test("its solution passes, and shows its idea", () => {
    const session = played(number, solution);
    expectSolution(session);
    expect(hasSkipped(session)).toBe(false);
  });

  test.if(isAffordable)("only the right repairs pass, and each has a price", () => {
    expect(RIGHT_REPAIRS[number]?.length).toBeGreaterThan(0);
    expectRepairs(played(number, solution));
  });

  test.if(LONG_SUITE)("no right repair passes because a move was skipped", () => {
    for (const at of RIGHT_REPAIRS[number] ?? [])
      expect(hasSkipped(repaired(number, at).session)).toBe(false);
  });

  test.if(LONG_SUITE)(
    "other solutions pass, and have the same repairs",
    () => {
      const detours = [solution, ...others].flatMap((script) =>
        [1, 2, 3].flatMap((seed) => wander(challenge, script, seed) ?? []),
      );
      for (const session of [...others.map((it) => played(number, it)), ...detours]) {
        expectSolution(session);
        expectRepairs(session);
      }
    },
    SEARCH_MS_MAX,
  );

  test.if(isAffordable)(
    `nothing passes without its idea, up to depth ${DEPTH}`,
    () => {
      let fewest: number | undefined;
      for (const { moves, session } of search(challenge, DEPTH, needs)) {
        fewest ??= moves.length;
        expectSolution(session);
        expectRepairs(session);
      }
      expect(fewest).toBe(shortest && shortest <= DEPTH ? shortest : undefined);
    },
    SEARCH_MS_MAX,
  );
});

describe.if(FULL_SUITE)("pitfalls:", () => {
  test.each([
    [3, "read 2 A x local; read 2 B x local"],
    [3, "read 1 A x local; read 1 B x local"],
    [3, "play; read 2 B x local; read 2 C y local"],
    [5, "read 2 A y local; read 2 B x local"],
    [5, "read 1 A y local; read 1 B x local"],
    [18, "write 1 A x; write 1 A x; play"],
    [18, "write 1 A x; write 1 A x; write 1 A x; play"],
    [18, "write 1 A x; play; write 1 A x; hold A-C-entries; play"],
    [1, "quorum 0; write 1 A x; quorum 2; erase A"],
    [1, "play; erase A; erase B; erase C"],
    [6, "drop A-B-entries; drop A-C-entries; play; read 2 B x local"],
    [8, "crash A; crash B; promote C; play"],
    [11, "write 1 A x; hold A-C-entries; play; crash A; crash B; promote C; play"],
    [14, "crash C; read 1 A y local; crash A; read 1 A x local; restart A"],
    [14, "crash C; crash D; read 1 A y local; read 1 A x local; play"],
  ])("challenge %d is not solved by %s", (number, script) => {
    expect(solves(number, script)).toBe(false);
  });

  test.each([1, 2, 3, 5, 6, 17])("challenge %d says when Play has spoiled it", (number) => {
    const isSpoiled = (script: string) => isTooLate(numbered(number), played(number, script));
    expect(["", "play", numbered(number).solution].map(isSpoiled)).toEqual([false, true, false]);
  });

  test("a voter that has heard from the new leader says why it ignores the old one", () => {
    const moves = movesOf("cut A B; promote B; play; write 1 A x; play");
    const { transcript } = new Session(numbered(10).settings, moves);
    expect(transcript.join("\n")).toMatch(/C ignores .* from A: it now follows B, in epoch 2/);
  });

  test("the timeline shows whether the tombstone outlasts the follower's absence", () => {
    const early = "crash C; delete 1 A x; play; restart C; play";
    expect(solves(12, early)).toBe(false);
    expect(logOf(played(12, early))).toContain("C now has a tombstone for x");
    expect(logOf(played(12, numbered(12).solution))).toMatch(/A removes the tomb.*C restarts/s);
  });
});

describe.if(LONG_SUITE)("replays:", () => {
  test.each([
    [1, 2, /A>1 refused: too few followers/],
    [7, 0, /A restarts.*A now has no x/s],
    [8, 0, /C cannot become leader: too few votes/],
    [8, 1, /B restarts.*B now has no x/s],
    [12, 2, /A>1 OK, there was no x/],
    [15, 1, /C crashes.*The controller makes . the leader.*A>1 OK/s],
    [2, 1, /version ≥ 1\n(One second passes.\n)+C>1 refused: not caught up$/],
    [5, 4, /C>2 no y.*C>2 no x/s],
    [14, 0, /C crashes.*P6 has lost its leader C.*makes D the leader of P6/s],
    [17, 1, /OK, version 1.*OK, version 2.*A>2 no .chat.y/s],
    [17, 3, /A>2 y = 1.*A>2 no x/s],
    [17, 4, /OK, version 1.*OK, version 2.*A>2 .chat.y = 1.*A>2 refused: not caught up/s],
    [17, 0, /refused: keys in two partitions/],
  ])("in challenge %d, choice %d has the effect that it describes", (number, choice, pattern) => {
    expect(logOf(repaired(number, choice).session)).toMatch(pattern);
  });

  test("in order, the answer follows its question once that is released", () => {
    const { session } = repaired(17, 1);
    for (const move of movesOf("release C-A-entries; play")) session.make(move);
    expect(logOf(session)).toMatch(/A now has .chat.x.*A now has .chat.y/s);
  });

  test.each([
    [13, "b0a5a3a7"],
    [14, "d989c785"],
    [16, "66b2fb70"],
    [17, "f31f83d4"],
  ])("links to the solution of challenge %d keep their checksum", (number, checksum) => {
    expect(played(number, numbered(number).solution).checksum).toBe(checksum);
  });

  test("a wait that happens to be long enough is no repair", () => {
    const { harm, session } = repaired(2, 0, "play 1; play 1; read 1 B x local");
    expect(harm).toMatch(/by luck.*read “no x” at C/);
    expect(session.findings.ownWrites?.state).toBe("broken");
  });

  test("the repair of a crashed worker runs until each partition has all its replicas", () => {
    const { world } = repaired(14, 0).session;
    expect(new Set(world.leaders.map(({ partition }) => partition)).size).toBe(8);
    const members = world.cluster?.assignments.map((it) =>
      it.members
        .map(({ worker }) => worker[0])
        .sort()
        .join(""),
    );
    expect(members).toEqual(Array(8).fill("ABD"));
  });
});
