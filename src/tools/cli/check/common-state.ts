/**
 * Compares replicas while clients write. Their digests then differ, because each describes another
 * moment. The replicas are equal nevertheless if all pass through one state during the comparison.
 */
import type { KeysDigest } from "#core/contracts/service.ts";
import { pathWith } from "../../client/keys.ts";
import { pause } from "../../client/time.ts";
import { ignoreFailure } from "../nodes/errors.ts";
import { Progress } from "../output.ts";
import { areEqual, type Replica } from "./compare.ts";

const ROUND_MS = 300;
/** Counted from when every replica has its first digest. */
const ROUNDS = 10;

/** Gives the replicas that responded the digest of a common state, if they have one. */
export async function inCommonState<R extends Replica>(
  replicas: readonly R[],
): Promise<readonly R[]> {
  if (areEqual(replicas)) return replicas;
  const common = await findCommonState(replicas.filter(({ digest }) => digest !== undefined));
  return replicas.map((each) => (each.digest === undefined ? each : { ...each, ...common }));
}

async function findCommonState(replicas: readonly Replica[]): Promise<KeysDigest | undefined> {
  const progress = new Progress();
  const ended = new AbortController();
  const { signal } = ended;
  const followed = replicas.map((replica) => ({ ...replica, seen: new Set<string>() }));
  let common: KeysDigest | undefined;
  const requests = followed.map(async ({ client, partition, seen }) => {
    const onLine = (line: string) => {
      const { keys, digest }: Partial<KeysDigest> = JSON.parse(line);
      if (keys === undefined || digest === undefined) return;
      seen.add(digest);
      if (!followed.every((each) => each.seen.has(digest))) return;
      common = { keys, digest };
      ended.abort();
    };
    const onProgress = (percent: number) =>
      progress.showText(`Looking for a state that all replicas pass through: ${percent} %`);
    const path = pathWith("/digest", { partition, follow: true });
    await client?.request({ path, isLong: true, signal, onLine, onProgress }).catch(ignoreFailure);
    // It has failed, or an earlier release has refused it.
    ended.abort();
  });
  for (let round = 0; round < ROUNDS && !signal.aborted; ) {
    await pause(ROUND_MS, signal);
    if (followed.some(({ seen }) => seen.size === 0)) continue;
    round += 1;
    // Nothing is being written, so the states stay as they are.
    if (round > 1 && followed.every(({ seen }) => seen.size === 1)) break;
  }
  ended.abort();
  await Promise.all(requests);
  progress.clear();
  return common;
}
