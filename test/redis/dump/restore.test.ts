/** DUMP and RESTORE beside other features, with bad payloads, and at the limits. */
import { beforeAll, describe, expect, test } from "bun:test";
import { joinFields, nameOfId, splitId } from "#core/entries/collections/stream-entry.ts";
import { TYPES } from "#server/redis-files/rdb/format.ts";
import { Output } from "#server/redis-files/rdb/output.ts";
import { writeDump } from "#server/redis-files/rdb/write-dump.ts";
import { Listpack } from "#server/redis-files/rdb/write-listpack.ts";
import { compressedOnes, payloadIn, sealed } from "../../support/data/dump-payloads.ts";
import type { GroupNode } from "../../support/processes/kvnode-process.ts";
import { waitUntil } from "../../support/runner/wait-until.ts";
import { dial, redisNodes } from "../nodes.ts";
import { bulk, encode, OK, times } from "../wire.ts";

const { nodes } = redisNodes();
const MIB = 1024 * 1024;
const LIST = sealed("\x01\x01\x03job");

let pair: Record<"leader" | "follower", GroupNode>;

beforeAll(async () => {
  pair = await nodes.pair({ MAX_MEMORY: "128MiB", MAX_VALUE_BYTES: "2MiB" });
});

function restore(key: string, payload: string): string[] {
  return ["RESTORE", key, "0", payload, "REPLACE"];
}

function setOf(names: readonly string[]): string {
  const members = names.map((name) => ({ name, value: "" }));
  return writeDump({ kind: "members", type: "set", members });
}

/** A list of `132 * copies + 1` elements in each node. */
function compressedList(listNodes: number, copies: number): string {
  const start = new Output().byte(TYPES.quicklist2).length(listNodes);
  return sealed(start.text(`\x02${compressedOnes(copies)}`.repeat(listNodes)).bytes);
}

/** A stream with one entry. `rest` has its last, first and deleted ID, its count and its groups. */
function streamOf(id: string, ...rest: number[]): string {
  const members = [{ name: nameOfId(splitId(id)), value: joinFields(["f", "v"]) }];
  const start = writeDump({ kind: "members", type: "stream", members }).slice(0, -18);
  return sealed(start + String.fromCharCode(...rest));
}

describe.each(["leader", "follower"] as const)("at a %s", (place) => {
  test("MULTI and scripts dump their own writes, and see what they restore", async () => {
    using wire = dial(pair[place]);
    const lines = ["MULTI", restore("l", LIST), "RPUSH l b", restore("l", ""), "DUMP l", "EXEC"];
    expect((await wire.oneByOne(lines)).at(-1)).toBe(
      `*4\r\n${OK}:2\r\n-ERR DUMP payload version or checksum are wrong\r\n` +
        bulk(sealed("\x01\x02\x03job\x01b", 6)),
    );
    const script = `redis.call('DEL', 's')
      for n = 1, 300 do redis.call('XADD', 's', n, 'f', n) end
      redis.call('XGROUP', 'CREATE', 's', 'g', 0)
      redis.call('XREADGROUP', 'GROUP', 'g', 'c', 'COUNT', 70, 'STREAMS', 's', '>')
      redis.call('RESTORE', 's', 0, redis.call('DUMP', 's'), 'REPLACE')
      return #redis.call('XRANGE', 's', '-', '+') .. ' ' .. redis.call('XPENDING', 's', 'g')[1]`;
    expect(await wire.ask(["EVAL", script, "0"])).toBe(bulk("300 70"));
  });

  test("RESTORE reaches blocked, watching and tracking clients", async () => {
    using wire = dial(pair[place]);
    using blocked = dial(pair[place]);
    using watching = dial(pair[place]);
    using tracking = dial(pair[place]);
    const popped = blocked.ask("BLPOP queue 0");
    await waitUntil(async () => (await wire.ask("INFO clients")).includes("blocked_clients:1"));
    await wire.ask(restore("queue", LIST));
    expect(await popped).toBe(encode("queue job"));

    await watching.oneByOne([`WATCH ${place}`, "MULTI", "SET other 1"]);
    await tracking.oneByOne(["HELLO 3", "CLIENT TRACKING ON", `DUMP ${place}`]);
    await wire.ask(restore(place, LIST));
    expect(await watching.ask("EXEC")).toBe("*-1\r\n");
    expect(await tracking.reply()).toBe(`>2\r\n${bulk("invalidate")}${encode(place)}`);
  });
});

test("fields that have expired are neither shown nor dumped, and take the key along", async () => {
  using wire = dial(pair.follower);
  const members = [{ name: "f", value: "v", expiresAtMs: 5 }];
  const payload = writeDump({ kind: "members", type: "hash", members });
  const lines = ["MULTI", restore("h", payload), "HGETALL h", "DUMP h", "EXEC"];
  expect((await wire.pipelined(lines)).at(-1)).toBe(`*3\r\n${OK}*0\r\n$-1\r\n`);
  await waitUntil(async () => (await wire.ask("EXISTS h")) === ":0\r\n");
});

