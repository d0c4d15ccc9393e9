/** A watcher that resumes from the last ID it read misses nothing. */
import { describe, expect, test } from "bun:test";
import type { Watch, WatchEvent } from "#core/contracts/requests/watch.ts";
import { heldAfter } from "../../../support/checks/held-after.ts";
import {
  type MemoryCluster,
  startMemoryCluster,
} from "../../../support/in-process/memory-cluster.ts";
import { deleteAt } from "../../../support/in-process/writes.ts";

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
