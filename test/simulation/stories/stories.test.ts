/** Checks that the published stories match what the simulator records from the current code. */

import { beforeAll, describe, expect, test } from "bun:test";
import { divergenceOf } from "../../../src/console/stories/position.ts";
import {
  type Classic,
  rowsOf,
  type Story,
  type StoryRun,
} from "../../../src/console/stories/story.ts";
import { FORWARDING_BUGS } from "../../../src/simulation/injected-bugs.ts";
import { CLUSTER_SCHEDULES } from "../partitioned/schedules/schedules.ts";
import { SCHEDULES } from "../schedules/schedules.ts";
import { gatherStories, STORIES_FILE, textOf } from "./gather.ts";

/** These bugs only disturb or delay a group, and lose no write, so they have no story. */
const DISTURBING = ["stands-unasked", "laggard-leads", "timer-outlives-term", "busy-unaware"];
/** A story's diagram shows neither clocks nor TTLs. */
const TIMED = ["one-report", "stale-report"];
/** One story about changing the members stands for these as well. */
const SIMILAR = [
  "joining-counts",
  "joint-skipped",
  "joint-left-early",
  "removed-gets-votes",
  "read-by-one-half",
];
/** The story about a purged tombstone stands for these. */
const STALE = [
  "stale-caught-up",
  "stale-merged",
  "stale-excluded",
  "stale-wiped",
  "horizon-forgotten",
];
/** The story about half a batch stands for this one. */
const PARTIAL = ["half-inherited"];
/** The story about a batch that reads too early stands for a script that does. */
const SCRIPTED = ["undeclared-unchecked"];
/** A story's diagram shows no members of collections. */
const MEMBERS = [
  ...["pop-unconfirmed", "cleaned-early", "read-with-gaps", "command-split"],
  ...["receipt-outdated", "release-overwrites", "release-deletes"],
];
/** The story about a retry that is applied twice stands for the other bugs in retries. */
const RETRIED = Object.keys(FORWARDING_BUGS).filter((bug) => bug !== "record-ignored");
const UNTOLD = [MEMBERS, SCRIPTED, DISTURBING, TIMED, SIMILAR, STALE, PARTIAL, RETRIED].flat();

/** Readers do not finish longer stories. */
const STEPS_MAX = 15;

let all: readonly (Story | Classic)[];
let stories: readonly Story[];

beforeAll(async () => {
  all = await gatherStories();
  stories = all.filter((each): each is Story => each.withBug !== undefined);
});

function runsOf({ withBug, withoutBug }: Story | Classic): readonly StoryRun[] {
  return withBug === undefined ? [withoutBug] : [withBug, withoutBug];
}

describe("the stories", () => {
  test("match the simulator's output (`npm run stories` regenerates them)", async () => {
    expect(await Bun.file(STORIES_FILE).text()).toBe(textOf(all));
  });

  test("cover every injected bug that a schedule detects", () => {
    const schedules = [...Object.values(SCHEDULES), ...Object.values(CLUSTER_SCHEDULES)];
    const found = new Set(schedules.flatMap(({ finds }) => finds ?? []));
    const told = [...stories.map(({ bug }) => bug), ...UNTOLD];
    expect(told.toSorted()).toEqual([...found].toSorted());
  });

  test(`have at most ${STEPS_MAX} steps of one or two sentences`, () => {
    const long = all.filter((story) =>
      runsOf(story).some(({ steps }) => {
        return steps.length > STEPS_MAX || steps.some(({ text }) => text.split(". ").length > 2);
      }),
    );
    expect(long.map(({ name }) => name)).toEqual([]);
  });

  test("avoid the violation through a node's action before the last step", () => {
    const saved = stories.map((story) => {
      const { steps } = story.withoutBug;
      const at = divergenceOf(story);
      return [story.name, at < steps.length - 1 && steps[at]?.signs.includes("")];
    });
    expect(saved).toEqual(stories.map(({ name }) => [name, true]));
  });

  test("show the bug before the last step, which names the affected key", () => {
    const wrong = stories.map((story) => {
      const { steps } = story.withBug;
      return [
        story.name,
        story.slipStep < steps.length - 1,
        /\b(k\d|t[a-z])\b/.test(steps.at(-1)?.text ?? ""),
      ];
    });
    expect(wrong).toEqual(stories.map(({ name }) => [name, true, true]));
  });

  test("mark a bug that confirms or counts a write only after that write was sent", () => {
    const confirming = stories.filter(({ slip }) =>
      /confirms|confirmation|counts toward/i.test(slip),
    );
    expect(confirming.map(({ bug }) => bug)).toContain("no-fence");
    const early = confirming.filter(({ withBug: { steps }, slipStep }) => {
      const written = steps.findLastIndex(({ text }) => text.includes("A client writes"));
      return (
        slipStep <= written || !/confirms? receipt|acknowledged/.test(steps[slipStep]?.text ?? "")
      );
    });
    expect(early.map(({ name }) => name)).toEqual([]);
  });

  test("violate a guarantee with the bug, and none without it", () => {
    const ends = ({ withBug, withoutBug }: Story) => {
      return [withBug.broken !== null, withBug.steps.at(-1)?.tone, withoutBug.broken];
    };
    expect(stories.map(ends)).toEqual(stories.map(() => [true, "bad", null]));
  });

  test("name the acknowledged write that a quorum of 0 loses, and no loss in the others", () => {
    const losses = all
      .filter(({ withBug }) => withBug === undefined)
      .flatMap(({ name, withoutBug }) => {
        const { tone, text } = withoutBug.steps.at(-1) ?? {};
        return tone === "bad" ? [[name, text]] : [];
      });
    const named = expect.stringContaining("k0 = w1 is lost, although it was acknowledged");
    expect(losses).toEqual([["quorum-of-none", named]]);
  });

  test("have no arrow that arrives before it leaves, and none without a row", () => {
    const odd = all.flatMap((story) =>
      runsOf(story).flatMap(({ steps, arrows }) =>
        arrows.filter(({ leaves, arrives }) => {
          return leaves >= rowsOf(steps) || (arrives !== null && arrives < leaves);
        }),
      ),
    );
    expect(odd).toEqual([]);
  });
});
