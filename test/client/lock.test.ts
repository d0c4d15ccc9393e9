/** Tests locks against a real group. */
import { afterAll, describe, expect, test } from "bun:test";
import { connect } from "#tools/client/connect.ts";
import { errorOf } from "../support/checks/client-error.ts";
import { startHttpGroup } from "../support/in-process/http-group.ts";
import { waitUntil } from "../support/runner/wait-until.ts";

const group = await startHttpGroup({ followers: 2, writeQuorum: 1 });
const kv = connect(group.followers.map(({ url }) => url));
afterAll(() => group.stop());

/** Converts a version such as `1.42` to a number with the same ordering. */
function orderOf(version: string): bigint {
  const [epoch = "", sequence = ""] = version.split(".");
  return (BigInt(epoch) << 64n) + BigInt(sequence);
}

describe("a lock", () => {
  test("has one holder at a time, each with a higher version", async () => {
    let holders = 0;
    const versions: bigint[] = [];
    const work = async () => {
      const lock = await connect(group.leader.url).lock("one");
      expect(++holders).toBe(1);
      versions.push(orderOf(lock.version));
      await kv.add("work");
      holders--;
      await lock.release();
    };
    await Promise.all([work(), work(), work()]);
    expect(versions).toHaveLength(3);
    expect(versions).toEqual(versions.toSorted((a, b) => (a < b ? -1 : 1)));
    expect(await kv.get("one")).toBeUndefined();
  });

  test("stops waiting at the given limit", async () => {
    const lock = await kv.lock("taken", { value: "me" });
    const { code, details } = await errorOf(kv.lock("taken", { wait: "1ms" }));
    expect({ code, value: details.value }).toEqual({ code: "condition_failed", value: "me" });
    await lock.release();
    await lock.release();
  });

  test("stays held while its holder is alive", async () => {
    const lock = await kv.lock("kept", { ttl: "1s" });
    const left = async () => Number.parseFloat((await kv.get("kept"))?.ttl ?? "0");
    // The unit may be milliseconds or seconds. It only matters that the TTL rises again.
    let least = await left();
    await waitUntil(
      async () => {
        const now = await left();
        const isRenewed = now > least;
        least = Math.min(least, now);
        return isRenewed;
      },
      { what: "its renewal" },
    );
    expect(lock.signal.aborted).toBe(false);
    expect((await kv.get("kept"))?.version).toBe(lock.version);
    await lock.release();
  });

  test("notifies its holder when it is lost", async () => {
    const lock = await kv.lock("lost", { ttl: "600ms" });
    await kv.delete("lost");
    await waitUntil(() => lock.signal.aborted, { what: "the signal" });
    expect(lock.signal.reason).toMatchObject({ code: "lock_lost" });
    const next = await kv.lock("lost");
    await lock.release();
    expect((await kv.get("lost"))?.version).toBe(next.version);
    await next.release();
  });
});
