/** Fields with a TTL over the real engine and replica, with a clock that the tests set. */

import { describe, expect, test } from "bun:test";
import { refusal } from "#base/errors.ts";
import { runAtOnce } from "#base/scheduling/time-slice.ts";
import type { KeyEvent } from "#core/engine/key-events.ts";
import { parseMetadata } from "#core/entries/collections/metadata.ts";
import { PackedMembers } from "#core/entries/collections/packed-members.ts";
import type { Entry } from "#core/entries/formats/entry.ts";
import { readChange } from "#core/entries/formats/reading.ts";
import { planRepair } from "#core/entries/repair/repair.ts";
import { Replica } from "#core/entries/replica.ts";
import { createSeededRandom } from "#playground/simulation/seeded-random.ts";
import { createInterpreter } from "#server/redis/interpreter/interpreter.ts";
import type { InterpreterParts } from "#server/redis/interpreter/script-session.ts";
import { times } from "../../../redis/wire.ts";
import { call } from "../../../simulation/collections/workload.ts";
import { pick } from "../../../simulation/draw.ts";
import { decoded } from "../../../support/data/decoded.ts";
import { SEED } from "../../../support/runner/seed.ts";
import { ManualLeader } from "./manual-leader.ts";

const server = { maxValueBytes: 1_000_000, counts: { hits: 0, misses: 0 } };
const { run } = createInterpreter({ server } as InterpreterParts);

class Store extends ManualLeader {
  readonly events: string[];

  constructor(replica?: Replica) {
    const events: string[] = [];
    const send = (list: readonly KeyEvent[]) => events.push(...list.map((it) => it.type.slice(2)));
    super(replica, { run, eventSink: { defaultFlags: "EA", send, opened() {}, closed() {} } });
    this.events = events;
  }

  /** Returns the reply without the lengths. The name `LONG` makes a hash large. */
  async start(line: string): Promise<string> {
    const { results } = await this.redis(
      call(...line.replaceAll("LONG", "z".repeat(200)).split(" ")),
    );
    return (results[0]?.value ?? "")
      .replace(/[*$]\d+\r\n/g, "")
      .replaceAll("\r\n", " ")
      .trim();
  }

  ask(line: string): Promise<string> {
    return this.finish(this.start(line));
  }

  async askAll(lines: string): Promise<string[]> {
    const replies: string[] = [];
    for (const line of lines.split("|")) replies.push(await this.ask(line));
    return replies;
  }

  sweep(): void {
    this.tick();
    this.commit();
  }
}

