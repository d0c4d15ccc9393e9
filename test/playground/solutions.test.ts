import { expect, test } from "bun:test";
import { runAtOnce } from "#base/scheduling/time-slice.ts";
import type { Challenge } from "#playground/course/challenges/challenge.ts";
import { CHALLENGES } from "#playground/course/challenges/course.ts";
import { BadLink, gameOf } from "#playground/course/link.ts";
import { handInOf, readHandIn, verdictOf } from "#playground/course/solutions.ts";

const FIRST = CHALLENGES[0] as Challenge;
const ATTACK = "write+1+A+x;hold+A-C-entries-1;play;read+1+C+x+local";

test.each([
  ["repaired", `2:${ATTACK}`],
  ["attacked", `0:${ATTACK}`],
  ["attacked", `:${ATTACK}`],
  ["invalid", `9:${ATTACK}`],
  ["invalid", `2:${ATTACK};crash+B`],
  ["invalid", `2:wait;${ATTACK}`],
  ["invalid", "2:write+1+A+x;play"],
  ["invalid", "repaired"],
] as const)("the verdict is %s for %s", (verdict, solution) => {
  expect(runAtOnce(verdictOf(FIRST, solution))).toBe(verdict);
});

test("a hand-in survives percent-encoding, and no cut goes unnoticed", () => {
  const [solutions, name] = [new Map([[FIRST, `2:${ATTACK}`]]), "Zoë & <b>#2=1"];
  const link = handInOf(solutions, name);
  expect(readHandIn(link.replaceAll(";", "%3B"))).toEqual({ name, solutions, isIntact: true });
  for (let length = 0; length < link.length; length++) {
    expect(readHandIn(link.slice(0, length)).isIntact).toBe(false);
  }
});

test("the links that 0.5 made open their subject", async () => {
  const links = await Bun.file(`${import.meta.dir}/links-of-0.5.txt`).text();
  const opened = (link: string) => {
    try {
      return gameOf(link);
    } catch (error) {
      if (!(error instanceof BadLink)) throw error;
      expect(error.message).toContain("from another version");
      return error.instead;
    }
  };
  for (const link of links.trim().split("\n")) {
    const { challenge, story, settings } = opened(link);
    const subject = `${challenge?.number ?? story?.name ?? settings.nodes}`;
    // Challenge 4 is now a repair of challenge 3.
    expect(link.replace("challenge=4", "challenge=3").split(/[=&]/)[1]).toBe(subject);
  }
});
