/** Randomness for reproducible runs. */
import type { Random } from "#base/random.ts";

/**
 * Produces the same sequence for the same seed on every machine. It uses Mulberry32 (Tommy
 * Ettinger, public domain), whose 32 bits of state are enough to vary schedules.
 */
export function createSeededRandom(seed: number): Random {
  let state = seed >>> 0;
  return {
    next() {
      state = (state + 0x6d2b79f5) >>> 0;
      let mixed = Math.imul(state ^ (state >>> 15), state | 1);
      mixed ^= mixed + Math.imul(mixed ^ (mixed >>> 7), mixed | 61);
      return ((mixed ^ (mixed >>> 14)) >>> 0) / 4294967296;
    },
  };
}
