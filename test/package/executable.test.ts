/** What the executable holds, seen in its bytes. */
import { describe, expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { INJECTED_BUGS } from "../../src/api/injected-bug.ts";

const EXECUTABLE = process.env.KVNODE_BINARY ?? "";

describe.skipIf(EXECUTABLE === "")("the executable", () => {
  const bytes = EXECUTABLE === "" ? Buffer.alloc(0) : readFileSync(EXECUTABLE);

  test("has none of the mistakes that the simulator can switch on", () => {
    // The program's text, between two NULs: the runtime is too large to search for each mistake.
    const within = bytes.lastIndexOf('mistake:"no-fence"');
    const source = bytes.toString("latin1", bytes.lastIndexOf(0, within), bytes.indexOf(0, within));
    // Something that is in it for certain, so that a search that finds nothing means something.
    expect(source.includes("A replicated key-value store in one executable")).toBe(true);
    const count = (text: string) => source.split(text).length - 1;
    // The stories name the mistakes, and hold none.
    const built = Object.entries(INJECTED_BUGS).filter(([name, sentence]) => {
      return source.includes(sentence) || count(`"${name}"`) > count(`mistake:"${name}"`);
    });
    expect(built).toEqual([]);
  });
});
