/** Typical contents of a Redis server, for the tests of sizes on disk. */
import { createHash } from "node:crypto";

type Command = (string | number)[];

/** The same hexadecimal digits for each number. */
const digits = (at: number) => createHash("sha256").update(`${at}`).digest("hex");
const numberBelow = (limit: number, at: number) =>
  Number.parseInt(digits(at).slice(0, 8), 16) % limit;
const times = <T>(count: number, make: (at: number) => T) =>
  Array.from({ length: count }, (_, at) => make(at));

/** About 130 bytes of JSON. */
function item(at: number): string {
  return JSON.stringify({
    id: numberBelow(1e6, at),
    name: `product ${at % 9_973}`,
    price: ((at * 7_919) % 9_999) / 100,
    currency: "EUR",
    category: ["books", "garden", "kitchen"][at % 3],
    updated_at: `2026-11-${10 + (at % 18)}T10:00:00Z`,
  });
}

const document = (items: number, at: number) => `[${times(items, (it) => item(at * items + it))}]`;
const token = (at: number) => times(6, (it) => digits(6 * at + it)).join("");

/** The command that adds one more piece of each shape. */
export const SHAPES = {
  counters: (at) => ["SET", `count:${at}`, numberBelow(100_000, at)],
  sessions: (at) => ["SET", `session:${digits(at)}`, item(at), "PXAT", 4e12],
  tokens: (at) => ["SET", `token:${at}`, Buffer.from(token(at), "hex").toString("base64")],
  "half pages": (at) => ["SET", `half:${at}`, document(17, at)],
  documents: (at) => ["SET", `page:${at}`, document(230, at)],
  bitmaps: (at) => [
    "SET",
    `seen:${at}`,
    times(50, (it) => digits(at + it).padEnd(999, "\0")).join(""),
  ],
  "small hashes": (at) => [
    "HSET",
    `user:${at}`,
    ...times(20, (it) => [
      `preference_${it}`,
      ["enabled", "disabled", it][(at * it) % 3] ?? "",
    ]).flat(),
  ],
  "a large hash": (at) => [
    "HSET",
    "items",
    ...times(20, (it) => [20 * at + it, item(it + at)]).flat(),
  ],
  "a queue": (at) => ["RPUSH", "jobs", ...times(20, (it) => item(20 * at + it))],
  "lists of numbers": (at) => ["RPUSH", `ids:${at}`, ...times(100, (it) => 1e6 + at * it)],
  "a large set": (at) => ["SADD", "visitors", ...times(20, (it) => `visitor:${20 * at + it}`)],
  "small rankings": (at) => [
    "ZADD",
    `rank:${at}`,
    ...times(40, (it) => [(at * it) % 1_000, `leaderboard:player:${at + it}`]).flat(),
  ],
  "a stream": (at) => ["XADD", "events", `${1.8e12 + 7 * at}-0`, "count", at, "item", item(at)],
} satisfies Record<string, (at: number) => Command>;

export type Shape = keyof typeof SHAPES;

/** Commands whose arguments have about this many bytes. */
export function commandsFor(shape: Shape, bytes: number): Command[] {
  const commands: Command[] = [];
  for (let left = bytes; left > 0;) {
    const command = SHAPES[shape](commands.length);
    commands.push(command);
    left -= command.join("").length;
  }
  return commands;
}
