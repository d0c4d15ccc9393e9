/** Whole scans, as clients of different kinds run them. */
import { expect } from "bun:test";
import { times, type Wire } from "./wire.ts";

export interface Page {
  readonly cursor: string;
  readonly items: readonly string[];
}

/** What a client sends back after it has kept a cursor in a variable of this type. */
export const KEPT_IN = {
  string: (cursor: string) => cursor,
  double: (cursor: string) => Number(cursor).toFixed(),
  int64: (cursor: string) => String(BigInt.asIntN(64, BigInt(cursor))),
  int32: (cursor: string) => String(BigInt.asIntN(32, BigInt(cursor))),
  uint32: (cursor: string) => String(BigInt.asUintN(32, BigInt(cursor))),
};

/** Throws unless the reply is a page. Its items must not contain line breaks. */
export function toPage(reply: string): Page {
  const [head, , cursor = "", , ...lines] = reply.split("\r\n");
  if (head !== "*2") throw new Error(reply);
  return { cursor, items: lines.filter((_, at) => at % 2 === 1) };
}

/** Asks for pages until the cursor is not positive, and returns their items. */
export async function scanAll(
  ask: (cursor: string, page: number) => Promise<string>,
  keep = KEPT_IN.string,
): Promise<string[]> {
  const pages: Page[] = [];
  let cursor = "0";
  do {
    const page = toPage(await ask(cursor, pages.length));
    pages.push(page);
    cursor = keep(page.cursor);
  } while (Number(cursor) > 0);
  return pages.flatMap(({ items }) => items);
}

/** Compares only the first few names that are missing, because there can be a million. */
export function expectAllIn(found: readonly string[], names: readonly string[]): void {
  const distinct = new Set(found);
  expect(names.filter((name) => !distinct.has(name)).slice(0, 5)).toEqual([]);
}

export function namesOf(count: number, prefix = "m"): string[] {
  return times(count, (at) => prefix + at);
}

const BATCH = 5_000;

/** Sends a command such as `HSET key` with these names. `wordsOf` gives the arguments of each. */
export async function addAll(
  wire: Wire,
  command: string,
  names: readonly string[],
  wordsOf = (name: string, _at: number) => [name],
): Promise<void> {
  for (let from = 0; from < names.length; from += BATCH) {
    const words = names.slice(from, from + BATCH).flatMap((name, at) => wordsOf(name, from + at));
    expect(await wire.ask([...command.split(" "), ...words])).toMatch(/^[+:]/);
  }
}

export const withValue = (name: string) => [name, "v"];
export const withScore = (name: string, at: number) => [String(at), name];
