import { expect, test } from "bun:test";
import * as fc from "fast-check";
import { storedKey } from "#core/entries/keys/databases.ts";
import { covers, INTERNAL_PREFIX } from "#core/entries/keys/internal-keys.ts";
import { compareKeys } from "#core/entries/keys/key-order.ts";
import { ViewLeader } from "./view-leader.ts";

const NAMES = ["\0", "\0z", "a", "ab", "b", "\uffff", "\u{10000}", "\udc01"];
const KEYS = [...NAMES, ...NAMES.map((name) => storedKey(1, name)), `${INTERNAL_PREFIX}x`];
const PREFIXES = ["", "\0", "a", storedKey(1, ""), storedKey(1, "a")];
const step = fc.tuple(fc.constantFrom(...KEYS), fc.boolean(), fc.constantFrom(...PREFIXES));

test("a listing shows the stored keys with the request's own writes", async () => {
  const property = fc.property(fc.array(fc.array(step)), async (requests) => {
    const [leader, model] = [new ViewLeader(), new Set<string>()];
    for (const steps of requests) {
      await leader.run(KEYS, (view) => {
        for (const [key, exists, prefix] of steps) {
          if (exists && model.add(key)) view.put(key, { value: "1" });
          else if (model.delete(key)) view.delete(key);
          const keys = [...model].filter((one) => covers(prefix, one)).sort(compareKeys);
          expect([...view.listing.from(prefix)]).toEqual(keys);
          expect([...view.listing.around(prefix, 0.5, Infinity)].sort(compareKeys)).toEqual(keys);
          expect(view.listing.count(prefix)).toBe(keys.length);
        }
      });
    }
  });
  await fc.assert(property);
});

test("a request waits for an uncommitted delete among the keys that it counts", async () => {
  const [leader, counts] = [new ViewLeader(), [] as number[]];
  await leader.run("a", (view) => view.put("a", { value: "1" }));
  void leader.start("a", (view) => view.delete("a"));
  const counting = leader.start("b", (view) => counts.push(view.listing.count("")));
  expect(counts).toHaveLength(1);
  await leader.finish(counting);
  expect(counts.slice(1)).toEqual([0]);
});
