/**
 * The seed of every randomized test (preloaded by bunfig.toml). It is fixed, so that a commit gets
 * the same inputs on every machine. `TEST_SEED=random` explores others, and a number replays them.
 */
import fc from "fast-check";

const { TEST_SEED = "1" } = process.env;

export const SEED =
  TEST_SEED === "random" ? Math.floor(Math.random() * 2 ** 31) : Number(TEST_SEED);
if (!Number.isInteger(SEED)) throw new Error("Set TEST_SEED to an integer or to random.");
if (TEST_SEED === "random") process.stderr.write(`TEST_SEED=${SEED}\n`);

fc.configureGlobal({ seed: SEED });