describe.each(["packed", "large"])("in a %s hash", (form) => {
  /** At the time 101, `a` has expired, `b` has 100 ms left, and `c` has no TTL. */
  async function filled(): Promise<Store> {
    const store = new Store();
    await store.ask("HSET h a 1 b 2 c 3");
    if (form === "large") await store.askAll("HSET h LONG 1|HDEL h LONG");
    await store.askAll("HPEXPIRE h 100 FIELDS 1 a|HPEXPIRE h 200 FIELDS 1 b");
    expect(parseMetadata(store.replica.get("h")?.value ?? "").isPacked).toBe(form === "packed");
    store.nowMs = 101;
    store.events.length = 0;
    return store;
  }

  test.each([
    ["HGET h a|HMGET h a b|HEXISTS h a|HSTRLEN h a", "$-1|$-1 2|:0|:0"],
    ["HGETALL h|HKEYS h|HVALS h|HSCAN h 0", "b 2 c 3|b c|2 3|0 b 2 c 3"],
    ["HPTTL h FIELDS 3 a b c|HTTL h FIELDS 1 b", ":-2 :100 :-1|:1"],
    ["HRANDFIELD h 3|HDEL h b|HRANDFIELD h -9", "b c|:1|c c c c c c c c c"],
    ["HDEL h b c|HRANDFIELD h|HRANDFIELD h -2|HGETALL h", ":2|$-1||"],
    ["HPERSIST h FIELDS 1 a|HEXPIRE h 9 FIELDS 1 a|HGETEX h PERSIST FIELDS 1 a", ":-2|:-2|$-1"],
    ["HSET h a 5 b 6|HPTTL h FIELDS 2 a b", ":1|:-1 :-1"],
    ["HSETNX h a 5|HSETNX h b 5|HPTTL h FIELDS 2 a b", ":1|:0|:-1 :100"],
    ["HINCRBY h a 5|HINCRBYFLOAT h b 0.5|HPTTL h FIELDS 2 a b", ":5|2.5|:-1 :100"],
    ["HSETEX h FXX FIELDS 1 a 5|HSETEX h FNX KEEPTTL FIELDS 1 a 5|HPTTL h FIELDS 1 a", ":0|:1|:-1"],
    ["COPY h i|RENAME i j|HGETALL j|HPTTL j FIELDS 2 a b", ":1|+OK|b 2 c 3|:-2 :100"],
    ["HSET h LONG 1|HGET h a|HPTTL h FIELDS 1 b", ":1|$-1|:100"],
  ])("an expired field is absent before its removal: %s", async (lines, replies) => {
    expect((await (await filled()).askAll(lines)).join("|")).toBe(replies);
  });

  test("the sweep removes each field in its time, and the key with the last", async () => {
    const store = await filled();
    store.sweep();
    expect(await store.askAll("HLEN h|HDEL h c|RENAME h i")).toEqual([":2", ":1", "+OK"]);
    store.replica.dropTombstones(store.sequence);
    runAtOnce(store.replica.compacting());
    store.nowMs = 201;
    store.sweep();
    expect([store.replica.keys, store.replica.hasExpiringKeys]).toEqual([0, false]);
    expect(store.events.join(" ")).toBe("hexpired hdel rename_from rename_to hexpired del");
  });

  test("a deleted field stays away if the next leader's clock is behind", async () => {
    const store = await filled();
    expect(await store.ask("HDEL h a")).toBe(":0");
    expect(await new Store(store.replica).ask("HKEYS h")).toBe("b c");
  });

  test("the removal waits for a busy hash, and spares a field that was set again", async () => {
    const store = await filled();
    store.nowMs = 201;
    const writes = ["HSET h c 4", "HSET h a 5"].map((line) => store.start(line));
    const { sequence } = store;
    store.tick();
    store.tick();
    expect(store.replica.sequenceOf("h")).toBe(sequence);
    await store.finish(Promise.all(writes));
    expect(await store.askAll("HLEN h|HMGET h a c")).toEqual([":2", "5 4"]);
  });

  test("a full group sets TTLs and removes fields, but evicts no hash for them", async () => {
    const store = await filled();
    Object.assign(store.memory, {
      tight: true,
      full: true,
      fits: (_: number, share: number) => share > 0,
    });
    expect(await store.ask("HEXPIRE h 9 FIELDS 1 c")).toBe(":1");
    store.memory.fits = () => false;
    store.sweep();
    store.memory.eviction = "expiring";
    await expect(store.ask("HSETEX h EX 9 FIELDS 1 d 4")).rejects.toThrow("full");
    expect(await store.ask("HLEN h")).toBe(":2");
  });

  test("the clock is stored while only fields have a TTL", async () => {
    const store = await filled();
    await store.ask("HEXPIRE h 99 FIELDS 1 b");
    store.sweep();
    store.nowMs = 5_000;
    const { sequence } = store;
    store.sweep();
    expect(store.sequence).toBe(sequence + 1);
  });

  test("no read shows a field that may have expired during a downtime", async () => {
    const store = await filled();
    store.downtime.checkExpiry = (expiresAtMs = 0) => {
      if (expiresAtMs === 201) throw refusal("recovering", "It may have expired.");
    };
    for (const line of ["HGET h b", "HGETALL h", "HSCAN h 0", "HRANDFIELD h 3"]) {
      await expect(store.ask(line)).rejects.toThrow("may have expired");
    }
    expect(await store.ask("HGET h c")).toBe("3");
  });
});

test("a Unix time comes back as it was set, although the two clocks jitter", async () => {
  const store = new Store();
  await store.ask("HSETEX h EXAT 2000 FIELDS 1 a 1");
  store.timeOfDayMs = () => store.nowMs + 1;
  const replies = await store.askAll("HEXPIRETIME h FIELDS 1 a|HEXPIREAT h 2000 LT FIELDS 1 a");
  expect(replies).toEqual([":2000", ":0"]);
});

test("many fields are removed in steps, and reads find the others meanwhile", async () => {
  const store = new Store();
  await store.ask(`HSETEX h PX 9 FIELDS 5000 ${times(5_000, (at) => `f${at} 1`).join(" ")}`);
  await store.ask("HSET h kept 1");
  store.sweep();
  store.nowMs = 10;
  const sizes: string[] = [];
  while (sizes.at(-1) !== ":1") {
    expect(await store.askAll("HRANDFIELD h|HKEYS h")).toEqual(["kept", "kept"]);
    store.sweep();
    sizes.push(await store.ask("HLEN h"));
  }
  expect(sizes.slice(0, 2)).toEqual([":3977", ":2953"]);
  await store.ask("HEXPIRE h 9 FIELDS 1 kept");
  expect(store.batches.at(-1)).toHaveLength(2);
});

test("a sweep stays short after a burst of writes", async () => {
  const store = new Store();
  await store.ask("HSETEX first PX 9 FIELDS 1 f 1");
  store.sweep();
  await store.askAll(times(1_000, (at) => `HSETEX h${at} PX 9 FIELDS 1 f 1`).join("|"));
  store.nowMs = 10;
  store.hasShortSteps = true;
  store.sweep();
  expect(store.replica.keys).toBe(969);
});

test("a sweep rewrites only a few large packed hashes at once, and all in the end", async () => {
  const store = new Store();
  const pairs = times(500, (at) => `f${at} value`).join(" ");
  const lines = times(40, (at) => `HSET h${at} ${pairs}|HPEXPIRE h${at} 9 FIELDS 1 f0`);
  await store.askAll(lines.join("|"));
  store.nowMs = 10;
  store.hasShortSteps = true;
  const left = () => store.replica.expiredFields(store.nowMs, 99).length;
  store.sweep();
  expect(left()).toBe(37);
  for (let step = 0; step < 13; step++) store.sweep();
  expect(left()).toBe(0);
});

