/** Property tests. A failure reports its smallest inputs, and the seed that reproduces them. */
import fc from "fast-check";

type Arbitraries<T extends unknown[]> = { [At in keyof T]: fc.Arbitrary<T[At]> };

/** Runs `check` on `numRuns` random combinations of the inputs. It fails by throwing. */
export function forAll<T extends [unknown, ...unknown[]]>(
  numRuns: number,
  inputs: Arbitraries<T>,
  check: (...values: T) => void,
): void {
  fc.assert(fc.property<T>(...inputs, check), { numRuns });
}
