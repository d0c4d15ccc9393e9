/**
 * A shortcut changes nothing but speed. Random commands run one at a time and then pipelined, in
 * each mode of a connection, and everything that can be observed is compared.
 */
import { beforeAll, describe, expect, test } from "bun:test";
import * as fc from "fast-check";
import { findCommand } from "#server/redis/commands/table/table.ts";
import type { Holder } from "../support/processes/credentials.ts";
import type { GroupNode } from "../support/processes/kvnode-process.ts";
import { SEED } from "../support/runner/seed.ts";
import { byTier } from "../support/runner/tier.ts";
import { waitUntil } from "../support/runner/wait-until.ts";
import { line, of, often } from "./collections/random-lines.ts";
import { dial, redisNodes } from "./nodes.ts";
import { bulk, encode, type Wire } from "./wire.ts";

const { nodes } = redisNodes();
const RUNS = byTier({ all: 2, long: 150 });

interface Mode {
  readonly as?: Holder;
  /** `TARGET` stands for the ID of another connection. */
  readonly setup?: readonly string[];
  /** Commands that matter in this mode, which are mixed in often. */
  readonly also?: string;
  /** A monitor turns some shortcuts off, so the other modes run without one. */
  readonly isMonitored?: true;
}

const tracking = (options: string) => ["HELLO 3", `CLIENT TRACKING ON ${options}`.trim()];
const MODES: Readonly<Record<string, Mode>> = {
  RESP2: {},
  RESP3: { setup: ["HELLO 3"], also: "HELLO 2|HELLO 3" },
  "another database": { setup: ["SELECT 3"], also: "SELECT 0|SELECT 3" },
  "a token with a prefix": { as: "app" },
  "a token that only reads": { as: "read" },
  READONLY: { setup: ["READONLY"], also: "READONLY|READWRITE" },
  "CLIENT REPLY": { also: "CLIENT REPLY SKIP|CLIENT REPLY SKIP|CLIENT REPLY OFF|CLIENT REPLY ON" },
  "a monitor": { isMonitored: true, also: "SELECT 0|SELECT 3" },
  "a subscription": { setup: ["HELLO 3", "SUBSCRIBE app/channel"], also: "PUBLISH app/channel m" },
  "watched keys": { also: "WATCH app/a|WATCH app/b app/h|UNWATCH" },
  tracking: { setup: tracking("") },
  "tracking with a prefix": { as: "app", setup: tracking("") },
  OPTIN: { setup: tracking("OPTIN"), also: "CLIENT CACHING YES" },
  OPTOUT: { setup: tracking("OPTOUT"), also: "CLIENT CACHING NO" },
  NOLOOP: { setup: tracking("NOLOOP") },
  BCAST: { setup: tracking("BCAST PREFIX app/") },
  "BCAST NOLOOP": { setup: tracking("BCAST NOLOOP") },
  REDIRECT: { setup: ["CLIENT TRACKING ON REDIRECT TARGET"] },
};

const KEYS = ["app/a", "app/b", "app/c", "app/d", "other/a", "app/h", "app/l"];
const FILL = ["FLUSHALL", "MSET app/a 1 app/b 2 app/c 3 other/a 4", "HSET app/h f 1"];
const SCRIPT = "EVAL return(redis.pcall(unpack(ARGV))) 0";
const END = "app/end";

