/**
 * Decides when each file of a parallel run starts. Bun gives each worker neighboring files, and the
 * worker takes the heaviest first, because a long file that started last would delay the run.
 *
 * The weights are not the measured durations. With those, all the files that keep many nodes under
 * a steady load start together, slow each other down, and so take far more CPU time.
 */
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";

/** Files, and folders with a final slash, in `test`. The first matching entry decides. */
const WEIGHTS = {
  "rehearsal/": 240,
  "process/torture/torture.test.ts": 130,
  "simulation/schedules/": 100,
  "simulation/seeds.test.ts": 100,
  "process/follow/faults.test.ts": 90,
  "libraries/": 90,
  "model/": 60,
  "redis/collections/transfer.test.ts": 60,
  "redis/overload.test.ts": 60,
  "process/torture/overload/": 50,
  "simulation/": 40,
  // These start after the simulations, and so not beside the rehearsal.
  "upgrade/": 35,
  "browser/": 30,
  "process/": 25,
  "grade/": 20,
  "redis/": 20,
  "playground/": 10,
  "security/": 10,
  "smoke/": 10,
  "unit/": 1,
};
const DEFAULT_WEIGHT = 3;

/**
 * Writes the file for Bun's `--timings`, and returns its path.
 *
 * @param {string[]} files
 */
export function writeTimings(files) {
  const path = join("dist", "timings.json");
  const timings = files.map((file) => [file, 1000 * weightOf(file)]);
  mkdirSync("dist", { recursive: true });
  writeFileSync(path, JSON.stringify({ version: 1, files: Object.fromEntries(timings) }));
  return path;
}

/** @param {string} file */
function weightOf(file) {
  const entry = Object.entries(WEIGHTS).find(([start]) => file.startsWith(`test/${start}`));
  return entry?.[1] ?? DEFAULT_WEIGHT;
}
