/** One of each kind of entry, written and read through a given node. */
import { expect } from "bun:test";
import { partitionIn } from "#core/contracts/protocol/placement.ts";
import type { Version } from "../../bench/guard/releases.ts";
import { libraryOf, load } from "../redis/function-corpus.ts";
import { expectAllIn, scanAll } from "../redis/scanning.ts";
import { bulk, OK, times, Wire } from "../redis/wire.ts";
import { payloadIn } from "../support/data/dump-payloads.ts";
import { call } from "../support/http/call.ts";
import { untilStatus } from "../support/http/until-answer.ts";
import { waitUntil } from "../support/runner/wait-until.ts";
import { PARTITIONS } from "./deployments.ts";

/** Where to send requests. A node of 0.1 has no Redis port. */
export interface Endpoint {
  readonly url: string;
  readonly redisPort: number | undefined;
}

/** The name of a sample is its hash tag, and a prefix of its keys. */
export interface Sample {
  store(at: Endpoint, name: string): Promise<void>;
  /** `writer` accepts HTTP writes, and `at` may be any node. */
  check(at: Endpoint, name: string, writer: Endpoint): Promise<void>;
}

const VALUE = { text: 'é\u0001\n"𝄞', list: [1, null] };
/** Not UTF-8. */
const BYTES = Buffer.from([0, 255, 128]);
/** UTF-8 that JSON has to escape, one character per byte. */
const TEXT = Buffer.from('"é\\\n\u0001').toString("latin1");

const keyOf = (name: string, kind: string) => `{${name}}${kind}`;
const urlOf = ({ url }: Endpoint, name: string, kind: string) => `${url}/kv/${keyOf(name, kind)}`;

/** Waits for this status, because a node that has just started may have no leader yet. */
async function read(at: Endpoint, name: string, kind: string, status = 200) {
  return (await untilStatus(status, "GET", urlOf(at, name, kind))).body;
}

const PLAIN: Sample = {
  async store(at, name) {
    const answers = [
      await call("PUT", urlOf(at, name, "deleted"), { value: 1 }),
      await call("DELETE", urlOf(at, name, "deleted")),
      await call("PUT", urlOf(at, name, "plain"), { value: VALUE }),
    ];
    for (const answer of answers) expect(answer).toMatchObject({ status: 200 });
    if (at.redisPort === undefined) return;
    using wire = new Wire(at.redisPort);
    expect(await wire.ask(["SET", keyOf(name, "set"), TEXT])).toBe(OK);
    expect((await read(at, name, "set")).value).toBe(Buffer.from(TEXT, "latin1").toString());
  },
  async check(at, name) {
    expect((await read(at, name, "plain")).value).toEqual(VALUE);
    await read(at, name, "deleted", 404);
  },
};

/** The second key of a batch. A cluster of 0.1 has no hash tags to group the two. */
function rightOf(name: string): string {
  const partitionOf = (kind: string) => partitionIn({ partitions: PARTITIONS }, keyOf(name, kind));
  let kind = "right";
  while (partitionOf(kind) !== partitionOf("left")) kind += "-";
  return kind;
}

const add = (at: Endpoint, name: string) =>
  call("PATCH", urlOf(at, name, "counter"), { add: 1 }, { "idempotency-key": name });

