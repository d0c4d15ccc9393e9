/** Measures memory per key: the growth of resident memory while a deployment is filled. */
import { median } from "simple-statistics";
import { stableResidentBytes } from "../cluster/process-use.ts";
import { DEFAULTS } from "../workloads.ts";
import { inPart } from "./figures.ts";
import type { Case, Session } from "./session.ts";
import { count } from "./words.ts";

/** With fewer keys, the normal variation of a process's memory hides their size. */
export const MEMORY_KEYS_MIN = 100_000;
/** Load on a single key first, so that compiled code and buffers are not counted. */
const WARM_UP_SECONDS = 4;

/** Bytes per key, from the resident bytes of each process, the leader first. */
export function bytesPerKey(before: readonly number[], after: readonly number[], keys: number) {
  const [leader = Number.NaN, ...rest] = after.map(
    (bytes, at) => (bytes - (before[at] ?? 0)) / keys,
  );
  return { leaderBytes: leader, followerBytes: rest.length > 0 ? median(rest) : Number.NaN };
}

/** Fills a new deployment with the keys of the case's point, and records the result as figures. */
export async function measureMemory(session: Session, each: Case) {
  const { system, deployment, point } = each;
  const { keys = DEFAULTS.keys } = point;
  const part = `memory per key, ${count(keys)} keys`;
  console.error(`${part}: ${system}`);
  // A garbage collector releases memory several seconds after the last write.
  const wait = { stableMs: deployment.onBun ? 10_000 : 1_000, signal: session.signal };
  await session.load({ ...each, point: { ...point, keys: 1 } }, { seconds: WARM_UP_SECONDS });
  const before = await stableResidentBytes(deployment.processIds(), wait);
  await session.fill(each);
  const perKey = bytesPerKey(
    before,
    await stableResidentBytes(deployment.processIds(), wait),
    keys,
  );
  session.signal.throwIfAborted();
  const figure = inPart(part);
  session.results.figures.push(
    figure(`${system}, leader`, perKey.leaderBytes, "bytes"),
    figure(`${system}, follower`, perKey.followerBytes, "bytes"),
  );
  return { system, keys, ...perKey };
}
