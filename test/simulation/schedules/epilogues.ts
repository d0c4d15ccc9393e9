/** Chooses the schedules whose tests play the epilogue. See `RunParameters.skipsEpilogue`. */
import { isDeepStrictEqual } from "node:util";
import { LONG_SUITE } from "../../support/runner/tier.ts";

type Schedules = Readonly<Record<string, { readonly needs: object }>>;

/**
 * All schedules run with one seed, so those with equal parameters would draw the same epilogue,
 * and play it after they have recovered. Outside the long tier, only the first of them does.
 */
export function skipsEpilogue(schedules: Schedules, name: string): boolean {
  const own = schedules[name];
  const first = Object.values(schedules).find(({ needs }) => isDeepStrictEqual(needs, own?.needs));
  return !LONG_SUITE && own !== first;
}