const STRINGS: Sample = {
  async store(at, name) {
    await PLAIN.store(at, name);
    const key = (kind: string) => keyOf(name, kind);
    using wire = new Wire(at.redisPort ?? 0);
    const replies = await wire.oneByOne([
      ["SET", key("binary"), BYTES.toString("latin1"), "EX", "3600"],
      `INCRBY ${key("visits")} 41`,
      `INCR ${key("visits")}`,
      // A new TTL keeps the value's version.
      `EXPIRE ${key("set")} 3600`,
      `GET ${key("set")}`,
    ]);
    expect(replies).toEqual([OK, ":41\r\n", ":42\r\n", ":1\r\n", bulk(TEXT)]);
    const batch = {
      do: [
        { put: key("left"), value: 1 },
        { put: key(rightOf(name)), value: 2 },
      ],
    };
    const answers = [
      await call("PUT", urlOf(at, name, "brief"), { value: name, ttl: "200ms" }),
      await call("PUT", `${urlOf(at, name, "raw")}?raw`, BYTES),
      await call("PUT", `${urlOf(at, name, "raw-text")}?raw`, Buffer.from("text")),
      await call("POST", `${at.url}/batch`, batch),
      await add(at, name),
      await call("PUT", urlOf(at, name, "session"), { value: name, ttl: "1h" }),
    ];
    for (const answer of answers) expect(answer).toMatchObject({ status: 200 });
  },
  async check(at, name, writer) {
    const get = (kind: string) => read(at, name, kind);
    const ttl = expect.any(String);
    expect(await get("session")).toMatchObject({ value: name, ttl });
    await PLAIN.check(at, name, writer);
    expect(await get("raw")).toMatchObject({ base64: BYTES.toString("base64") });
    expect(await get("raw-text")).toMatchObject({ base64: btoa("text") });
    expect(await get("binary")).toMatchObject({ base64: BYTES.toString("base64"), ttl });
    expect(await get("set")).toMatchObject({ value: Buffer.from(TEXT, "latin1").toString(), ttl });
    expect(await get(rightOf(name))).toMatchObject({
      value: 2,
      version: (await get("left")).version,
    });
    // The idempotency record answers the retry, so nothing is added.
    expect(await add(writer, name)).toMatchObject({ status: 200, body: { value: 1 } });
    using wire = new Wire(at.redisPort ?? 0);
    const gets = ["binary", "set", "visits", "counter"].map((kind) => `GET ${keyOf(name, kind)}`);
    const values = [BYTES.toString("latin1"), TEXT, "42", "1"];
    expect(await wire.oneByOne(gets)).toEqual(values.map(bulk));
    await read(at, name, "brief", 404);
  },
};

const MEMBERS = times(300, (index) => `m${index}`);
const SCRIPT = "return(redis.call('hget',KEYS[1],'a'))";
/** They have one key each, because a cluster from 0.1 ignores hash tags. */
const EXTENDS = {
  queue: `for at = 1, 130 do redis.call('rpush', KEYS[1], at) end
    local found = redis.call('lrange', KEYS[1], -430, 299)
    redis.call('rpop', KEYS[1], 130)
    return found`.replaceAll(" ", "\t"),
  log: `local ids = {}
    for at = 1, 130 do ids[at] = redis.call('xadd', KEYS[1], '*', 'name', at) end
    local found = redis.call('xrevrange', KEYS[1], '+', '-')[280][2]
    redis.call('xdel', KEYS[1], unpack(ids))
    return found`.replaceAll(" ", "\t"),
};
const list = (...words: string[]) => `*${words.length}\r\n${words.map(bulk).join("")}`;

