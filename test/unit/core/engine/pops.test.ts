import { expect, test } from "bun:test";
import { Collection } from "#core/engine/types/collection.ts";
import { toSortable } from "#core/entries/collections/sortable.ts";
import { ViewLeader } from "./view-leader.ts";

const TEXT = "x".repeat(500);

test.each(["list", "set", "zset"] as const)(
  "a pop from a %s counts as much as a read",
  async (type) => {
    const leader = new ViewLeader();
    async function touchedBy(work: (collection: Collection) => void): Promise<number> {
      let bytes = 0;
      await leader.run("key", (view) => {
        work(new Collection(view, "key", type));
        bytes = view.work.touchedBytes;
      });
      return bytes;
    }
    await touchedBy((collection) => {
      for (let at = 0; at < 200; at++) {
        if (type === "list") collection.set(toSortable(at), TEXT);
        else collection.set(TEXT + at, type === "zset" ? toSortable(at) : "");
      }
    });
    for (const count of [10, 110, 80]) {
      const read = await touchedBy((collection) => collection.slice(0, count));
      expect(read).toBeGreaterThan(count * TEXT.length);
      expect(await touchedBy((collection) => collection.take("first", count))).toBe(read);
    }
  },
);