/** Short runs, because only the last read of a key shows whether it is tracked. */
function linesOf({ also = "GET app/a" }: Mode): fc.Arbitrary<string[]> {
  const key = fc.oneof(often(of("app/a|app/b|app/c|app/d")), often(of(KEYS.join("|")), 1));
  const get = line(of("GET"), key);
  const onKeys = fc.oneof(
    get,
    line(of("get|STRLEN|TYPE|EXISTS|BITCOUNT|INCR|DEL|GETDEL|PERSIST"), key),
    line(of("SET|SET|APPEND|SETNX|GETSET|INCRBY"), key, of("5|x")),
    line(of("SET"), key, of("1 NX|1 XX GET|1 EX 9000|1 EX x")),
    line(of("MGET|DEL|RENAME|COPY|SUNION|MSET"), key, key),
    of("HSET app/h f 2|HGET app/h f|HDEL app/h f|HGETALL app/h|RPUSH app/l x|LPOP app/l"),
  );
  const command = fc.oneof(
    often(onKeys, 12),
    often(line(of(SCRIPT), onKeys), 2),
    often(of("PUBLISH app/channel m|PUBLISH other m|PING|DBSIZE|NOSUCH|GET"), 1),
  );
  const short = { minLength: 1, maxLength: 4 };
  const multi = fc.tuple(fc.array(command, short), of("EXEC|EXEC|EXEC|DISCARD"));
  const block = fc.oneof(
    { weight: 4, arbitrary: fc.array(command, short) },
    { weight: 3, arbitrary: fc.array(get, short) },
    { weight: 1, arbitrary: of("BLPOP app/l 0.001|ZUNION 2 app/d other/a").map((one) => [one]) },
    { weight: 2, arbitrary: multi.map((all) => ["MULTI", ...all.flat()]) },
  );
  const prefixed = fc.tuple(fc.array(of(also), { maxLength: 1 }), block);
  return fc.array(prefixed, { minLength: 4, maxLength: 8 }).map((all) => all.flat(2));
}

/** Tries each shortcut right after the mode's own command, however few random runs there are. */
function fixedLinesOf({ also = "PING" }: Mode): string[] {
  const lines =
    "#|SET app/d 5|INCR app/d|GET app/d|PING|MULTI|GET app/c|SET app/c 6|EXEC|" +
    "#|HGET app/h f|RPUSH app/l x|PUBLISH app/channel m|PING|#|GET app/a|GET app/b|GET other/a";
  return lines.replaceAll("#", also.replace(/\|.*/, "")).split("|");
}

/** A connection that keeps its pushes among its replies, in the order of arrival. */
class Observed implements Disposable {
  readonly wire: Wire;
  readonly received: { line?: string; text: string }[] = [];

  constructor(node: GroupNode) {
    this.wire = dial(node);
  }

  async replyTo(line: string): Promise<string> {
    for (;;) {
      const text = await this.wire.reply();
      const isPush = text.startsWith(">") && !text.includes("\r\nsubscribe\r\n");
      this.received.push(isPush ? { text } : { line, text });
      if (!isPush) return text;
    }
  }

  async ask(line: string): Promise<string> {
    void this.wire.send(encode(line));
    return this.replyTo(line);
  }

  /** Reads up to the first message that contains the text. */
  async until(text: string): Promise<string[]> {
    const messages = [];
    for (let one = await this.wire.reply(); !one.includes(text); one = await this.wire.reply()) {
      expect(one).not.toBe("");
      messages.push(one);
    }
    return messages;
  }

  [Symbol.dispose](): void {
    this.wire[Symbol.dispose]();
  }
}

async function open(node: GroupNode, as: Holder, ...setup: string[]): Promise<Observed> {
  const connection = new Observed(node);
  for (const one of [`AUTH ${nodes.credentials.tokens[as]}`, ...setup]) {
    expect(await connection.ask(one)).toMatch(/^[^-]/);
  }
  connection.received.length = 0;
  return connection;
}

/** Whether each line gets a reply. */
function answeredOf(lines: readonly string[]): boolean[] {
  let muted = 0;
  return lines.map((one) => {
    if (one === "CLIENT REPLY ON") muted = 0;
    if (one === "CLIENT REPLY OFF") muted = Number.POSITIVE_INFINITY;
    if (one === "CLIENT REPLY SKIP") muted = Math.max(muted, 2);
    return muted === 0 || --muted < 0;
  });
}

/** Only a reply shows that a command has run, so one at a time, nothing is really muted. */
async function send(client: Observed, lines: readonly string[], isPipelined: boolean) {
  const answered = answeredOf(lines);
  const replies: string[] = [];
  if (isPipelined) void client.wire.send(lines.map(encode).join(""));
  for (const [at, one] of lines.entries()) {
    if (isPipelined && !answered[at]) continue;
    const unmuted = one.replace(/(?<=REPLY )\w+/, "ON");
    const reply = await (isPipelined ? client.replyTo(one) : client.ask(unmuted));
    if (answered[at]) replies.push(`${one} → ${reply.replace(/(?<=\nid\r\n:)\d+/, "")}`);
  }
  return replies;
}

