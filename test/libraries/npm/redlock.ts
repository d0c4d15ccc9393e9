/** redlock over ioredis. Each instance has one client, because a group is one Redis to it. */
import Redlock, { ResourceLockedError } from "redlock";
import { times } from "../../redis/wire.ts";
import type { Scenario } from "../places.ts";
import { Connections } from "./connections.ts";

/** Longer than any test, so that no stall lets a lock expire. */
export const LOCK_MS = 600_000;

/** Returns undefined if the lock is taken. Throws if the server answers with an error. */
export async function tryLock(redlock: InstanceType<typeof Redlock>, names: string[]) {
  try {
    return await redlock.acquire(names, LOCK_MS, { retryCount: 0 });
  } catch (error) {
    const { attempts } = error as { attempts: Promise<{ votesAgainst: Map<unknown, Error> }>[] };
    const [reason] = (await attempts[0])?.votesAgainst.values() ?? [];
    if (reason instanceof ResourceLockedError) return undefined;
    throw reason ?? error;
  }
}

export const redlock: Scenario = {
  async run({ name, port, otherPort }) {
    using open = new Connections();
    const [client, otherClient] = [open.ioredis(port), open.ioredis(otherPort)];
    const [mine, theirs] = [new Redlock([client]), new Redlock([otherClient])];
    // The hash tag puts the resources of one lock into one partition.
    const [a, b, total] = [`{${name}}a`, `{${name}}b`, `${name}:total`];
    const isFree = async (names: string[]) => {
      return (await (await tryLock(theirs, names))?.release()) !== undefined;
    };

    const lock = await mine.acquire([a], LOCK_MS);
    const whileHeld = { same: await isFree([a]), both: await isFree([b, a]), b: await isFree([b]) };
    const extended = await lock.extend(2 * LOCK_MS);
    const isExtended = (await otherClient.pttl(a)) > LOCK_MS;
    await extended.release();
    const afterRelease = await isFree([a, b]);

    const expired = await mine.acquire([a], 20);
    const patient = { retryCount: -1, retryDelay: 5, retryJitter: 5 };
    const successor = await theirs.acquire([a], LOCK_MS, patient);
    const lateRelease = await mine.release(expired, { retryCount: 0 }).catch(({ name }) => name);
    const successorHolds = (await client.get(a)) === successor.value;

    const increment = (index: number) => {
      const [locks, store] = index % 2 === 0 ? [mine, client] : [theirs, otherClient];
      return locks.using([b], LOCK_MS, patient, async () => {
        await store.set(total, Number(await store.get(total)) + 1);
      });
    };
    await Promise.all(times(10, increment));
    const guardedTotal = await client.get(total);
    return { whileHeld, isExtended, afterRelease, lateRelease, successorHolds, guardedTotal };
  },
  expected: {
    whileHeld: { same: false, both: false, b: true },
    isExtended: true,
    afterRelease: true,
    lateRelease: "ExecutionError",
    successorHolds: true,
    guardedTotal: "10",
  },
};
