/**
 * How long each test file takes, for balancing the shards. The durations are wall-clock seconds on
 * a busy machine, so only their proportions matter.
 */
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { tierOf } from "./tiers.mjs";

/** @typedef {"all" | "long"} Suite a file may take far longer in `test:long` */
/** @typedef {Record<Suite, Record<string, number>>} Durations seconds, by file */

const DURATIONS = join("scripts", "durations.json");
/** The estimates for a file that has not been measured, by tier. */
const DEFAULT_SECONDS = { quick: 1, slow: 30, long: 120 };

/** @returns {Durations} */
export function readDurations() {
  const stored = existsSync(DURATIONS) ? JSON.parse(readFileSync(DURATIONS, "utf8")) : {};
  return { all: {}, long: {}, ...stored };
}

/**
 * Returns the measured or estimated seconds of each file.
 *
 * @param {string[]} files
 * @param {Suite} suite
 */
export function expectedSecondsOf(files, suite) {
  const { all, long } = readDurations();
  /** @param {string} file */
  const secondsOf = (file) =>
    suite === "all"
      ? (all[file] ?? DEFAULT_SECONDS[tierOf(file)])
      : (long[file] ?? DEFAULT_SECONDS.long + (all[file] ?? 0));
  return files.map((file) => ({ file, seconds: secondsOf(file) }));
}

/**
 * Returns the seconds that each file took.
 *
 * @param {string} text a JUnit report
 */
export function reportedSecondsOf(text) {
  const suites = text.matchAll(/^ {2}<testsuite name="([^"]+)".* time="([\d.]+)"/gm);
  return [...suites].map(([, file = "", seconds]) => ({ file, seconds: Number(seconds) }));
}

/**
 * Stores the durations in these JUnit reports. A file that they omit keeps its entry, unless the
 * file has been deleted.
 *
 * @param {string[]} reports
 */
export function updateDurations(reports) {
  const durations = readDurations();
  for (const report of reports) {
    const suite = basename(report, ".xml");
    if (suite !== "all" && suite !== "long") {
      throw new Error(`${report} is not the report of a whole suite; name all.xml or long.xml.`);
    }
    const measured = existsSync(report) ? reportedSecondsOf(readFileSync(report, "utf8")) : [];
    if (measured.length === 0) {
      throw new Error(`${report} is missing or has no results; npm run test:${suite} writes it.`);
    }
    for (const { file, seconds } of measured) durations[suite][file] = Number(seconds.toFixed(1));
  }
  const updated = { all: ofExistingFiles(durations.all), long: ofExistingFiles(durations.long) };
  writeFileSync(DURATIONS, `${JSON.stringify(updated, undefined, 2)}\n`);
  console.log(`Updated ${DURATIONS}.`);
}

/**
 * The entries are sorted by path, so that an update changes only the numbers.
 *
 * @param {Record<string, number>} seconds
 */
function ofExistingFiles(seconds) {
  const files = Object.keys(seconds).filter((file) => existsSync(file));
  return Object.fromEntries(files.sort().map((file) => [file, seconds[file]]));
}