const keysIn = (text: string) => KEYS.filter((key) => text.split(/\s/).includes(key));

/** What a client would have in its cache. It is `stale` if its own write has changed it since. */
function cacheOf(received: Observed["received"], options: string) {
  const cache = new Map<string, "fresh" | "stale">();
  const prefix = /PREFIX (\S+)/.exec(options)?.[1] ?? "";
  let [isAsked, queue] = [false, undefined as string[] | undefined];
  function ran(one: string) {
    const args = one.replace(`${SCRIPT} `, "").split(" ");
    const command = findCommand(args);
    const isRead = typeof command !== "string" && command.needs === "read";
    const isCached = options.includes("OPTIN") ? isAsked : !isAsked;
    for (const key of keysIn(one).filter((it) => it.startsWith(prefix))) {
      if (isRead && isCached) cache.set(key, cache.get(key) ?? "fresh");
      else if (!isRead && options.includes("NOLOOP")) cache.delete(key);
      else if (/^SET \S+ \S+$/.test(one) && cache.has(key)) cache.set(key, "stale");
    }
  }
  for (const { line: one, text } of received) {
    if (one === undefined) {
      for (const key of text.endsWith("_\r\n") ? KEYS : keysIn(text)) cache.delete(key);
      continue;
    }
    if (text === "+QUEUED\r\n") queue?.push(one);
    else if (!/^-/m.test(text))
      for (const each of one === "EXEC" ? (queue ?? []) : [one]) ran(each);
    if (/^(MULTI|EXEC|DISCARD)/.test(one)) queue = one === "MULTI" ? [] : undefined;
    isAsked = one.startsWith("CLIENT CACHING") || (isAsked && queue !== undefined);
  }
  return cache;
}

/** The client must learn of its own writes, and then of another client's write to every key. */
async function expectInvalidations(client: Observed, target: Observed, mode: Mode, admin: Wire) {
  const options = mode.setup?.find((one) => one.includes("TRACKING")) ?? "";
  if (options === "") return;
  const untilNone = (state: RegExp) => {
    const isDone = async () => {
      await Promise.all([client.ask("PING"), target.ask("PING")]);
      const cache = [...cacheOf([...client.received, ...target.received], options)];
      expect(cache.filter(([, is]) => state.test(is))).toEqual([]);
      return true;
    };
    return waitUntil(isDone, { what: "the invalidations", intervalMs: 1, timeoutMs: 10_000 });
  };
  await untilNone(/stale/);
  await admin.ask(["MSET", ...KEYS.flatMap((key) => [key, "changed"])]);
  await untilNone(/./);
}

const METRICS = /^kvnode_(writes_total|write_duration_seconds_count|redis_commands_total)\b.*/gm;
const LOOKUPS = /^kvnode_keyspace_(hits|misses)_total.*/gm;

/** A lookup may count at the node that runs the command, so those are summed over the group. */
async function metricsOf(node: GroupNode, group: readonly GroupNode[]) {
  const sums = new Map<string, number>();
  for (const each of group) {
    const { text } = await nodes.ask(each, "GET /metrics", { as: "admin" });
    const own = each === node ? (text.match(METRICS) ?? []) : [];
    for (const [name = "", value] of [...own, ...text.match(LOOKUPS)!].map((it) => it.split(" "))) {
      sums.set(name, (sums.get(name) ?? 0) + Number(value));
    }
  }
  return sums;
}

interface Place {
  readonly node: GroupNode;
  readonly group: readonly GroupNode[];
}

