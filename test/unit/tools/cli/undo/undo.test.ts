import { describe, expect, test } from "bun:test";
import { RESET } from "#core/contracts/api/backup.ts";
import { Sums } from "#tools/cli/undo/sums.ts";
import { collection, del, GAP, put, START_MS, Timeline } from "./timeline.ts";

const FLUSH = '{"flush":[0]}';
const SOON_MS = START_MS + 2_000;
const FAR_MS = 2 * START_MS;
const times = <Item>(length: number, item: (at: number) => Item) =>
  Array.from({ length }, (_, at) => item(at));
const field = (name: string, value = "1", unixMs?: number) => ({
  field: name,
  value,
  ...(unixMs && { unixMs }),
});

describe("the window", () => {
  const spoiled = () =>
    new Timeline(put("a", 1), put("b", 2), put("kept", 3), put("a", 4, { db: 3 })).window(
      [put("a", 0), del("b"), put("new", 0)],
      [put("a", -1), del("a", 3)],
    );

  test("is undone in all databases, and a second run finds nothing to do", async () => {
    const group = spoiled();
    expect(await group.undo()).toEqual(["restore a", "restore b", "delete new", "restore a"]);
    expect(["a", "b", "new", "kept"].map((key) => group.value(key))).toEqual([1, 2, undefined, 3]);
    expect(group.value("a", 3)).toBe(4);
    expect(await group.undo()).toEqual([]);
    expect(group.batches).toHaveLength(2);
  });

  test("is only listed in a dry run, and narrowed by prefix and database", async () => {
    const group = spoiled();
    expect(await group.undo({ dryRun: true, prefix: "n" })).toEqual(["delete new"]);
    expect(await group.undo({ dryRun: true, db: 3 })).toEqual(["restore a"]);
    expect(group.batches).toEqual([]);
  });

  test("has binary keys, and keys and values that look like other lines", async () => {
    const keys = ["\udc81", 'a"\\\n', "\udc7f", "é"].sort();
    const value = { id: "H00000000001", version: "1.1" };
    const group = new Timeline(...keys.map((key) => put(key, value)));
    expect(await group.window(keys.map((key) => del(key))).undo()).toHaveLength(4);
    expect(keys.map((key) => group.value(key))).toEqual(keys.map(() => value));
  });

  test("lists no key that it has left as it was, even if that was written since", async () => {
    const group = new Timeline(put("a", 1))
      .window([put("a", 0), put("brief", 0)], [put("a", 1), del("brief")])
      .add([put("a", 2), put("brief", 2)]);
    expect(await group.undo()).toEqual([]);
  });

  test("may have a flush, which affects only its databases", async () => {
    const group = new Timeline(put("a", 1), put("b", 2), put("c", 3, { db: 3 }), put("old", 0))
      .add([del("old")])
      .window([put("brief", 0), FLUSH, put("b", 0), put("new", 0)]);
    expect(await group.undo()).toEqual(["restore a", "restore b", "delete new"]);
  });

  test("may have a new base, which names no deleted key", async () => {
    const same = put("same", 1, { version: "1.1" });
    const group = new Timeline(put("gone", 1), same, put("b", 2));
    group.window([RESET, same, put("b", 0), put("new", 0)]);
    expect(await group.undo()).toEqual(["restore b", "restore gone", "delete new"]);
  });

  test("ignores what a flush before it has deleted", async () => {
    const group = new Timeline(put("a", 1)).add([FLUSH]).window([put("a", 0)]);
    expect(await group.undo()).toEqual(["delete a"]);
  });
});