const COLLECTIONS: Sample = {
  async store(at, name) {
    await STRINGS.store(at, name);
    const key = (kind: string) => keyOf(name, kind);
    using wire = new Wire(at.redisPort ?? 0);
    // Sent one by one, the 300 entries of the stream would take most of an upgrade's time.
    const replies = await wire.pipelined([
      ["HSET", key("hash"), "a", TEXT, "b", BYTES.toString("latin1"), "gone", "1"],
      `HDEL ${key("hash")} gone`,
      `EXPIRE ${key("hash")} 3600`,
      ["SADD", key("members"), ...MEMBERS],
      `RPUSH ${key("list")} gone b c`,
      `LPOP ${key("list")}`,
      `ZADD ${key("scores")} 2.5 b -1 a`,
      `XADD ${key("stream")} 5-1 field value`,
      ["RPUSH", key("queue"), ...MEMBERS],
      ...MEMBERS.map((member, index) => `XADD ${key("log")} 1-${index} name ${member}`),
      // This sorted set is dropped, and its name is reused for another type.
      `ZADD ${key("reused")} 1 gone`,
      `DEL ${key("reused")}`,
      `RPUSH ${key("reused")} kept`,
      "SELECT 2",
      `SET ${key("list")} elsewhere`,
      `HSET ${key("hash")} c 3`,
    ]);
    expect(replies.filter((reply) => !/^[+:$]/.test(reply))).toEqual([]);
  },
  async check(at, name, writer) {
    await STRINGS.check(at, name, writer);
    const key = (kind: string) => keyOf(name, kind);
    await untilReplies(at, {
      [`EVAL ${SCRIPT} 1 ${key("hash")}`]: bulk(TEXT),
      [`HVALS ${key("hash")}`]: list(TEXT, BYTES.toString("latin1")),
      [`TTL ${key("hash")}`]: expect.stringMatching(/^:3\d{3}\r/),
      [`SCARD ${key("members")}`]: ":300\r\n",
      [`SMISMEMBER ${key("members")} m0 m299`]: "*2\r\n:1\r\n:1\r\n",
      [`LRANGE ${key("list")} 0 -1`]: list("b", "c"),
      [`ZRANGE ${key("scores")} 0 -1 WITHSCORES`]: list("a", "-1", "b", "2.5"),
      [`XRANGE ${key("stream")} - +`]: `*1\r\n*2\r\n${bulk("5-1")}${list("field", "value")}`,
      [`LRANGE ${key("reused")} 0 -1`]: list("kept"),
      // At feature level 3, these put chunks behind the single members, and remove them again.
      [`EVAL ${EXTENDS.queue} 1 ${key("queue")}`]: list(...MEMBERS),
      [`EVAL ${EXTENDS.log} 1 ${key("log")}`]: list("name", "m150"),
      "SELECT 2": OK,
      [`GET ${key("list")}`]: bulk("elsewhere"),
      [`HGETALL ${key("hash")}`]: list("c", "3"),
    });
  },
};

/** Waits for these replies, because a follower's own replica can be behind. */
async function untilReplies(at: Endpoint, expected: Record<string, string>): Promise<void> {
  const isComplete = async () => {
    using wire = new Wire(at.redisPort ?? 0);
    expect(await wire.oneByOne(Object.keys(expected))).toEqual(Object.values(expected));
    return true;
  };
  await waitUntil(isComplete, { what: `${Object.keys(expected)[0]} at ${at.url}` });
}

const CONSUMER_GROUPS: Sample = {
  async store(at, name) {
    await COLLECTIONS.store(at, name);
    const key = (kind: string) => keyOf(name, kind);
    using wire = new Wire(at.redisPort ?? 0);
    const replies = await wire.oneByOne([
      ...times(3, (index) => `XADD ${key("jobs")} ${index + 1}-0 job ${index}`),
      `XGROUP CREATE ${key("jobs")} workers 0`,
      `XREADGROUP GROUP workers one COUNT 2 STREAMS ${key("jobs")} >`,
      `XACK ${key("jobs")} workers 1-0`,
      `XDEL ${key("jobs")} 1-0`,
      // At feature level 3, each of these would store the string in chunks.
      `SETBIT ${key("bitmap")} 800000 1`,
      `APPEND ${key("bitmap")} end`,
      `EXPIRE ${key("bitmap")} 7200`,
      `PFADD ${key("visitors")} a b c`,
      `SET ${key("\xff")} binary`,
      "CONFIG SET notify-keyspace-events Ee",
    ]);
    expect(replies.filter((reply) => reply.startsWith("-"))).toEqual([]);
  },
  async check(at, name, writer) {
    await COLLECTIONS.check(at, name, writer);
    const key = (kind: string) => keyOf(name, kind);
    const pending = `*4\r\n:1\r\n${bulk("2-0").repeat(2)}*1\r\n${list("one", "1")}`;
    await untilReplies(at, {
      [`XPENDING ${key("jobs")} workers`]: pending,
      [`XINFO STREAM ${key("jobs")}`]: expect.stringMatching(/deleted.*\n1-0\r.*added\r\n:3/s),
      [`EXPIRE ${key("bitmap")} 3600`]: ":1\r\n",
      [`BITPOS ${key("bitmap")} 1`]: ":800000\r\n",
      [`GETRANGE ${key("bitmap")} 99999 -1`]: bulk("\x00\x80end"),
      [`PFCOUNT ${key("visitors")}`]: ":3\r\n",
      [`GET ${key("\xff")}`]: bulk("binary"),
      "CONFIG GET notify-keyspace-events": list("notify-keyspace-events", "eE"),
      "WAIT 1 1": expect.stringMatching(/^:/),
    });
  },
};

