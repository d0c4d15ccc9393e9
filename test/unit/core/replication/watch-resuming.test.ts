/** A watcher that resumes from the last ID it read misses nothing. */
import { describe, expect, test } from "bun:test";
import type { Watch, WatchEvent } from "#core/contracts/requests/watch.ts";
import { heldAfter } from "../../../support/checks/held-after.ts";
import {
  type MemoryCluster,
  startMemoryCluster,
} from "../../../support/in-process/memory-cluster.ts";
import { deleteAt } from "../../../support/in-process/writes.ts";
import { startDurable } from "./durable-group.ts";

const KEYS = ["a", "b", "c", "d"];

async function groupWithKeys(): Promise<MemoryCluster> {
  const group = await startMemoryCluster({ followers: 1, writeQuorum: 1 });
  for (const key of KEYS) await group.outcome(group.write(key, "1"));
  return group;
}

/** Collects all events until the watcher has caught up. */
async function untilCaughtUp(group: MemoryCluster, watching: Watch): Promise<WatchEvent[]> {
  const events: WatchEvent[] = [];
  while (events.at(-1)?.type !== "caught-up") {
    events.push(...(await group.outcome(watching.next())));
  }
  watching.close();
  return events;
}

describe("a watcher that resumes from its last ID", () => {
  test.each(["leader", "follower"])("receives only the changes from the %s", async (place) => {
    const group = await groupWithKeys();
    const first = group.leader.service.watch({ prefix: "", after: undefined });
    const after = (await untilCaughtUp(group, first)).at(-1)?.token;
    await group.outcome(group.write("b", "2"));
    await group.untilEqual();
    const { service } = place === "leader" ? group.leader : group.follower(0);
    const events = await untilCaughtUp(group, service.watch({ prefix: "", after }));
    expect(events).toMatchObject([
      { type: "catching-up" },
      { type: "changes", entries: [{ key: "b", value: "2" }] },
      { type: "caught-up" },
    ]);
  });
});

test("a watcher of an empty group receives the first batch as one event", async () => {
  const group = await startMemoryCluster({ followers: 1, writeQuorum: 1 });
  const { service } = group.leader;
  const empty = await untilCaughtUp(group, service.watch({ prefix: "", after: undefined }));
  expect(empty).toMatchObject([{ type: "caught-up" }]);
  const operations = ["a", "b"].map((key) => ({ do: "put", key, value: "1" }) as const);
  await group.outcome(service.execute({ conditions: [], operations }));
  const after = empty[0]?.token;
  expect(await untilCaughtUp(group, service.watch({ prefix: "", after }))).toMatchObject([
    { type: "catching-up" },
    { type: "changes", entries: [{ key: "a" }, { key: "b" }] },
    { type: "caught-up" },
  ]);
});

describe("a watcher whose connection breaks during the initial snapshot", () => {
  const places = [1, 2, 3, 4, 5].flatMap((read) => [
    { read, removed: "" },
    { read, removed: "a" },
  ]);

  test.each(places)("ends up with the current state: %j", async ({ read, removed }) => {
    const group = await groupWithKeys();
    const { service } = group.leader;
    const first = await untilCaughtUp(group, service.watch({ prefix: "", after: undefined }));
    const events = first.slice(0, read);
    if (removed !== "") await group.outcome(deleteAt(service, removed));
    await group.outcome(group.write("b", "2"));
    const after = events.at(-1)?.token;
    events.push(...(await untilCaughtUp(group, service.watch({ prefix: "", after }))));
    const stored = KEYS.filter((key) => key !== removed);
    expect(heldAfter(events)).toEqual(new Map(stored.map((key) => [key, key === "b" ? "2" : "1"])));
  });
});