describe("a key that was written since", () => {
  const spoiled = () =>
    new Timeline(put("changed", 1), put("deleted", 1)).window([put("changed", 0), del("deleted")]);

  test.each([
    ["with another value", [[put("changed", 5)]], "changed"],
    ["with the same wrong value", [[put("changed", 0)]], "changed"],
    ["by a delete", [[del("changed")]], "changed"],
    ["by a flush", [[FLUSH]], "changed"],
    ["by a delete that only a base shows", [[RESET]], "changed"],
    ["and deleted again", [[put("deleted", 5)], [del("deleted")]], "deleted"],
    ["and deleted again at once", [[del("deleted")]], "deleted"],
  ])("%s is skipped", async (_, steps, skipped) => {
    const group = spoiled();
    for (const lines of steps) group.add(lines);
    const value = group.value(skipped);
    const outcomeOf = (key: string) => (key === skipped ? `skip ${key} written` : `restore ${key}`);
    expect(await group.undo()).toEqual(["changed", "deleted"].map(outcomeOf));
    expect(group.value(skipped)).toBe(value);
  });

  test("with its earlier value is neither written nor listed", async () => {
    const group = spoiled().add([put("changed", 1), put("deleted", 1, { unixMs: FAR_MS })]);
    expect(await group.undo()).toEqual([]);
    expect(group.batches).toEqual([]);
  });

  test("is not one that a failover or a daily base sends again", async () => {
    const again = put("changed", 0, { version: "1.2" });
    const group = spoiled()
      .add([again], GAP)
      .add([RESET, again, del("deleted")], { late: true });
    expect(await group.undo()).toEqual(["restore changed", "restore deleted"]);
  });

  test.each([
    ["a new base", [RESET, put("changed", 0, { version: "1.2" })]],
    ["a delete that may be a repetition", [del("deleted")]],
  ])("may hide in a gap that ends with %s", async (_, lines) => {
    const group = spoiled().add(lines, GAP);
    expect(await group.undo()).toEqual(["restore changed", "skip deleted gap"]);
    expect(await group.undo({ restoreAbsent: true })).toEqual(["restore deleted"]);
  });

  test("may hide before a base from a leader whose clock is behind the last mark", async () => {
    const base = [RESET, put("changed", 0, { version: "1.2" })];
    const group = spoiled().add(base, { afterMs: 0, late: true });
    expect(await group.undo()).toEqual(["restore changed", "skip deleted gap"]);
  });

  test("does not hide before a base that began while the archive was still written", async () => {
    const group = new Timeline(put("a", 1), put("b", 1)).window([del("a"), del("b")]);
    group.steps.push({ lines: [RESET], hidesNothing: true });
    expect(await group.add([del("b")], GAP).undo()).toEqual(["restore a", "skip b gap"]);
  });

  test("is not one whose delete a lagging reader gets again after a flush", async () => {
    const group = new Timeline(put("a", 1)).window([FLUSH]).add([del("a")], { late: true });
    expect(await group.undo()).toEqual(["restore a"]);
  });
});

describe("writes while the undo runs", () => {
  const keys = times(1_500, (at) => `k${1_000 + at}`);
  const before = () => new Timeline(...keys.map((key) => put(key, 1)));

  test("cost one more batch, however many keys of it they hit", async () => {
    const group = before().window(keys.map((key) => put(key, 0)));
    const written = keys.filter((_, at) => at % 3 === 0);
    group.beforeBatch = (number) => number === 1 && group.add(written.map((key) => put(key, 7)));
    const skipped = (await group.undo()).filter((line) => line.startsWith("skip"));
    expect(skipped).toEqual(written.map((key) => `skip ${key} written`));
    expect(keys.map((key) => group.value(key))).toEqual(keys.map((_, at) => (at % 3 ? 1 : 7)));
    expect(group.batches).toHaveLength(3);
  });

  test("are noticed if they leave a key absent, as it was", async () => {
    const group = before().window([del("k1000"), del("k1001")]);
    group.beforeBatch = (number) =>
      number === 1 && group.add([put("k1000", 7)]).add([del("k1000")]);
    expect(await group.undo()).toEqual(["skip k1000 written", "restore k1001"]);
  });

  test("do not keep it from ending, even if each batch meets one", async () => {
    const group = before().window(keys.map((key) => put(key, 0)));
    group.beforeBatch = () => {
      const [hit] = [...(group.batches.at(-1)?.expected.keys() ?? [])].slice(100);
      if (hit !== undefined) group.add([put(hit, 7)]);
    };
    expect(await group.undo()).toHaveLength(keys.length);
    expect(keys.filter((key) => group.value(key) === 0)).toEqual([]);
    expect(group.batches.length).toBeLessThan(100);
  });
});

