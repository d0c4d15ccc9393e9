/** Lists and streams in chunks. The comparison with Redis covers their commands. */
import { expect, test } from "bun:test";
import { runAtOnce } from "#base/scheduling/time-slice.ts";
import { isReplacingLine } from "#core/contracts/api/backup.ts";
import { List } from "#core/engine/types/lists.ts";
import { Stream } from "#core/engine/types/streams.ts";
import { walkForBackup } from "#core/entries/backup-walk.ts";
import { isMemberKey } from "#core/entries/collections/member-entry.ts";
import { toSortable } from "#core/entries/collections/sortable.ts";
import { joinFields, nameOfId } from "#core/entries/collections/stream-entry.ts";
import type { ReadEntry } from "#core/entries/formats/reading.ts";
import { EVERY_DATABASE } from "#core/entries/keys/internal-keys.ts";
import { Feed } from "#core/watching/feed.ts";
import { createSeededRandom } from "#playground/simulation/seeded-random.ts";
import { MemberLines } from "#server/http/kv/backup-lines.ts";
import { times } from "../../../redis/wire.ts";
import { SEED } from "../../../support/runner/seed.ts";
import { TurnClock } from "../../../support/stand-ins/turn-clock.ts";
import { putUnpacked, ViewLeader } from "./view-leader.ts";

test("ranks agree with an array across blocks of the index, from old entries on", async () => {
  const random = createSeededRandom(SEED);
  const below = (limit: number) => Math.floor(random.next() * limit);
  const leader = new ViewLeader();
  let unique = 0;
  const element = () => `${unique++}`.padEnd([0, 200, 200, 300][below(4)] as number);
  const model = times(600, element);
  const members = model.map((value, at) => ({ name: toSortable(at), value }));
  await leader.run("l", (view) => putUnpacked(view, { key: "l", type: "list" }, members));
  for (let round = 0; round < 60; round++) {
    const changes = times(3, () =>
      leader.start("l", (view) => {
        const list = new List(view, "l");
        const added = times(round < 30 ? 40 : 1, element);
        list.push(round % 2 ? "first" : "last", added);
        model.splice(round % 2 ? 0 : model.length, 0, ...(round % 2 ? added.reverse() : added));
        const [index, start] = [below(model.length), below(model.length - 30)];
        list.insert(index, model[model.splice(index, 0, element()).length + index] as string);
        list.deleteSlice(start, start + model.splice(start, round % 20).length);
        expect([list.pop("first"), list.pop("last")]).toEqual([model.shift(), model.pop()]);
        expect([list.size, list.length]).toEqual([model.length, model.length]);
        for (const rank of times(20, () => below(model.length))) {
          const { name, value } = list.at(rank);
          expect([value, list.rank(name)]).toEqual([model[rank] as string, rank]);
        }
      }),
    );
    await leader.finish(Promise.all(changes));
    leader.replica.dropTombstones(leader.sequence);
    runAtOnce(leader.replica.compacting());
  }
});

test("a push or pop is one write, except when a chunk is full", async () => {
  const leader = new ViewLeader();
  for (const at of times(640, String)) {
    await leader.run("l", (view) => new List(view, "l").push("first", [at]));
  }
  expect(leader.replica.collections.members).toBe(8);
  for (const at of times(640, String)) {
    await leader.run("l", (view) => expect(new List(view, "l").pop("last")).toBe(at));
  }
  expect(leader.batches.flat().length).toBeLessThan(2 * 640 + 25);
});

test("a restore fills whole chunks, although they come last to first", async () => {
  const leader = new ViewLeader();
  for (let start = 6_400; start > 0; start -= 640) {
    const members = times(640, (at) => ({ name: toSortable(start + at), value: "v" }));
    await leader.run("l", (view) => new List(view, "l").setAll(members));
  }
  expect(leader.replica.collections.members).toBeLessThan(102);
});

test("approximate trimming keeps the wanted entries, and less than a chunk more", async () => {
  const leader = new ViewLeader();
  const sizes: number[] = [];
  for (const ms of times(500, (at) => `${at + 1}`)) {
    await leader.run("s", (view) => {
      const stream = new Stream(view, "s");
      stream.append({ id: { ms, sequence: "0" }, fields: ["f", "v"] });
      stream.trimPartly({ maxLength: 100 }, 100);
      sizes.push(stream.length);
    });
  }
  expect([Math.min(...sizes.slice(100)), Math.max(...sizes)]).toEqual([100, 163]);
});

test.each([
  ["chunks", false, "v", 20_000],
  ["single entries", false, "v".repeat(300), 1_000],
  ["entries of release 0.3", true, "v", 1_000],
])("a trim of %s without a limit stops where memory ends", async (_, isOld, value, length) => {
  const leader = new ViewLeader();
  const onStream = (work: (stream: Stream) => void) =>
    leader.run("s", (view) => work(new Stream(view, "s")));
  const entries = times(length, (at) => ({
    id: { ms: `${at + 1}`, sequence: "0" },
    fields: ["f", value],
  }));
  await leader.run("s", (view) => {
    const members = entries.map(({ id, fields }) => ({
      name: nameOfId(id),
      value: joinFields(fields),
    }));
    if (isOld) putUnpacked(view, { key: "s", type: "stream", extra: `${length}-0` }, members);
    else for (const entry of entries) new Stream(view, "s").append(entry);
  });
  Object.assign(leader, { workBytesMax: 100_000 });
  const retention = { maxLength: length / 2 };
  await expect(onStream((stream) => stream.trim(retention))).rejects.toThrow("raise MAX_MEMORY");
  const counts: number[] = [];
  while (counts.at(-1) !== 0) {
    await onStream((stream) => counts.push(stream.trimPartly(retention, Infinity, 0.99)));
  }
  const removed = counts.reduce((sum, count) => sum + count);
  expect(counts.length).toBeWithin(3, 9);
  expect(removed).toBeWithin(length / 2 - 63, length / 2 + 1);
  await onStream((stream) => expect(stream.firstId?.ms).toBe(`${removed + 1}`));
});

test("a backup replaces only the parts that change during it", async () => {
  const leader = new ViewLeader();
  const onList = (work: (list: List) => void) =>
    leader.run("l", (view) => work(new List(view, "l")));
  await onList((list) => list.push("last", times(300, String)));
  await onList((list) => list.take("first", 130));
  const { replica, epoch } = leader;
  const lines = new MemberLines(() => 0);
  const replaced = (entries: readonly ReadEntry[]) =>
    entries
      .flatMap((entry) => lines[isMemberKey(entry.key) ? "ofEntry" : "ofKey"](entry, 0))
      .filter(isReplacingLine).length;
  const read = <T>(entries: Iterable<T>) => [...entries];
  const source = { replica, epoch, committed: 0, compactedTo: 0, historyId: "life", read };
  source.committed = leader.commitWatermark;
  const feed = new Feed(source, new TurnClock().scheduler);
  const watch = feed.watch({ prefix: EVERY_DATABASE, after: undefined });
  const next = async () =>
    (await watch.next()).flatMap((it) => ("entries" in it ? it.entries : []));
  const [first, local] = [await next(), [...walkForBackup(replica, () => 0)].filter((it) => !!it)];
  expect([first.length > 2, replaced(first), replaced(local)]).toEqual([true, 0, 0]);
  await onList((list) => list.pop("last"));
  source.committed = leader.commitWatermark;
  feed.turn();
  expect(replaced(await next())).toBe(1);
});