const LARGE = "0123456789".repeat(4_000);

/** At feature level 3, these have several chunks, which later commands have changed or removed. */
const CHUNKS: Sample = {
  async store(at, name) {
    await CONSUMER_GROUPS.store(at, name);
    const key = (kind: string) => keyOf(name, kind);
    using wire = new Wire(at.redisPort ?? 0);
    const replies = await wire.pipelined([
      ["RPUSH", key("backlog"), ...MEMBERS],
      `LPOP ${key("backlog")} 70`,
      `RPOP ${key("backlog")} 70`,
      `LREM ${key("backlog")} 1 m150`,
      `LINSERT ${key("backlog")} BEFORE m140 inserted`,
      ...times(300, (index) => `XADD ${key("events")} ${index + 1} n ${index + 1}`),
      `XTRIM ${key("events")} MINID 100`,
      `XDEL ${key("events")} 200`,
      ["SET", key("page"), LARGE],
      `EXPIRE ${key("page")} 3600`,
      `SETRANGE ${key("page")} 20000 changed`,
    ]);
    expect(replies.filter((reply) => reply.startsWith("-"))).toEqual([]);
  },
  async check(at, name, writer) {
    await CONSUMER_GROUPS.check(at, name, writer);
    const key = (kind: string) => keyOf(name, kind);
    const backlog = MEMBERS.slice(70, 230).toSpliced(80, 1).toSpliced(70, 0, "inserted");
    const ids = times(201, (index) => index + 100).filter((id) => id !== 200);
    const events = ids.map((id) => `*2\r\n${bulk(`${id}-0`)}${list("n", `${id}`)}`);
    await untilReplies(at, {
      [`LRANGE ${key("backlog")} 0 -1`]: list(...backlog),
      [`XRANGE ${key("events")} - +`]: `*200\r\n${events.join("")}`,
      [`GET ${key("page")}`]: bulk(`${LARGE.slice(0, 20_000)}changed${LARGE.slice(20_007)}`),
      [`TTL ${key("page")}`]: expect.stringMatching(/^:3\d{3}\r/),
    });
  },
};

const FIELD_TTLS: Sample = {
  async store(at, name) {
    await CHUNKS.store(at, name);
    const key = (kind: string) => keyOf(name, kind);
    using wire = new Wire(at.redisPort ?? 0);
    const replies = await wire.pipelined([
      `HSET ${key("fields")} timed 1 lasting 2`,
      `HEXPIRE ${key("fields")} 3600 FIELDS 1 timed`,
      // This stores a large string as one chunk.
      ["SET", key("draft"), LARGE],
      `EXPIRE ${key("draft")} 3600`,
      `SET ${key("lock")} one`,
      `SET ${key("lock")} two IFEQ one`,
    ]);
    expect(replies.filter((reply) => reply.startsWith("-"))).toEqual([]);
  },
  async check(at, name, writer) {
    await CHUNKS.check(at, name, writer);
    const key = (kind: string) => keyOf(name, kind);
    await untilReplies(at, {
      [`HTTL ${key("fields")} FIELDS 2 timed lasting`]:
        expect.stringMatching(/^\*2\r\n:3\d{3}\r\n:-1\r/),
      [`GET ${key("draft")}`]: bulk(LARGE),
      [`GET ${key("lock")}`]: bulk("two"),
    });
  },
};

const functionOf = (name: string) => `get_${name.replaceAll("-", "_")}`;

const FUNCTIONS: Sample = {
  async store(at, name) {
    await FIELD_TTLS.store(at, name);
    const key = (kind: string) => keyOf(name, kind);
    const bodies = { [functionOf(name)]: "return redis.call('get', keys[1])" };
    using wire = new Wire(at.redisPort ?? 0);
    const replies = await wire.oneByOne([
      load(libraryOf(functionOf(name), bodies)),
      `GEOADD ${key("places")} 13.4 52.5 berlin 2.35 48.85 paris`,
      `SET ${key("dated")} 1 PXAT ${Date.now() + 3_600_000}`,
    ]);
    expect(replies.filter((reply) => reply.startsWith("-"))).toEqual([]);
  },
  async check(at, name, writer) {
    await FIELD_TTLS.check(at, name, writer);
    const key = (kind: string) => keyOf(name, kind);
    await untilReplies(at, {
      [`FCALL ${functionOf(name)} 1 ${key("lock")}`]: bulk("two"),
      [`GEOSEARCH ${key("places")} FROMLONLAT 13 52 BYRADIUS 100 km`]: list("berlin"),
      [`SORT ${key("list")} ALPHA DESC`]: list("c", "b"),
      [`TTL ${key("dated")}`]: expect.stringMatching(/^:3\d{3}\r/),
    });
  },
};

