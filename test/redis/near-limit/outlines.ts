/**
 * An outline maps each key of a database to a short text: a string's length and start, or a
 * collection's type and size. That is all that a watch shows of a collection.
 */
import { runCommands } from "../../support/data/redis-dataset.ts";

export type Outline = Map<string, string>;

/** A key as HTTP shows it. A deleted one has neither a value nor a type. */
export interface Item {
  readonly key: string;
  readonly value?: string;
  readonly type?: string;
  readonly size?: number;
}

/** A value's generation and number are within this many characters. */
const START = 10;
const DIFFERENCES_SHOWN = 5;

const OUTLINE = `#!lua flags=no-writes
local sizes = {hash = 'HLEN', set = 'SCARD', zset = 'ZCARD', list = 'LLEN', stream = 'XLEN'}
local lines = {}
for at, key in ipairs(redis.call('KEYS', ARGV[1])) do
  local type = redis.call('TYPE', key).ok
  local start = sizes[type] and type or redis.call('GETRANGE', key, 0, ${START - 1})
  lines[at] = key .. '=' .. redis.call(sizes[type] or 'STRLEN', key) .. ' ' .. start
end
return table.concat(lines, ',')`;

export async function outlineAt(port: number, database: number, pattern = "*"): Promise<Outline> {
  const commands = [
    ["SELECT", database],
    ["EVAL", OUTLINE, 0, pattern],
  ];
  const [, text] = await runCommands(port, commands);
  const lines = text === "" ? [] : String(text).split(",");
  return new Map(lines.map((line) => line.split("=") as [string, string]));
}

export function applyTo(outline: Outline, { key, value, type, size }: Item): void {
  if (value !== undefined) outline.set(key, `${value.length} ${value.slice(0, START)}`);
  else if (type !== undefined) outline.set(key, `${size} ${type}`);
  else outline.delete(key);
}

export function outlineOf(items: readonly Item[]): Outline {
  const outline: Outline = new Map();
  for (const item of items) applyTo(outline, item);
  return outline;
}

/** Unlike `toEqual`, it shows only a few of what may be thousands of differences. */
export function expectOutline(reader: string, actual: Outline, expected: Outline): void {
  const keys = new Set([...actual.keys(), ...expected.keys()]);
  const wrong = [...keys].filter((key) => actual.get(key) !== expected.get(key));
  if (wrong.length === 0) return;
  const lines = wrong.slice(0, DIFFERENCES_SHOWN).map((key) => {
    const [found, wanted] = [actual, expected].map((outline) => outline.get(key) ?? "absent");
    return `${key} is ${found}, but ${wanted} in Redis`;
  });
  throw new Error(`${reader} differs from Redis in ${wrong.length} keys: ${lines.join("; ")}`);
}