test("the fields of a deleted hash are left to the cleanup", async () => {
  const store = new Store();
  await store.ask("HSETEX h PX 9 FIELDS 1 LONG 1");
  await store.finish(store.redis({ do: "delete", key: "h" }));
  await store.ask("HSET h LONG 2");
  store.nowMs = 10;
  for (let step = 0; step < 3; step++) store.sweep();
  expect([await store.ask("HVALS h"), store.replica.hasExpiringFields]).toEqual(["2", false]);
});

test("a field keeps its TTL if an election has lost the metadata of that write", async () => {
  const store = new Store();
  await store.ask("HSET h LONG 1 a 2");
  const { sequence: watermark, epoch } = store;
  await store.ask("HPEXPIRE h 9 FIELDS 1 a");
  const replica = new Replica();
  for (const entry of store.batches.flat()) {
    if (entry.key !== "h" || entry.sequence <= watermark) replica.apply(entry);
  }
  const version = { epoch, sequence: store.sequence + 1 };
  for (const write of planRepair(replica, watermark).writes)
    replica.apply({ ...decoded(write), ...version });
  const winner = new Store(replica);
  winner.nowMs = 10;
  expect(await winner.ask("HVALS h")).toBe("1");
});

test("a backup gets the time that packed fields have left", async () => {
  const store = new Store();
  await store.askAll("HSETEX h PX 9 FIELDS 1 a 1|HSETEX h PX 99 FIELDS 1 b 2|HSET h c 3");
  const { value = "" } = readChange(store.replica.get("h") as Entry, () => 50);
  const fields = new PackedMembers(parseMetadata(value).extra).all();
  expect(fields.map(({ expiresAtMs }) => expiresAtMs)).toEqual([0, 50, undefined]);
});

test("a backup gets all fields, even a long one that a write could not add there", async () => {
  const store = new Store();
  const long = "v".repeat(100);
  await store.ask(`HSET h long ${long}`);
  await store.ask(`HSETEX h PX 99 FIELDS 511 ${times(511, (at) => `f${at} 1`).join(" ")}`);
  const { value = "" } = readChange(store.replica.get("h") as Entry, () => 50);
  const { extra, earliestMs } = parseMetadata(value);
  expect([earliestMs, new PackedMembers(extra).all()]).toEqual([
    50,
    [
      ...times(511, (at) => ({ name: `f${510 - at}`, value: "1", expiresAtMs: 50 })),
      { name: "long", value: long },
    ],
  ]);
});

test.each(["packed", "large"])("in a %s hash, hundreds of fields expire in time", async (form) => {
  const random = createSeededRandom(SEED);
  const below = (limit: number) => Math.floor(random.next() * limit);
  const store = new Store();
  // A load keeps its order, so the first field need not be the first to expire.
  const members = times(400, (at) => ({ name: `${at}`, value: "1", ttlMs: 1 + below(900) }));
  const load = { do: "load", key: "h", type: "hash", replaces: true, ttlMs: undefined } as const;
  await store.finish(store.redis({ ...load, members }));
  if (form === "large") for (const line of ["HSET h LONG 1", "HDEL h LONG"]) await store.ask(line);
  const model = new Map(members.map(({ name, ttlMs }) => [name, store.nowMs + ttlMs]));
  for (let step = 0; step < 300; step++) {
    const [name, ttlMs] = [`${below(400)}`, 1 + below(300)];
    const [line, endMs] = pick(random, [
      [`HSETEX h PX ${ttlMs} FIELDS 1 ${name} 1`, store.nowMs + ttlMs],
      [`HPEXPIRE h ${ttlMs} FIELDS 1 ${name}`, model.has(name) ? store.nowMs + ttlMs : 0],
      [`HPERSIST h FIELDS 1 ${name}`, model.has(name) ? Infinity : 0],
      [`HINCRBY h ${name} 1`, model.get(name) ?? Infinity],
      [`HDEL h ${name}`, 0],
    ] as const);
    await store.ask(line);
    model.set(name, endMs);
    store.nowMs += below(5);
    for (const [each, ms] of model) if (ms <= store.nowMs) model.delete(each);
    store.sweep();
    const { size, isPacked, earliestMs } = parseMetadata(store.replica.get("h")?.value ?? "");
    expect([size, isPacked]).toEqual([model.size, form === "packed"]);
    if (isPacked) expect(earliestMs ?? Infinity).toBe(Math.min(...model.values()));
  }
  expect((await store.ask("HKEYS h")).split(" ").sort()).toEqual([...model.keys()].sort());
});

test("a TTL beyond the limit is refused", async () => {
  const store = new Store();
  expect(await store.ask("HSETEX h EX 80000000000 FIELDS 1 a 1")).toStartWith(
    "-ERR invalid expire",
  );
  expect(store.batches).toEqual([]);
});
