/** Inspects the bytes of the executable. */
import { describe, expect, test } from "bun:test";
import { readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import { gzippedPlayground } from "#server/http/pages/playground-file.ts";
import { allNotices } from "../../scripts/licenses.ts";
import { read } from "../architecture/sources.ts";
import { INJECTED_BUGS } from "../simulation/injected-bugs.ts";
import { runKvnode } from "../support/processes/kvnode-process.ts";
import { hasLinux } from "../support/runner/needs.ts";
import { temporaryDirectories } from "../support/runner/temporary-directory.ts";

const newDirectory = temporaryDirectories();
const EXECUTABLE = process.env.KVNODE_BINARY ?? "";

describe.skipIf(EXECUTABLE === "")("the executable", () => {
  const bytes = EXECUTABLE === "" ? Buffer.alloc(0) : readFileSync(EXECUTABLE);

  test("contains none of the simulator's injected bugs", () => {
    // Searches only the program's chunks, which each end in a NUL, because the runtime is large.
    const header = "// @bun @bytecode";
    let source = "";
    for (let at = bytes.indexOf(header); at !== -1; at = bytes.indexOf(header, at + 1)) {
      source += bytes.toString("latin1", at, bytes.indexOf(0, at));
    }
    // Strings that must be present, to prove that the search looks in the right places.
    expect(source.includes('summary:"Open the playground"')).toBe(true);
    expect(source.includes("A replicated key-value store in one executable")).toBe(true);
    // The playground has the bugs, but only as compressed data that a node never runs.
    const built = Object.entries(INJECTED_BUGS).filter(([name, sentence]) => {
      return source.includes(sentence) || source.includes(`"${name}"`);
    });
    expect(built).toEqual([]);
  });

  test("contains all license notices, and prints them", async () => {
    expect(bytes.includes(allNotices())).toBe(true);
    expect(await runKvnode(["licenses"])).toMatchObject({ code: 0, stdout: allNotices() });
  });

  test("contains the playground, but not the parser that builds it", async () => {
    expect(bytes.includes((await gzippedPlayground()).toBase64())).toBe(true);
    expect(bytes.includes("node_modules/acorn/")).toBe(false);
  });

  test("names its source files in a stack trace", async () => {
    const probe = join(newDirectory(), "probe.js");
    await Bun.write(probe, 'process.on("newListener", () => console.error(new Error().stack));');
    const env = { BUN_OPTIONS: `--preload ${probe}` };
    const line = read("src/main.ts")
      .split("\n")
      .findIndex((text) => text.startsWith("process.on("));
    expect((await runKvnode(["--version"], { env })).stderr).toContain(`src/main.ts:${line + 1}:`);
  });

  test.if(hasLinux("a trimmed executable"))(
    "is smaller than Bun, whose tools it leaves out",
    () => {
      expect(bytes.length).toBeLessThan(statSync(process.execPath).size);
    },
  );
});
