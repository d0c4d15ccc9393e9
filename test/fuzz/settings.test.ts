/** Fuzzes settings, in the parser and in real processes. */
import { expect, test } from "bun:test";
import * as fc from "fast-check";
import { runKvnode } from "../support/processes/kvnode-process.ts";
import { byTier } from "../support/runner/tier.ts";
import { arbitrarySettings, checkLine, refusalOf } from "./settings-property.ts";

test("any settings are either accepted or refused in one line", async () => {
  const property = fc.property(arbitrarySettings, (given) => {
    refusalOf(given);
  });
  await fc.assert(property, { numRuns: byTier({ quick: 1_000, all: 2_000 }) });
});

test("a process with invalid settings prints one line and exits", async () => {
  const refused = (await fc.sample(arbitrarySettings, { numRuns: 200 }))
    .filter(({ env, flags }) => {
      const texts = Object.values(env).join("");
      return !texts.includes("\0") && refusalOf({ env, flags }) !== undefined;
    })
    .slice(0, 4);
  expect(refused.length).toBe(4);
  for (const { env } of refused) {
    if (refusalOf({ env, flags: {} }) === undefined) continue;
    const { code, stdout, stderr } = await runKvnode(["serve"], { env });
    expect({ code, stdout }).toEqual({ code: 2, stdout: "" });
    expect(stderr).toStartWith("kvnode: ");
    expect(stderr.split("\n").length).toBe(2);
    checkLine(stderr.slice("kvnode: ".length).trimEnd());
  }
});