describe("TTLs", () => {
  const renew = (value: number, version: string, unixMs?: number) =>
    put("a", value, { version, unixMs });

  test.each([
    [undefined, FAR_MS],
    [FAR_MS, undefined],
    [FAR_MS, FAR_MS + 500],
  ])("a change from %p to %p within the window is undone", async (earlier, wrong) => {
    const group = new Timeline(renew(1, "1.1", earlier)).window([renew(1, "1.1", wrong)]);
    expect(await group.undo()).toEqual(["restore a"]);
    expect(group.expiry("a")).toBe(earlier);
  });

  test.each([
    ["has drifted", renew(1, "1.1", FAR_MS + 500), []],
    ["was changed in a gap", renew(1, "1.1", FAR_MS + 60_000), ["restore a"]],
    ["was removed in a gap", renew(1, "1.1"), ["restore a"]],
    ["came with a write", renew(1, "1.2", FAR_MS + 500), ["restore a"]],
  ])("a base repeats a key whose expiry %s", async (_, line, listed) => {
    const group = new Timeline(renew(1, "1.1", FAR_MS)).window([RESET, line]);
    expect(await group.undo()).toEqual(listed);
  });

  test("a change after the window causes no skip", async () => {
    const group = new Timeline(put("a", 1)).window([put("a", 0)]).add([renew(0, "1.2", FAR_MS)]);
    expect(await group.undo()).toEqual(["restore a"]);
  });

  test("a key that has expired because of the window is restored", async () => {
    const group = new Timeline(put("a", 1)).window([renew(1, "1.1", SOON_MS)]);
    expect(await group.add([del("a")], { afterMs: 2_000 }).undo()).toEqual(["restore a"]);
  });

  test("a delete before the expiry is a write, however long ago both were", async () => {
    const group = new Timeline(put("a", 1)).window([renew(1, "1.1", SOON_MS)]).add([del("a")]);
    expect(await group.add([], { afterMs: 5_000 }).undo()).toEqual(["skip a written"]);
  });

  test("no expired key is revived", async () => {
    const group = new Timeline(put("a", 1, { unixMs: SOON_MS }), put("b", 1, { unixMs: SOON_MS }));
    group.window([del("a"), put("b", 0)]).add([], { afterMs: 2_000 });
    expect(await group.undo()).toEqual(["delete b"]);
  });

  test("a key that expires between the decision and its batch is still restored", async () => {
    const group = new Timeline(put("a", 1)).window([put("a", 0, { unixMs: SOON_MS })]);
    group.beforeBatch = (number) => number === 1 && group.add([del("a")], { afterMs: 2_000 });
    expect(await group.undo()).toEqual(["restore a"]);
  });

  test("fields that expire or get a TTL after the window cause no skip", async () => {
    const hash = (...args: [ReturnType<typeof field>[] | [{ removed: string }], number?]) =>
      collection("h", ["hash", 1], ...args);
    const group = new Timeline(...hash([field("a"), field("b"), field("c", "1", SOON_MS)]))
      .window(hash([field("a", "bad")], 3))
      .add(hash([field("b", "1", FAR_MS)], 3))
      .add(hash([{ removed: "c" }], 2), { afterMs: 2_000 });
    expect(await group.undo()).toEqual(["restore h"]);
    expect(JSON.parse(group.batches[0]?.operations[0]?.text ?? "").members).toEqual([
      field("a"),
      field("b"),
    ]);
  });
});

