/** The memory of `kvnode import` does not grow with the file. */
import { expect, test } from "bun:test";
import { appendFileSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { gzipSync } from "node:zlib";
import { KVNODE_COMMAND, runKvnode } from "../support/processes/kvnode-process.ts";
import { temporaryDirectories } from "../support/runner/temporary-directory.ts";
import { byTier } from "../support/runner/tier.ts";

const newDirectory = temporaryDirectories();

const MIB = 1024 * 1024;
/** The small file is large enough to fill the caches and buffers, whose size is fixed. */
const SIZES_MIB = [16, 80];
/** Less than one copy of the additional content. */
const GROWTH_MIB_MAX = 56;
const VALUE = "v".repeat(400);

interface Shape {
  readonly head: string;
  readonly item: (key: string) => string;
  readonly separator: string;
  readonly tail: string;
}

const record = (key: string) => `{"key":"${key}","value":"${VALUE}"}`;
const SHAPES: Record<string, Shape> = {
  CSV: { head: "key,value\n", item: (key) => `${key},${VALUE}`, separator: "\n", tail: "\n" },
  "JSON Lines": { head: "", item: record, separator: "\n", tail: "\n" },
  "a listing": { head: '{"items":[', item: record, separator: ",", tail: '],"next":null}' },
  "an object of long keys": {
    head: "{",
    item: (key) => `"${VALUE}${key}":1`,
    separator: ",",
    tail: "}",
  },
  "one set": {
    head: '{"key":"a","type":"set","members":[',
    item: (key) => `{"member":"${VALUE}${key}"}`,
    separator: ",",
    tail: "]}",
  },
};

function writeShape(path: string, { head, item, separator, tail }: Shape, mib: number): void {
  writeFileSync(path, head + item("first"));
  for (let part = 0; part < mib; part++) {
    const length = MIB / VALUE.length;
    appendFileSync(
      path,
      Array.from({ length }, (_, at) => separator + item(`${part}/${at}`)).join(""),
    );
  }
  appendFileSync(path, tail);
}

/** A child's peak includes its parent's memory at the fork, so a small parent measures it. */
async function peakMib(path: string, isPiped: boolean): Promise<number> {
  const command = [...KVNODE_COMMAND, "import", isPiped ? "-" : path, "--dry-run"];
  const measure = `const { exitCode, resourceUsage } = Bun.spawnSync(${JSON.stringify(command)},
      { stdin: Bun.file(${JSON.stringify(path)}), stderr: "inherit" });
    console.log(JSON.stringify([exitCode, resourceUsage.maxRSS]));`;
  const TMPDIR = newDirectory();
  const finished = await runKvnode(["-e", measure], {
    command: [process.execPath],
    env: { TMPDIR },
  });
  const [code, peak] = JSON.parse(finished.stdout);
  expect(code, finished.stderr).toBe(0);
  expect(readdirSync(TMPDIR)).toEqual([]);
  return peak / MIB;
}

test.each([
  ...byTier({ all: ["CSV", "a listing"], long: Object.keys(SHAPES) }).map(
    (name) => [name, "as a file"] as const,
  ),
  ["JSON Lines", "gzipped on the standard input"] as const,
])("%s, %s", async (name, how) => {
  const path = join(newDirectory(), "input");
  const isPiped = how !== "as a file";
  const peaks: number[] = [];
  for (const mib of SIZES_MIB) {
    writeShape(path, SHAPES[name] as Shape, mib);
    if (isPiped) writeFileSync(path, gzipSync(readFileSync(path), { level: 1 }));
    peaks.push(await peakMib(path, isPiped));
  }
  rmSync(path);
  const [small = 0, large = 0] = peaks;
  expect(small).toBeGreaterThan(20);
  expect(large - small).toBeLessThan(GROWTH_MIB_MAX);
});
