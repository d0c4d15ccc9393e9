/**
 * Measures memory per key: the slope of resident memory while a deployment is filled in steps. A
 * single difference would include the growth of the runtime's heap and code, which varies by tens
 * of megabytes between runs.
 */
import { linearRegression, median } from "simple-statistics";
import { DEFAULTS } from "../workloads.ts";
import { inPart } from "./figures.ts";
import type { Case, Session } from "./session.ts";
import { count } from "./words.ts";

/** With fewer keys, the normal variation of a process's memory hides their size. */
export const MEMORY_KEYS_MIN = 100_000;
const STEPS = 16;
/** The runtime's own memory still grows during the first steps. */
const STEPS_IGNORED = 3;

/** Bytes per key, from the resident bytes of each process after each step, the leader first. */
export function bytesPerKey(steps: readonly (readonly number[])[], keysPerStep: number) {
  const [leader = Number.NaN, ...rest] = (steps[0] ?? []).map((_, process) => {
    const points = steps.map((bytes, step) => [step * keysPerStep, bytes[process] ?? 0]);
    return linearRegression(points.slice(STEPS_IGNORED)).m;
  });
  return { leaderBytes: leader, followerBytes: rest.length > 0 ? median(rest) : Number.NaN };
}

/** Fills a new deployment with the keys of the case's point. The total is that of the leader. */
export async function fillInSteps(session: Session, each: Case) {
  const { keys = DEFAULTS.keys } = each.point;
  const keysPerStep = Math.ceil(keys / STEPS);
  const steps: number[][] = [];
  for (let firstKey = 0; firstKey < keys; firstKey += keysPerStep) {
    await session.fill({ ...each, point: { ...each.point, keys: keysPerStep, firstKey } });
    steps.push((await each.deployment.usage()).map(({ residentBytes }) => residentBytes));
  }
  return { ...bytesPerKey(steps, keysPerStep), totalBytes: steps.at(-1)?.[0] ?? 0 };
}

/** Fills a new deployment, and records the result as figures. */
export async function measureMemory(session: Session, each: Case) {
  const { system, point } = each;
  const { keys = DEFAULTS.keys } = point;
  const part = `memory, ${count(keys)} keys`;
  console.error(`${part}: ${system}`);
  const { totalBytes, ...perKey } = await fillInSteps(session, each);
  const figure = inPart(part);
  session.results.figures.push(
    figure(`${system}, leader, per key`, perKey.leaderBytes, "bytes"),
    figure(`${system}, follower, per key`, perKey.followerBytes, "bytes"),
    figure(`${system}, leader, in total`, totalBytes / 2 ** 20, "MiB"),
  );
  return { system, keys, ...perKey };
}
