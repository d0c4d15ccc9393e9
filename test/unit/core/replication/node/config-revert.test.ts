/** A temporary change of the quorum or the delays is undone by the server. */
import { describe, expect, test } from "bun:test";
import type { ConfigureOptions, LabConfig } from "#core/contracts/interfaces/service.ts";
import { kvErrorOf } from "../../../../support/checks/kv-error.ts";
import { recordedLog } from "../../../../support/stand-ins/recorded-log.ts";
import { Changing } from "../changing-cluster.ts";

const SLOW = { minDelayMs: 5, maxDelayMs: 9 };
const TEN_SECONDS = { revertAfterMs: 10_000 };

function configure(group: Changing, change: Partial<LabConfig>, options?: ConfigureOptions) {
  return group.outcome(group.leading.service.configure(change, options));
}

function configOf(group: Changing) {
  return group.leading.service.config();
}

describe("a temporary change", () => {
  test.each([0, 2])("to a quorum of %d and a delay expires", async (writeQuorum) => {
    const group = await Changing.start(3);
    const before = configOf(group);
    const changed = await configure(group, { writeQuorum, ...SLOW }, TEN_SECONDS);
    expect(changed).toMatchObject({ writeQuorum, ...SLOW, revert: before });
    await group.clock.advance(9_000);
    expect(configOf(group)).toMatchObject({ writeQuorum, ...SLOW });
    expect(group.follower(0).service.config().revert).toEqual({
      afterMs: undefined,
      writeQuorum: 1,
    });
    await group.clock.advance(2_000);
    expect(configOf(group)).toEqual(before);
    expect(group.follower(0).service.config()).toEqual(before);
  });

  test("keeps the original values through renewals and further changes", async () => {
    const group = await Changing.start(3);
    const before = configOf(group);
    await configure(group, { writeQuorum: 2, ...SLOW }, TEN_SECONDS);
    await group.clock.advance(8_000);
    expect((await configure(group, {}, TEN_SECONDS)).revert?.afterMs).toBe(10_000);
    await group.clock.advance(8_000);
    expect(configOf(group).writeQuorum).toBe(2);
    await configure(group, { writeQuorum: 0, maxDelayMs: 20 }, TEN_SECONDS);
    expect(await configure(group, {}, { revertAfterMs: 0 })).toEqual(before);
    expect(await configure(group, {}, TEN_SECONDS)).toEqual(before);
  });

  test("stays for each setting that is set permanently", async () => {
    const group = await Changing.start(3);
    const before = configOf(group);
    await configure(group, { writeQuorum: 2, ...SLOW }, TEN_SECONDS);
    await configure(group, { writeQuorum: 2 });
    await group.clock.advance(11_000);
    expect(configOf(group)).toEqual({ ...before, writeQuorum: 2 });
    expect(group.list().defaultQuorum).toBe(false);
    await configure(group, { writeQuorum: 1, ...SLOW }, TEN_SECONDS);
    await configure(group, SLOW);
    await group.clock.advance(11_000);
    expect(configOf(group)).toEqual({ ...SLOW, writeQuorum: 2 });
  });

  test("that was kept is not reverted by the next leader", async () => {
    const group = await Changing.start(5);
    await configure(group, { writeQuorum: 3, minDelayMs: 50, maxDelayMs: 50 }, TEN_SECONDS);
    await group.clock.advance(1_000);
    await configure(group, { writeQuorum: 3 });
    group.leader.stop();
    await group.untilLed();
    await group.clock.advance(11_000);
    expect(configOf(group).writeQuorum).toBe(3);
  });

  test.each([1, 3])("to a quorum of %d is reverted by a new leader", async (writeQuorum) => {
    const group = await Changing.start(5);
    await configure(group, { writeQuorum }, { revertAfterMs: 3_600_000 });
    await group.clock.advance(1_000);
    group.leader.stop();
    await group.untilLed();
    await group.clock.advance(1_000);
    expect(configOf(group).revert).toBeUndefined();
    expect(group.list()).toMatchObject({ writeQuorum: 2, defaultQuorum: true });
  });

  test("is reverted by a leader that restarts", async () => {
    const group = await Changing.start(3, { failoverMs: undefined });
    await configure(group, { writeQuorum: 2 }, { revertAfterMs: 3_600_000 });
    await group.clock.advance(1_000);
    group.leader.restart();
    await group.untilLed();
    await group.clock.advance(1_000);
    expect(configOf(group).writeQuorum).toBe(1);
  });

  test("is reverted as soon as enough followers can confirm that, and logged", async () => {
    const { logger, events } = recordedLog();
    const group = new Changing({ followers: 2, writeQuorum: 1, logger });
    await group.start();
    await group.untilHolds(() => group.leader.node.featureLevel >= 1);
    await configure(group, { writeQuorum: 2 }, TEN_SECONDS);
    await group.clock.advance(1_000);
    group.stall(0);
    await group.clock.advance(20_000);
    expect(configOf(group)).toMatchObject({ writeQuorum: 2, revert: { afterMs: 0 } });
    group.resume(0);
    await group.untilHolds(() => configOf(group).writeQuorum === 1);
    expect(events().filter((event) => /^config|audit/.test(event))).toEqual([
      "config.revert_delayed",
      "config.reverted",
      "audit",
    ]);
  });

  test("that a missing follower never confirmed is reverted without it", async () => {
    const group = await Changing.start(3, { failoverMs: undefined });
    group.follower(0).stop();
    await configure(group, { writeQuorum: 2 }, TEN_SECONDS);
    await group.clock.advance(11_000);
    await group.outcome(group.write("a", "1"));
    expect(configOf(group).writeQuorum).toBe(1);
  });

  test("delays a change of members, and restores a quorum that follows their number", async () => {
    const group = await Changing.start(3);
    for (const name of ["n4", "n5"]) {
      await configure(group, { writeQuorum: 0 }, TEN_SECONDS);
      const refused = await kvErrorOf(() => group.remove("follower1"));
      expect(refused).toMatchObject({ code: "change_in_progress", outcome: "refused" });
      await group.clock.advance(11_000);
      await group.add(name);
    }
    expect(group.list()).toMatchObject({ writeQuorum: 2, defaultQuorum: true });
  });
});
