/** How `kvnode watch` prints gaps, and what it passes to `--exec`. */
import { describe, expect, test } from "bun:test";
import { type Change, withPlainStart } from "#tools/cli/watch/changes.ts";
import { holdBackGaps } from "#tools/cli/watch/exec.ts";

/** `a=1` is a put; other words are notices. */
async function* changesOf(words: string): AsyncGenerator<Change> {
  for (const word of words.split(" ")) {
    const [key, value] = word.split("=");
    const line = value === undefined ? { event: word } : { event: "put", key, value };
    yield { event: line.event, text: JSON.stringify(line) } as Change;
  }
}

/** The same notation, with `+` for `"more":true`. */
function wordOf({ text }: Change): string {
  const { event, key, value, more } = JSON.parse(text);
  return key === undefined ? event : `${key}=${value}${more ? "+" : ""}`;
}

async function wordsOf(changes: AsyncIterable<Change>): Promise<string> {
  return (await Array.fromAsync(changes, wordOf)).join(" ");
}

test.each([
  ["catching-up caught-up a=1", "a=1"],
  ["catching-up a=1 b=1 caught-up catching-up caught-up", "a=1+ b=1 catching-up caught-up"],
  ["catching-up a=1 reset b=1 caught-up", "a=1+ catching-up reset b=1 caught-up"],
])("%s is printed as %s", async (received, printed) => {
  expect(await wordsOf(withPlainStart(changesOf(received)))).toBe(printed);
});

describe("--exec", () => {
  test.each([
    ["a=1 catching-up a=2 b=1 a=3 caught-up a=4", "a=1 b=1+ a=3 a=4"],
    ["catching-up a=1 reset b=1 caught-up", "reset b=1"],
    ["catching-up a=1", ""],
  ])("gets %s as '%s'", async (received, handed) => {
    expect(await wordsOf(holdBackGaps(changesOf(received)))).toBe(handed);
  });

  test.each([
    { durationMs: 1, characters: 1_000 },
    { durationMs: 60_000, characters: 1 },
  ])("stops waiting for a gap that exceeds %j", async (limits) => {
    async function* endless(): AsyncGenerator<Change> {
      yield* changesOf("catching-up a=1");
      await new Promise(() => {});
    }
    const { value } = await holdBackGaps(endless(), limits).next();
    expect(wordOf(value)).toBe("a=1+");
  });
});
