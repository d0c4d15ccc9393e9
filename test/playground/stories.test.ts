import { expect, test } from "bun:test";
import { fragmentOf, gameOf, movesUpTo } from "#playground/course/link.ts";
import { movesOf as movesIn } from "#playground/course/moves.ts";
import { Session } from "#playground/course/session.ts";
import type { SteeredWorld } from "#playground/course/steered-world.ts";
import { FIRST_STORIES, STORIES, type Story } from "#playground/course/stories/stories.ts";
import { termsOf } from "#playground/course/stories/terms.ts";
import { layOut } from "#playground/page/diagram-layout.ts";
import { createStream } from "#playground/simulation/draw.ts";
import { pick } from "../simulation/draw.ts";
import { FULL_SUITE, LONG_SUITE } from "../support/runner/tier.ts";

const movesOf = (story: Story) => movesUpTo(story, story.steps.length);
const brokenIn = ({ findings }: Session) =>
  Object.values(findings).filter((it) => it?.state === "broken");

/** What fits in the diagram in a window of 1366 × 768 pixels. */
const STEP = { eventsMax: 24, heightMax: 460, width: 680 };

/** Checks what a text claims about single nodes against their cards. */
function expectAgreement(text: string, { states }: SteeredWorld): void {
  const claims = (pattern: RegExp) =>
    [...text.matchAll(pattern)].map(([claim, lane = "", key = "", value]) => {
      return { where: `“${claim}” in “${text}”`, card: states.get(lane), key, value };
    });
  for (const { where, card } of claims(/\b([A-F]) is elected/g)) {
    expect(card?.role, where).toBe("leader");
  }
  for (const { where, card } of claims(/\b([A-F]) crashes/g)) {
    expect(card?.role, where).toBe("crashed");
  }
  const values = /\b([A-F]) (?:has|gets|keeps) (?:no )?([u-z])\b(?: = (\w+))?/g;
  for (const { where, card, key, value } of claims(values)) {
    expect(card?.values[key]?.trim(), where).toBe(value);
  }
}

function playInSteps({ settings, steps }: Story, bug: Story["settings"]["bug"]): Session {
  const session = new Session({ ...settings, bug });
  const { timeline } = session.world;
  for (const [caption, script, slip = ""] of steps) {
    const from = timeline.events.length;
    for (const move of movesIn(script)) session.make(move);
    const events = timeline.visible(from);
    expect(events.length, caption).toBeLessThanOrEqual(STEP.eventsMax);
    expect(layOut(events, STEP.width).nowY - 30, caption).toBeLessThanOrEqual(STEP.heightMax);
    expectAgreement(bug ? `${caption} ${slip}` : caption, session.world);
  }
  return session;
}

test.each([...STORIES])(
  "$name breaks a light in small steps, and none without its bug",
  (story) => {
    const { settings, moves } = gameOf(fragmentOf({ ...story, story, moves: movesOf(story) }));
    const session = playInSteps(story, settings.bug);
    expect(session.moves).toEqual([...moves]);
    expect(brokenIn(session)).not.toEqual([]);
    expect(session.transcript.join("\n")).not.toContain("Skipped");
    expect(story.steps.filter(([, , slip]) => slip)).toHaveLength(settings.bug ? 1 : 0);
    const correct = playInSteps(story, undefined);
    if (settings.bug) expect(brokenIn(correct)).toEqual([]);
    expect([...session.world.errors, ...correct.world.errors]).toEqual([]);
  },
);

test("twelve stories are in front, and all use the diagram's words", () => {
  expect(STORIES.filter(({ name }) => FIRST_STORIES.includes(name))).toHaveLength(12);
  for (const { title, about, takeaway, steps } of STORIES) {
    const texts = [title, about, takeaway, ...steps.flatMap(([text, , slip]) => [text, slip])];
    expect(texts.join(" ")).not.toMatch(/primary|incarnation|commit|\b[A-F]{2,}\b/);
  }
});

test.each([
  ["play", "A has canceled it"],
  ["drop A-C-entries", "its connection was closed"],
])("where sends are canceled, the one lost by %s says that %s", (move, why) => {
  const { story } = gameOf("#story=cancelled-sends") as { story: Story };
  const moves = [...movesUpTo(story, 2), "release A-C-entries", move];
  const events = new Session(story.settings, moves).world.timeline.visible();
  expect(events.flatMap((it) => (it.kind === "lost" ? it.fate?.why : []))).toEqual([why]);
});

test("a term is defined once, in the step that first uses it", () => {
  const { story } = gameOf("#story=takes-over-in-the-middle") as { story: Story };
  const stepsWith = (term: string) =>
    [0, 1, 2, 3, 4, 5, 6].filter((at) => termsOf(story, at).some((it) => it.includes(term)));
  expect(["A worker", "To drain", "The controller"].map(stepsWith)).toEqual([[0], [1], [3]]);
});

test.each([
  ["#no-fence", "no-fence", 0],
  ["#story=unfenced-leader", "no-fence", 0],
  ["#unfenced-leader/correct/7", undefined, 4],
] as const)("the link %s of an earlier release opens its story", (fragment, bug, step) => {
  const { story, settings, moves } = gameOf(fragment);
  expect([story?.name, settings.bug]).toEqual(["unfenced-leader", bug]);
  expect(moves).toEqual(movesUpTo(story as Story, step));
});

test.if(FULL_SUITE)(
  "any story's moves can interrupt any other, and replay from where they stopped",
  () => {
    const kinds = [...Map.groupBy(STORIES.flatMap(movesOf), (move) => move.split(" ")[0]).values()];
    for (let seed = 0; seed < STORIES.length * (LONG_SUITE ? 3 : 1); seed++) {
      const random = createStream(seed, "moves");
      const story = STORIES[seed % STORIES.length] as Story;
      const settings = { ...story.settings, bug: undefined };
      const session = new Session(settings, movesUpTo(story, seed % 5));
      for (let count = 0; count < 30; count++) session.make(pick(random, pick(random, kinds)));
      session.stepsOf("pass 3000").next();
      expect(session.world.errors, `seed ${seed}`).toEqual([]);
      expect(new Session(settings, session.moves).transcript).toEqual(session.transcript);
    }
  },
);