const UNIX_TIMES: Sample = {
  async store(at, name) {
    await FUNCTIONS.store(at, name);
    const members = [{ field: "dated", value: "1", expiresAtMs: Date.now() + 3_600_000 }];
    const batch = { do: [{ load: keyOf(name, "imported"), type: "hash", members }] };
    expect(await call("POST", `${at.url}/batch`, batch)).toMatchObject({ status: 200 });
  },
  async check(at, name, writer) {
    await FUNCTIONS.check(at, name, writer);
    await untilReplies(at, {
      [`HTTL ${keyOf(name, "imported")} FIELDS 1 dated`]:
        expect.stringMatching(/^\*1\r\n:3\d{3}\r/),
    });
  },
};

/**
 * These need feature level 7. A flush entry lasts only until its sweep ends, so it is among the
 * states of states.ts instead.
 */
const DUMPS_AND_FLUSHES: Sample = {
  async store(at, name) {
    await UNIX_TIMES.store(at, name);
    const key = (kind: string) => keyOf(name, kind);
    using wire = new Wire(at.redisPort ?? 0);
    expect(await wire.ask(`HSET ${key("ordered")} z 1 a 2 m 3`)).toBe(":3\r\n");
    const payload = payloadIn(await wire.ask(`DUMP ${key("ordered")}`));
    const replies = await wire.oneByOne([
      ["RESTORE", key("restored"), "3600000", payload],
      "SELECT 3",
      `RPUSH ${key("flushed")} gone`,
      "FLUSHDB",
    ]);
    expect(replies).toEqual([OK, OK, ":1\r\n", OK]);
  },
  async check(at, name, writer) {
    await UNIX_TIMES.check(at, name, writer);
    const key = (kind: string) => keyOf(name, kind);
    await untilReplies(at, {
      [`HKEYS ${key("ordered")}`]: list("z", "a", "m"),
      [`HGETALL ${key("restored")}`]: list("z", "1", "a", "2", "m", "3"),
      [`TTL ${key("restored")}`]: expect.stringMatching(/^:3\d{3}\r/),
      "SELECT 3": OK,
      [`EXISTS ${key("flushed")}`]: ":0\r\n",
    });
  },
};

/** Release 1.0.0-rc.1 packs up to 512 members, which then keep their order. */
const LARGE_PACKED: Sample = {
  async store(at, name) {
    await DUMPS_AND_FLUSHES.store(at, name);
    const pairs = MEMBERS.flatMap((field) => [field, ""]);
    using wire = new Wire(at.redisPort ?? 0);
    expect(await wire.ask(["HSET", keyOf(name, "packed"), ...pairs])).toBe(":300\r\n");
  },
  async check(at, name, writer) {
    await DUMPS_AND_FLUSHES.check(at, name, writer);
    await untilReplies(at, { [`HKEYS ${keyOf(name, "packed")}`]: list(...MEMBERS) });
  },
};

const WIDE_FIELDS = times(48, (index) => `field${47 - index}`);
const WIDE_VALUE = "v".repeat(64);
const RANKED = MEMBERS.slice(0, 128);