describe.each([1, 3])("a watcher of a group of %d that restarts", (voters) => {
  async function start() {
    const world = await startDurable(voters, { failoverMs: 500 });
    const { group } = world;
    const resume = (after?: string) =>
      untilCaughtUp(group, group.leading.service.watch({ prefix: "", after }));
    const copy = () => group.all.map((member) => world.disk(member).copy());
    async function restore(disks: ReturnType<typeof copy>): Promise<void> {
      for (const [at, member] of group.all.entries()) world.mount(member, disks[at] as never);
      for (const member of group.all) world.restart(member);
      await group.untilLed();
    }
    return { ...world, resume, copy, restore };
  }
  const typesOf = (events: WatchEvent[]) => events.map(({ type }) => type).join();

  test("gets only the changes, also if a copy has all that it has seen", async () => {
    const { resume, put, copy, restore, elect } = await start();
    const after = (await resume()).at(-1)?.token;
    const disks = copy();
    await put("lost", "1");
    await restore(disks);
    // A single node forgets its deletes at each restart, which resets a watcher that is behind.
    await elect(voters - 1);
    await put("new", "1");
    const events = await resume(after);
    expect(typesOf(events)).toBe("catching-up,changes,caught-up");
    expect(heldAfter(events).get("new")).toBe("1");
  });

  test.each([0, 1, 3].flatMap((elections) => [0, 5].map((writes) => [elections, writes])))(
    "is reset if a copy lacks what it saw %d elections later, and has %d other writes",
    async (elections = 0, writes = 0) => {
      const { resume, put, copy, restore, elect } = await start();
      const disks = copy();
      await elect(elections);
      await put("lost", "1");
      const events = await resume();
      await restore(disks);
      const keys = Array.from({ length: writes }, (_, at) => `new${at}`);
      for (const key of keys) await put(key, "1");
      events.push(...(await resume(events.at(-1)?.token)));
      expect([...heldAfter(events).keys()].sort()).toEqual([...keys, "price"]);
    },
  );
});

test("a watcher waits at a follower that has missed an election, without a reset", async () => {
  const { group, put, stop, restart, elect } = await startDurable(3, { failoverMs: 500 });
  const lagging = group.follower(1);
  stop(lagging);
  await elect(1);
  await put("new", "1");
  const seen = await untilCaughtUp(
    group,
    group.leading.service.watch({ prefix: "", after: "now" }),
  );
  const others = group.all.filter((member) => member !== lagging);
  stop(...others);
  restart(lagging);
  const watch = lagging.node.group.watches.watch({ prefix: "", after: seen.at(-1)?.token });
  expect(watch.take()).toEqual([{ type: "catching-up" }]);
  await group.clock.advance(10_000);
  expect(watch.take()).toEqual([]);
  for (const member of others) restart(member);
  expect((await untilCaughtUp(group, watch)).map(({ type }) => type)).not.toContain("reset");
});

test("a watcher is reset if it resumes at a restored group that has no leader yet", async () => {
  const { group, put, stop, restart, disk, mount } = await startDurable(3, { failoverMs: 500 });
  const first = group.follower(1);
  const copies = group.all.map((member) => [member, disk(member).copy()] as const);
  await put("lost", "1");
  const events = await untilCaughtUp(
    group,
    group.leading.service.watch({ prefix: "", after: undefined }),
  );
  stop(...group.all);
  for (const [member, copy] of copies) mount(member, copy);
  restart(first);
  const watch = first.node.group.watches.watch({ prefix: "", after: events.at(-1)?.token });
  await group.clock.advance(1_000);
  expect(watch.take()).toEqual([{ type: "catching-up" }]);
  for (const member of group.all) if (member !== first) restart(member);
  await group.untilLed();
  for (const key of ["new0", "new1"]) await put(key, "1");
  await group.clock.advance(1_000);
  events.push(...(await untilCaughtUp(group, watch)));
  expect([...heldAfter(events).keys()].sort()).toEqual(["new0", "new1", "price"]);
});

test.each([0, 1])(
  "a single node judges a token of 1.0.0-rc.2 that saw %d lost writes",
  async (lost) => {
    const { group, put, restart, disk, mount } = await startDurable(1, { failoverMs: 500 });
    const resume = (after?: string) =>
      untilCaughtUp(group, group.leading.service.watch({ prefix: "", after }));
    const copy = disk(group.leader).copy();
    if (lost > 0) await put("lost", "1");
    const withoutEpoch = (await resume()).at(-1)?.token?.replace(/\.\w+$/, "");
    mount(group.leader, copy);
    restart(group.leader);
    await group.untilLed();
    for (const key of ["new0", "new1"]) await put(key, "1");
    const resets = (await resume(withoutEpoch)).filter(({ type }) => type === "reset");
    expect(resets).toHaveLength(lost);
  },
);
