/** Lists and streams in chunks. The comparison with Redis covers their commands. */
import { expect, test } from "bun:test";
import { List } from "../../../src/engine/types/lists.ts";
import { Stream } from "../../../src/engine/types/streams.ts";
import { toSortable } from "../../../src/entries/collections/sortable.ts";
import { runAtOnce } from "../../../src/scheduling/time-slice.ts";
import { createSeededRandom } from "../../../src/simulation/seeded-random.ts";
import { times } from "../../redis/wire.ts";
import { SEED } from "../../support/seed.ts";
import { ViewLeader } from "./view-leader.ts";

test("ranks agree with an array across blocks of the index, from old entries on", async () => {
  const random = createSeededRandom(SEED);
  const below = (limit: number) => Math.floor(random.next() * limit);
  const leader = new ViewLeader();
  let unique = 0;
  const element = () => `${unique++}`.padEnd([0, 200, 200, 300][below(4)] as number);
  const model = times(600, element);
  leader.featureLevel = 2;
  await leader.run("l", (view) => new List(view, "l").push("last", model));
  leader.featureLevel = 3;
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
