/**
 * The seed of every randomized test (preloaded by bunfig.toml). It is fixed, so that a commit gets
 * the same inputs on every machine. `TEST_SEED=random` explores others, and a number replays them.
 */
import * as fc from "fast-check";

export const SEED = Number(process.env.TEST_SEED ?? 1);
if (!Number.isInteger(SEED)) throw new Error("Set TEST_SEED to an integer, or use npm test.");

fc.configureGlobal({ seed: SEED });
