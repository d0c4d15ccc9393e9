/** Property tests. A failure reports its smallest inputs, and the seed that reproduces them. */
import * as fc from "fast-check";

type Arbitraries<T extends unknown[]> = { [At in keyof T]: fc.Arbitrary<T[At]> };

/** Runs `check` on `numRuns` random combinations of the inputs. It fails by throwing. */
export async function forAll<T extends [unknown, ...unknown[]]>(
  numRuns: number,
  inputs: Arbitraries<T>,
  check: (...values: T) => void,
): Promise<void> {
  // The tuple keeps fast-check's context argument out of an optional parameter of `check`.
  const property = fc.property(fc.tuple<T>(...inputs), (values) => check(...values));
  await fc.assert(property, { numRuns });
}

/** Like `fc.assert`, but returns a failure of the property instead of throwing it. */
export async function runProperty<T>(
  property: fc.Property<T>,
  parameters: fc.Parameters<T>,
): Promise<fc.RunDetails<T>> {
  const { promise, resolve } = Promise.withResolvers<fc.RunDetails<T>>();
  const plugins = [...(parameters.plugins ?? []), () => ({ onAllRunsComplete: resolve })];
  await fc.assert(property, { ...parameters, plugins, noDefaultPlugins: true });
  return await promise;
}
