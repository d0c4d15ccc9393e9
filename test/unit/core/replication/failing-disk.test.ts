/**
 * A disk that rejects all writes, as clients and operators see it: what is refused, and how it
 * recovers.
 */
import { describe, expect, test } from "bun:test";
import { kvErrorOf } from "../../../support/checks/kv-error.ts";
import { keptStorages } from "../../../support/in-process/kept-storages.ts";
import { type Member, startWithKey } from "../../../support/in-process/memory-cluster.ts";
import { recordedLog } from "../../../support/stand-ins/recorded-log.ts";

const newStorages = keptStorages();

async function withDisks(writeQuorum: number) {
  const storages = newStorages();
  const group = await startWithKey({ followers: 2, writeQuorum, createStorage: storages.create });
  return { group, storages };
}

async function expectUnreadable({ service }: Member): Promise<void> {
  for (const read of [
    () => service.readLocal("key"),
    () => service.list({ prefix: "", after: null, limit: 10 }),
    () => [...service.entries()],
  ]) {
    const error = await kvErrorOf(read);
    expect(error).toMatchObject({ code: "storage_failed", status: 503 });
    expect(error.message).toContain("make room on it");
  }
  expect(service.readiness()).toMatchObject({ ready: false, error: "storage_failed" });
}

describe("a leader whose disk fails", () => {
  test("reports pending writes as indeterminate, refuses new ones, and recovers", async () => {
    const { group, storages } = await withDisks(2);
    storages.fail("leader");
    const waiting = await group.outcome(kvErrorOf(() => group.write("key", "2")));
    expect(waiting).toMatchObject({
      code: "storage_failed",
      status: 504,
      outcome: "indeterminate",
    });
    const refused = await kvErrorOf(() => group.write("key", "3"));
    expect(refused).toMatchObject({ code: "storage_failed", status: 503, outcome: "refused" });
    await group.clock.advance(10_000);
    await expectUnreadable(group.leader);
    storages.mend("leader");
    await group.clock.advance(1_000);
    expect(group.leader.service.readiness()).toEqual({ ready: true });
    // The write was retried, as the error told its client.
    expect(group.leader.service.readLocal("key")?.value).toBe("2");
    await group.outcome(group.write("key", "4"));
    await group.untilEqual();
  });

  test("does not acknowledge a write that only its followers have stored", async () => {
    const { group, storages } = await withDisks(0);
    storages.fail("leader");
    const error = await group.outcome(kvErrorOf(() => group.write("key", "2")));
    expect(error.outcome).toBe("indeterminate");
  });
});

describe("a follower whose disk fails", () => {
  test("is named in the log, is redialed with a backoff, and is soon back", async () => {
    const [storages, { logger, reasons }] = [newStorages(), recordedLog()];
    const options = { followers: 2, writeQuorum: 1, createStorage: storages.create, logger };
    const group = await startWithKey(options);
    storages.fail("follower1");
    await group.outcome(group.write("key", "2"));
    await group.clock.advance(60_000);
    const lost = reasons("warn", "follower.lost");
    expect(new Set(lost)).toEqual(new Set(["follower1 says: this node's disk has failed"]));
    expect(lost.length).toBeLessThan(60);
    storages.mend("follower1");
    await group.untilHolds(() => group.synced === 2, 3_500);
  });

  test("acknowledges and exposes nothing new until the disk is fixed", async () => {
    const { group, storages } = await withDisks(2);
    storages.fail("follower1");
    const waiting = await group.outcome(kvErrorOf(() => group.write("key", "2")));
    expect(waiting).toMatchObject({ code: "quorum_unreachable", outcome: "indeterminate" });
    await expectUnreadable(group.follower(0));
    const refused = await kvErrorOf(() => group.write("key", "3"));
    expect(refused).toMatchObject({ code: "not_enough_replicas", outcome: "refused" });
    storages.mend("follower1");
    await group.untilHolds(() => group.leader.service.readiness().ready);
    await group.outcome(group.write("key", "4"));
    await group.untilEqual();
    expect(group.follower(0).service.readLocal("key")?.value).toBe("4");
  });
});