async function play({ node, group }: Place, mode: Mode, lines: string[], isPipelined: boolean) {
  using admin = await open(node, "admin", ...FILL, "SELECT 3", ...FILL.slice(1), "SELECT 0");
  using listener = await open(node, "admin", "PSUBSCRIBE *");
  using target = await open(node, "admin", "HELLO 3");
  // The notifications of the earlier writes end here, and the local replica has those writes.
  await admin.wire.oneByOne([`SET ${END} 1`, `GET ${END}`]);
  await listener.until(`${END}\r\n${bulk("set")}`);
  const id = (await target.ask("CLIENT ID")).slice(1, -2);
  const setup = (mode.setup ?? []).map((one) => one.replace("TARGET", id));
  const as = mode.setup?.join().includes("TARGET") ? "admin" : (mode.as ?? "write");
  using client = await open(node, as, ...setup);
  using monitor = mode.isMonitored ? await open(node, "admin", "MONITOR") : undefined;
  await admin.wire.oneByOne(["CONFIG RESETSTAT", "SLOWLOG RESET"]);
  const before = await metricsOf(node, group);

  const replies = await send(client, [...lines, "CLIENT REPLY ON"], isPipelined);

  const metrics = [...(await metricsOf(node, group))].map(
    ([name, value]) => `${name} ${value - (before.get(name) ?? 0)}`,
  );
  const { requests } = (await nodes.ask(node, "GET /slowlog", { as: "admin" })).body;
  const logged: string[] = requests.map((it: { operation: string }) => it.operation).reverse();
  const stats = (await admin.ask("INFO commandstats")).replace(/usec\w*=[\d.]+,/g, "");
  const commandstats = stats.match(/^cmdstat_.*/gm)?.sort();
  await admin.wire.oneByOne([`SET ${END} 2`, `PUBLISH ${END} 2`]);
  const heard = [...(await listener.until(END)), ...(await listener.until(END))];
  const monitored = (await monitor?.until(END))?.map((it) => it.replace(/^\S+|:\d+\]/g, ""));
  await expectInvalidations(client, target, mode, admin.wire);
  const notifications = heard.filter((it) => it.includes("__keyspace"));
  const messages = heard.filter((it) => !it.includes("__keyspace"));
  return { logged, seen: { replies, metrics, commandstats, notifications, messages, monitored } };
}

async function compare(place: Place, mode: Mode, seed: number) {
  const runs = [];
  const random = await fc.sample(linesOf(mode), { seed, numRuns: RUNS });
  for (const lines of [fixedLinesOf(mode), ...random]) {
    try {
      const single = await play(place, mode, lines, false);
      const pipelined = await play(place, mode, lines, true);
      expect(pipelined.seen).toEqual(single.seen);
      runs.push({ single: single.logged, pipelined: pipelined.logged });
    } catch (error) {
      throw new Error(`${error}\nThe commands were: ${lines.join("|")}`, { cause: error });
    }
  }
  return runs;
}

const PLACES = ["leader", "follower"] as const;
const seedOf = (place: string) => 2 * SEED + Number(place === "leader");

/** Runs a leader and a follower for the enclosing block. */
function pairWith(env: Readonly<Record<string, string>>) {
  let pair: Record<(typeof PLACES)[number], GroupNode>;
  nodes.endWith("this block");
  beforeAll(async () => {
    pair = await nodes.pair({ ...nodes.credentials.access, NOTIFY_KEYSPACE_EVENTS: "KAn", ...env });
  });
  return (place: keyof typeof pair): Place => ({ node: pair[place], group: Object.values(pair) });
}

describe("a pipeline changes nothing but speed", () => {
  const at = pairWith({});
  const names = Object.keys(MODES);

  describe.each([...PLACES])("at a %s", (place) => {
    test.each(names)("with %s", async (name) => {
      await compare(at(place), MODES[name] as Mode, 100 * seedOf(place) + names.indexOf(name));
    });
  });
});

describe("a slow log of all requests lists each command, or the round that it shared", () => {
  const at = pairWith({ SLOWLOG_THRESHOLD: "0" });

  test.each([...PLACES])("at a %s", async (place) => {
    for (const { single, pipelined } of await compare(at(place), {}, seedOf(place))) {
      const entries = pipelined.map((it) => (it === "PIPELINE" ? "([^,]+,){1,}" : `${it},`));
      expect(`${single.join()},`).toMatch(new RegExp(`^${entries.join("")}$`));
    }
  });
});