/** Release 1.0.0-rc.2 packs up to 6 KiB, and sorted sets of up to 128 members. */
const WIDE_PACKED: Sample = {
  async store(at, name) {
    await LARGE_PACKED.store(at, name);
    using wire = new Wire(at.redisPort ?? 0);
    const replies = await wire.oneByOne([
      ["HSET", keyOf(name, "wide"), ...WIDE_FIELDS.flatMap((field) => [field, WIDE_VALUE])],
      ["ZADD", keyOf(name, "ranked"), ...RANKED.flatMap((member, rank) => [`${rank}`, member])],
    ]);
    expect(replies).toEqual([":48\r\n", ":128\r\n"]);
  },
  async check(at, name, writer) {
    await LARGE_PACKED.check(at, name, writer);
    const pairs = WIDE_FIELDS.flatMap((field) => [field, WIDE_VALUE]);
    await untilReplies(at, {
      [`HGETALL ${keyOf(name, "wide")}`]: list(...pairs),
      [`ZRANGE ${keyOf(name, "ranked")} 0 -1`]: list(...RANKED),
    });
  },
};

const TIMED_FIELDS = times(100, (index) => `f${99 - index}`);
const SCANNED = times(600, (index) => `member${index}`);

/**
 * Release 1.0.0-rc.3 keeps a hash of over 64 fields packed if one has a TTL, and gives collections
 * another kind of ID.
 */
const TIMED_PACKED: Sample = {
  async store(at, name) {
    await WIDE_PACKED.store(at, name);
    using wire = new Wire(at.redisPort ?? 0);
    const replies = await wire.oneByOne([
      ["HSET", keyOf(name, "timed-100"), ...TIMED_FIELDS.flatMap((field) => [field, field])],
      `HEXPIRE ${keyOf(name, "timed-100")} 36000 FIELDS 1 f99`,
      ["SADD", keyOf(name, "scanned"), ...SCANNED],
    ]);
    expect(replies).toEqual([":100\r\n", "*1\r\n:1\r\n", ":600\r\n"]);
  },
  async check(at, name, writer) {
    await WIDE_PACKED.check(at, name, writer);
    const [hash, set] = [keyOf(name, "timed-100"), keyOf(name, "scanned")];
    await untilReplies(at, {
      [`HVALS ${hash}`]: list(...TIMED_FIELDS),
      [`SMISMEMBER ${set} member0 member599`]: "*2\r\n:1\r\n:1\r\n",
    });
    using wire = new Wire(at.redisPort ?? 0);
    expect(await wire.ask(`HTTL ${hash} FIELDS 2 f0 f99`)).toMatch(
      /^\*2\r\n:-1\r\n:3[56]\d{3}\r\n$/,
    );
    expectAllIn(await scanAll((cursor) => wire.ask(`SSCAN ${set} ${cursor} COUNT 200`)), SCANNED);
  },
};

/** What each release can store. */
export const SAMPLES: Readonly<Record<Version, Sample>> = {
  "0.1": PLAIN,
  "0.2": STRINGS,
  "0.3": COLLECTIONS,
  "0.4": CONSUMER_GROUPS,
  "0.5": CHUNKS,
  "0.6": FIELD_TTLS,
  "0.7": FUNCTIONS,
  "0.8": UNIX_TIMES,
  "0.9": DUMPS_AND_FLUSHES,
  "1.0.0-rc.1": LARGE_PACKED,
  "1.0.0-rc.2": WIDE_PACKED,
  "1.0.0-rc.3": TIMED_PACKED,
};

/** Checks a sample that was restored from a backup, at a node that accepts writes. */
export async function checkRestored(version: Version, at: Endpoint, name: string): Promise<void> {
  // A backup has neither settings nor idempotency keys, so the check's retry counts again.
  using wire = new Wire(at.redisPort ?? 0);
  await wire.ask("CONFIG SET notify-keyspace-events Ee");
  expect((await call("DELETE", urlOf(at, name, "counter"))).body.existed).toBe(true);
  await SAMPLES[version].check(at, name, at);
}

/** Release 0.3 stored streams without the counters that a consumer group needs. */
export async function expectConsumable({ redisPort }: Endpoint, name: string): Promise<void> {
  const stream = keyOf(name, "stream");
  using wire = new Wire(redisPort ?? 0);
  await wire.oneByOne([
    `XGROUP CREATE ${stream} g 0`,
    `XREADGROUP GROUP g a COUNT 1 STREAMS ${stream} >`,
  ]);
  expect(await wire.ask(`XINFO GROUPS ${stream}`)).toMatch(/pending\r\n:1.*5-1.*lag\r\n:0/s);
}
