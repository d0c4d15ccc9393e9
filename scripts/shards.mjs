/**
 * Splits a suite into shards of equal duration, for several machines. Bun's `--shard` is not used,
 * because the runner must know which files have to report a result, and must allow for the checks.
 */
import { expectedSecondsOf } from "./durations.mjs";
import { filesOf, longFiles } from "./tiers.mjs";

/** The static checks delay the tests beside them as much as a file of this duration would. */
const CHECKS_SECONDS = 300;

/**
 * @typedef {object} Shard
 * @property {string[]} files
 * @property {boolean} hasChecks whether it also runs the static checks and the audit
 * @property {number} seconds the expected durations of all its parts, added up
 */

/**
 * @param {import("./durations.mjs").Suite} suite
 * @param {string} [name] such as `2/3` for the second of three shards; if empty, the whole suite
 * @returns {Shard}
 */
export function shardOf(suite, name) {
  const files = suite === "all" ? filesOf("quick", "slow") : longFiles();
  const [, own = 0, count = 0] = /^(\d+)\/(\d+)$/.exec(name || "1/1")?.map(Number) ?? [];
  const isValid = own >= 1 && own <= count && count <= files.length;
  const shard = isValid ? split(files, suite, count)[own - 1] : undefined;
  if (shard === undefined || shard.files.length === 0) {
    throw new Error(
      `TEST_SHARD=${name} selects no files; use a value such as 2/3, for the second of three.`,
    );
  }
  return shard;
}

/**
 * Gives each file, the longest first, to the shard that has the least work so far.
 *
 * @param {string[]} files
 * @param {import("./durations.mjs").Suite} suite
 * @param {number} count
 */
function split(files, suite, count) {
  /** @type {Shard[]} */
  const shards = Array.from({ length: count }, (_, index) => {
    const hasChecks = suite === "all" && index === 0;
    return { files: [], hasChecks, seconds: hasChecks ? CHECKS_SECONDS : 0 };
  });
  const expected = expectedSecondsOf(files, suite);
  for (const { file, seconds } of expected.sort((one, other) => other.seconds - one.seconds)) {
    const shortest = shards.reduce((one, other) => (other.seconds < one.seconds ? other : one));
    shortest.files.push(file);
    shortest.seconds += seconds;
  }
  for (const shard of shards) shard.files.sort();
  return shards;
}
