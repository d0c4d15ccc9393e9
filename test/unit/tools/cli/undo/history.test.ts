import { expect, test } from "bun:test";
import { RESET } from "#core/contracts/api/backup.ts";
import { historyOf } from "#tools/cli/undo/history.ts";
import { collection, del, GAP, put, START_MS, Timeline } from "./timeline.ts";

function versionsOf(group: Timeline, name: string, { db = 0, limit = 10 } = {}) {
  return Array.fromAsync(historyOf(() => group.steps, { db, name, limit }));
}

/** Each version's changes of members, such as `+a ~b -c`. */
async function changesOf(group: Timeline, name: string, limit = 10) {
  return (await versionsOf(group, name, { limit })).map(({ entry, members }) => {
    if (members === undefined) return entry?.value;
    const { added, changed, removed, more } = members;
    return [
      ...added.map((it) => `+${it.name}`),
      ...changed.map(({ from, to }) => `${to.name}:${from.value}>${to.value}`),
      ...removed.map((it) => `-${it.name}`),
      ...(more > 0 ? [`${more} more`] : []),
    ].join(" ");
  });
}

const fields = (...names: string[]) => names.map((field) => ({ field, value: "1" }));

test("a string's history has each write and delete once, with the time of its mark", async () => {
  const group = new Timeline(put("a", 1), put("a", 9, { db: 3 }), put("ab", 9))
    .add([put("a", 2, { version: "1.0" }), put("a", 3)])
    .add([RESET, put("a", 3, { version: "1.2" })], { late: true })
    .add(['{"flush":[3]}'])
    .add(['{"flush":[0]}'])
    .add([del("a")])
    .add([put("a", 4)], GAP);
  const versions = await versionsOf(group, "a");
  expect(versions.map((it) => [it.atMs - START_MS, it.entry?.value])).toEqual([
    [100, "1"],
    [200, "2"],
    [200, "3"],
    [500, undefined],
    [5_600, "4"],
  ]);
  expect(versions.map((it) => it.afterMs)).toEqual([...Array(4), START_MS + 600]);
  expect(await versionsOf(group, "a", { db: 1 })).toEqual([]);
});

test("a new TTL is a version, and a key that a base lacks was deleted", async () => {
  const group = new Timeline(put("a", 1))
    .add([put("a", 1, { version: "1.1", unixMs: 2 * START_MS })])
    .add([RESET], GAP);
  const versions = await versionsOf(group, "a");
  expect(versions.map(({ entry }) => entry && (entry.unixMs ?? 0))).toEqual([
    0,
    2 * START_MS,
    undefined,
  ]);
});

test("a collection's history has the members that were added, changed and removed", async () => {
  const group = new Timeline(put("h", 1), ...collection("other", ["hash", 1], fields("a", "b")))
    .add([del("other"), ...collection("h", ["hash", 1], [], 2)])
    .add(
      collection(
        "h",
        ["hash", 1],
        [{ field: "a", value: "2" }, { removed: "b" }, ...fields("c")],
        2,
      ),
    )
    .add([RESET, ...collection("h", ["hash", 1], fields("c", "d")).toReversed()], GAP)
    .add(collection("h", ["hash", 2], fields("d", "e")))
    .add([del("h")])
    .add(collection("h", ["hash", 3], fields("d")));
  expect(await changesOf(group, "h")).toEqual([
    "1",
    "+a +b",
    "+c a:1>2 -b",
    "+d -a",
    "+e -c",
    undefined,
    "+d",
  ]);
  expect((await changesOf(group, "h", 1))[1]).toBe("+a 1 more");
});