describe("a bad payload", () => {
  const [FOOTER, FORMAT] = ["version or checksum are wrong", "-ERR Bad data format\r\n"];
  const GROUP = [1, 103, 0, 0, 0, 0, 0];

  test("differs from a good one only in the named way", async () => {
    using wire = dial(pair.follower);
    expect(await wire.ask(restore("k", streamOf("5-0", 5, 0, 5, 0, 0, 0, 1, 1, ...GROUP)))).toBe(
      OK,
    );
    expect(await wire.ask(restore("k", compressedList(2, 10)))).toBe(OK);
    expect(await wire.ask("LLEN k")).toBe(":2642\r\n");
  });

  test.each([
    ["no end", LIST.slice(0, -1), FOOTER],
    ["a wrong checksum", LIST.replace("job", "jab"), FOOTER],
    ["zeros for a checksum", LIST.slice(0, -8) + "\0".repeat(8), FOOTER],
    ["an unknown version", sealed("\x00\x01v", 40), FOOTER],
    ["no value", sealed(""), FORMAT],
    ["a missing element", sealed("\x01\x02\x01a"), FORMAT],
    ["trailing bytes", sealed("\x00\x01vv"), FORMAT],
    ["an unknown type", sealed("\x63\x01v"), FORMAT],
    ["a module's value", sealed("\x07\x01v"), "kvnode has no modules"],
    ["a field twice", sealed("\x04\x02\x01f\x01a\x01f\x01b"), FORMAT],
    ["a member twice, far apart", setOf([...times(2_500, String), "0"]), FORMAT],
    ["a NaN score", sealed(new Output().text("\x05\x01\x01m").double(Number.NaN).bytes), FORMAT],
    ["an empty list", sealed("\x01\x00"), FORMAT],
    ["an entry after the last ID", streamOf("5-0", 4, 0, 5, 0, 0, 0, 1, 0), FORMAT],
    ["a deleted ID after the last ID", streamOf("5-0", 5, 0, 5, 0, 6, 0, 1, 0), FORMAT],
    ["more entries than were added", streamOf("5-0", 5, 0, 5, 0, 0, 0, 0, 0), FORMAT],
    ["the ID 0-0", streamOf("0-0", 5, 0, 0, 0, 0, 0, 1, 0), FORMAT],
    ["a group twice", streamOf("5-0", 5, 0, 5, 0, 0, 0, 1, 2, ...GROUP, ...GROUP), FORMAT],
    ["a count of billions", sealed("\x01\x80\xff\xff\xff\xff\x01a"), FORMAT],
    ["a string that claims gigabytes", sealed("\x00\xc3\x01\x80\x7f\xff\xff\xff\x00"), FORMAT],
  ])("with %s fails, and leaves the key as it was", async (_, payload, error) => {
    using wire = dial(pair.follower);
    const [, reply, kept] = await wire.pipelined(["SET k old", restore("k", payload), "GET k"]);
    expect({ reply, kept }).toEqual({ reply: expect.stringContaining(error), kept: bulk("old") });
  });
});

describe("at the limits", () => {
  /** Entries of 100 KiB, whose one field name is stored once. */
  function sharedNames(count: number): string {
    const pack = new Listpack(false).integer(count).integer(0).integer(1);
    pack.string("n".repeat(100 * 1024)).integer(0);
    for (let id = 1; id <= count; id++) for (const each of [2, id, 0, 1, 4]) pack.integer(each);
    const output = new Output().byte(TYPES.stream1).length(1).string("\0".repeat(16));
    pack.writeTo(output);
    return sealed(output.length(count).length(count).length(0).length(0).bytes);
  }

  test.each([
    ["packs of 250 MiB", () => compressedList(1_000, 1_000), /with at least 264\d{6} bytes/],
    ["2 GiB of shared names", () => sharedNames(20_000), /These values exceed/],
    ["too many elements", () => compressedList(1, 10_000), /bytes of memory/],
    ["too many members", () => setOf(times(100_000, String)), /bytes of memory/],
    ["too large a member", () => setOf(["m".repeat(2 * MIB + 1)]), /MAX_VALUE_BYTES/],
  ])("a payload with %s refuses its whole transaction", async (_, make, error) => {
    using wire = dial(pair.follower);
    const replies = await wire.oneByOne(["MULTI", "SET before 1", restore("huge", make()), "EXEC"]);
    expect(replies.at(-1)).toMatch(error);
    expect(await wire.ask("EXISTS before huge")).toBe(":0\r\n");
  });

  test("the largest value is copied, and DUMP stops at the limit for replies", async () => {
    using wire = dial(pair.follower);
    await wire.ask(`SETRANGE largest ${2 * MIB - 1} x`);
    const payload = payloadIn(await wire.ask("DUMP largest"));
    expect(await wire.ask(restore("largest", payload))).toBe(OK);
    const script = `for _ = 1, 18 do redis.call('RPUSH', 'long', ('x'):rep(${MIB / 8})) end`;
    await wire.ask(["EVAL", script, "0"]);
    const replies = await wire.oneByOne(["MULTI", ...times(9, () => "DUMP long"), "EXEC"]);
    expect(replies.at(-1)).toStartWith("-ERR These values exceed");
  });

  test("a full node dumps, and restores only what adds no data", async () => {
    using wire = dial(pair.leader);
    const payload = writeDump({ kind: "string", value: "x".repeat(MIB) });
    let [reply, copies] = [OK, 0];
    while (reply === OK && copies < 128) reply = await wire.ask(restore(`c${++copies}`, payload));
    expect(reply).toStartWith("-OOM");
    expect(await wire.ask(`EXISTS c${copies}`)).toBe(":0\r\n");
    expect(await wire.ask("DUMP c1")).toBe(bulk(payload));
    expect(await wire.ask(restore("c1", LIST))).toBe(OK);
  });
});