describe("collections", () => {
  const elements = (length: number, value = (at: number) => `${at}`) =>
    times(length, (position) => ({ position, value: value(position) }));

  test("are put back after a rename, with members that were added under another key", async () => {
    const group = new Timeline(...collection("first", ["list", 1], elements(3)))
      .add([del("first"), ...collection("l", ["list", 1], [], 3)])
      .window([del("l"), ...collection("moved", ["list", 1], [], 3)]);
    expect(await group.undo()).toEqual(["restore l", "delete moved"]);
    expect(group.value("l")).toBe(3);
    expect(await group.undo()).toEqual([]);
  });

  test("that a client has repaired are not listed, whatever their positions", async () => {
    const repaired = elements(3).map((it) => ({ ...it, position: it.position - 9 }));
    const group = new Timeline(...collection("l", ["list", 1], elements(3))).window([del("l")]);
    expect(await group.add(collection("l", ["list", 2], repaired)).undo()).toEqual([]);
  });

  test("are refused before any write if the archive lacks members", async () => {
    const group = new Timeline(put("a", 1), ...collection("l", ["list", 1], elements(2), 3));
    await expect(group.window([FLUSH]).undo()).rejects.toMatchObject({ exitCode: 2 });
    expect(group.batches).toEqual([]);
  });

  test("of up to 1 MiB are written at once, although their JSON is longer", async () => {
    const list = collection(
      "l",
      ["list", 1],
      elements(1_024, () => '"'.repeat(1_024)),
    );
    const group = new Timeline(...list).window([del("l")]);
    expect(await group.undo()).toEqual(["restore l"]);
    expect([group.batches.length, group.value("l")]).toEqual([1, 1_024]);
  });

  describe("of several batches", () => {
    const all = elements(300, (at) => `${at}`.padEnd(10_000));
    const deleted = () =>
      new Timeline(...collection("l", ["list", 1], all), put("z", 1)).window([FLUSH]);

    test("are completed by a second run", async () => {
      const group = deleted();
      group.beforeBatch = (number) => {
        if (number === 3) throw new Error("killed");
      };
      await expect(group.undo()).rejects.toThrow("killed");
      expect(group.value("l")).toBeWithin(1, 300);
      expect(await group.undo()).toEqual(["restore l", "restore z"]);
      expect(group.value("l")).toBe(300);
      expect(await group.undo()).toEqual([]);
    });

    test("are not mistaken for half written if a client has written their start", async () => {
      const group = deleted().add(collection("l", ["list", 2], all.slice(0, 200)));
      expect(await group.undo()).toEqual(["skip l written", "restore z"]);
    });

    test("get their expiring fields last, whose expiry is then no conflict", async () => {
      const fields = all.map(({ position, value }) =>
        field(`f${position}`, value, position < 200 ? SOON_MS : undefined),
      );
      const group = new Timeline(...collection("h", ["hash", 1], fields)).window([FLUSH]);
      group.beforeBatch = (number) => {
        if (number === 2) throw new Error("killed");
        if (number === 4) group.add(collection("h", ["hash", 2], []), { afterMs: 2_000 });
      };
      await expect(group.undo()).rejects.toThrow("killed");
      expect(await group.undo()).toEqual(["restore h"]);
      const first = group.batches[2]?.operations.flatMap(({ text }) => JSON.parse(text).members);
      expect(first?.filter(({ expiresAtMs }) => expiresAtMs === undefined)).toHaveLength(100);
    });

    test("are named if a client writes between the batches, and the undo goes on", async () => {
      const group = deleted();
      group.beforeBatch = (number) => number === 2 && group.add([put("l", 7)]);
      expect(await group.undo()).toEqual(["skip l torn", "restore z"]);
      expect(group.value("l")).toBe(7);
    });
  });
});

test("the sums show the largest prefixes, and count all other keys together", () => {
  const sums = new Sums("");
  const keys = [
    ...times(100, (at) => `a${at}/x`),
    "plain",
    ...times(1_000, (at) => `price:${at}:eur`),
    ...times(100, (at) => `z${at}:x`),
  ];
  for (const key of keys) sums.add({ db: 0, key, action: "restore" });
  for (const key of ["\x1b[2J:1", "\x1b[2J:2"]) sums.add({ db: 3, key, action: "delete" });
  const rows = sums.tableLines().map((line) => line.split(/ {2,}/));
  expect(rows.slice(1, 3)).toEqual([
    ["price:", "0", "1,000", "0", "0"],
    ['"\\u001b[2J:"', "3", "0", "2", "0"],
  ]);
  expect(rows.at(-1)).toEqual(["(other keys)", "183", "0", "0"]);
});
