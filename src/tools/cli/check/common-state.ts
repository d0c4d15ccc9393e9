/**
 * Compares replicas while clients are writing. Single digests then differ, because each is taken at
 * a different moment. So each replica streams its digests, and the replicas count as equal if some
 * digest appears in every stream.
 */
import type { KeysDigest } from "#core/contracts/interfaces/service.ts";
import { areEqual, type Replica } from "./compare.ts";

const POLL_MS = 20;
/** How long to look for a common state, from when every replica has sent its first digest. */
const WAIT_MS = { whileWritten: 3_000, whileIdle: 600 };

/**
 * If the replicas that responded all pass through one state, returns them with that state's digest,
 * so that they compare as equal. Also aborts the requests that stream their digests.
 */
export async function inCommonState<R extends Replica>(
  replicas: readonly R[],
): Promise<readonly R[]> {
  const answered = replicas.filter(({ digest }) => digest !== undefined);
  const common = areEqual(answered) ? undefined : await findCommonState(answered);
  for (const { states } of replicas) states?.request.abort();
  return replicas.map((each) => (each.digest === undefined ? each : { ...each, ...common }));
}

async function findCommonState(replicas: readonly Replica[]): Promise<KeysDigest | undefined> {
  const all = replicas.flatMap(({ states }) => states ?? []);
  for (let waitedMs = 0; ; waitedMs += POLL_MS) {
    for (const [digest, keys] of all[0]?.seen ?? []) {
      if (all.every(({ seen }) => seen.has(digest))) return { keys, digest };
    }
    const isIdle = all.every(({ seen }) => seen.size === 1);
    if (waitedMs >= (isIdle ? WAIT_MS.whileIdle : WAIT_MS.whileWritten)) return undefined;
    await Bun.sleep(POLL_MS);
  }
}
