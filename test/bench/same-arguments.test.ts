/** The comparison of one node with Redis: its slow disk, its arithmetic, and a short run. */
import { expect, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { parse } from "csv-parse/sync";
import { LOADS } from "../../bench/peers/same-arguments/plan.ts";
import { type Round, reportRounds, type Values } from "../../bench/peers/same-arguments/report.ts";
import { createSlowDisk } from "../../bench/systems/slow-disk.ts";
import { hasReference, REFERENCES } from "../support/processes/references.ts";
import { has } from "../support/runner/needs.ts";
import { temporaryDirectories } from "../support/runner/temporary-directory.ts";

const makeDirectory = temporaryDirectories();
const ROOT = join(import.meta.dir, "../..");
const hasSlowDisk = process.platform === "linux" && has("cc");
const canCompare = hasSlowDisk && hasReference();

test.if(hasSlowDisk).each([
  ["fs.fsyncSync(plain)", "mainThread"],
  ["fs.fdatasyncSync(plain)", "mainThread"],
  ["await util.promisify(fs.fdatasync)(plain)", "otherThreads"],
  ["Bun.spawnSync(['sync', 'plain'])", "otherThreads"],
  ["fs.writeSync(synced, 'x')", "syncedWrites"],
  ["fs.writeSync(synced, Buffer.from('x'), 0, 1, 512)", "syncedWrites"],
])("the slow disk delays %s, and no plain write", async (call, kind) => {
  const directory = makeDirectory();
  const disk = createSlowDisk(directory, 200);
  const script = `
    const { O_CREAT, O_WRONLY, O_DSYNC } = fs.constants;
    const synced = fs.openSync("synced", O_CREAT | O_WRONLY | O_DSYNC);
    const plain = fs.openSync("plain", "w");
    fs.writeSync(plain, "x");
    const startedAtMs = performance.now();
    ${call};
    console.log(String(performance.now() - startedAtMs));`;
  const tookMs = await Bun.$`${disk.prefix} ${process.execPath} -e ${script}`.cwd(directory).text();
  expect(Number(tookMs)).toBeGreaterThanOrEqual(200);
  expect(disk.delayed()).toEqual({ mainThread: 0, otherThreads: 0, syncedWrites: 0, [kind]: 1 });
});

test("rates and costs are compared in total, and memory by its peak", () => {
  const at = { configuration: "default", disk: "slow", scenario: "SET" } as const;
  const roundsOf = (system: string, ...all: Values[]): Round[] =>
    all.map((values, index) => ({ ...at, system, round: index + 1, values }));
  const redis = { operations: 1, cpuMicros: 2, peakMib: 10, driverCores: 1, serverCores: 0.5 };
  const { tables } = reportRounds([
    ...roundsOf("Redis", { ...redis, perSecond: 100 }, { ...redis, perSecond: 300 }),
    ...roundsOf(
      "kvnode",
      { operations: 1, cpuMicros: 20, peakMib: 50, perSecond: 10 },
      { operations: 3, cpuMicros: 4, peakMib: 30, perSecond: 150 },
    ),
  ]);
  expect(tables.flatMap(({ rows }) => rows.map((row) => row.slice(2).join(" | ")))).toEqual([
    "150 † | 33.3 | 0.22 (0.1–0.5)",
    "2 | 8 | 4 (2–10)",
    "10 | 50 | 5 (3–5)",
  ]);
});

async function compare(...options: string[]) {
  const out = makeDirectory();
  const short = "--only same-arguments --scale 2 --rounds 1 --seconds 0.1 --warm-up 0".split(" ");
  const command = [process.execPath, "bench/main.ts", "peers", ...short, ...options, "--out", out];
  const { exitCode, stderr } = await Bun.$`${command}`.cwd(ROOT).quiet().nothrow();
  return { out, exitCode, errors: `${stderr}` };
}

test.if(canCompare).each([
  { configurations: "default,cache", disks: "slow", scenarios: Object.keys(LOADS) },
  {
    configurations: "appendonly,no-save",
    disks: "fast",
    scenarios: ["hashes", "aof-load", "expiry"],
  },
])("each scenario on the $disks disk gets its ratios to Redis", async (selection) => {
  const options = Object.entries(selection).map(([name, value]) => `--${name}=${value}`);
  const { out, exitCode, errors } = await compare(...options);
  expect(exitCode, errors).toBe(0);
  const csv = await Bun.file(join(out, "same-arguments.csv")).text();
  const rows = parse<Record<string, string>>(csv, { columns: true });
  const compared = rows.filter((row) => row.system === "kvnode" && Number(row.to_redis) > 0);
  expect(new Set(compared.map((row) => row.scenario)).size).toBe(selection.scenarios.length);
  expect(await Bun.file(join(out, "same-arguments-memory.png")).exists()).toBe(true);
});

test.if(canCompare)("a server whose syncs are not delayed ends the comparison", async () => {
  const directory = makeDirectory();
  const [library, program] = [join(directory, "no-syncs.so"), join(directory, "redis-server")];
  const source = Buffer.from("int fdatasync(int handle) { return 0; }");
  await Bun.$`cc -shared -fPIC -o ${library} -x c - < ${source}`;
  const script = `#!/bin/sh\nLD_PRELOAD=${library} exec ${REFERENCES["Redis 7.4"].program} "$@"\n`;
  writeFileSync(program, script, { mode: 0o755 });
  expect(await compare("--redis", program)).toMatchObject({
    exitCode: 1,
    errors: expect.stringContaining("The slow disk misses syncs of Redis"),
  });
});
