/**
 * RANDOMKEY. It lists keys as SCAN does, so it sees the same ones.
 *
 * The keys form a tree, with a branch for each next character. The descent lists the branches below
 * a prefix by seeking past each, and follows one at random, until the remaining keys fit in a page.
 * A branch weighs as much as its keys, up to a page, so a lone key beside a million is rarely
 * picked. The number of seeks depends on the alphabet and the depth, not on the size of a branch.
 */
import { pushAll } from "../../base/arrays.ts";
import { FIRST_ESCAPE, PAST_ALL_KEYS } from "../../base/binary-keys.ts";
import { type Random, randomBelow, systemRandom } from "../../base/random.ts";
import { systemClock } from "../../scheduling/system-clock.ts";
import type { Args } from "../resp/parser.ts";
import { keyBulk, nil, type Reply } from "../resp/reply.ts";
import type { Client, Commands } from "../session/client.ts";
import type { Rewind } from "../session/rewind.ts";
import { atNode } from "./shapes.ts";

/** How many extra keys a page may have, to make up for those that are left out. */
const SKIPPED_MAX = 250;

export const RANDOM_KEY: Commands = {
  randomkey: atNode(1, randomKey, { inMulti: "lists" }),
};

async function randomKey(_: Args, client: Client, rewind?: Rewind): Promise<Reply> {
  const { database, protocol } = client;
  const slice = systemClock.scheduler.slice();
  // However many are pipelined or run on other connections, only one starts in each turn.
  await slice.next();
  const { made, gone = [] } = rewind?.changesIn(database) ?? {};
  const seek: Seek = async (prefix, from, limit) => {
    const keys: string[] = [];
    let after = from;
    do {
      if (slice.over) await slice.next();
      // Inside MULTI, a page may consist of keys that only later commands create.
      const asked = limit + Math.min(made?.size ?? 0, SKIPPED_MAX);
      const options = { prefix, after, limit: asked, values: false };
      const page = await client.keyspace.list(database, options);
      for (const { key } of page.items) if (!made?.has(key)) keys.push(key);
      after = page.next;
    } while (after !== null && keys.length < limit);
    return keys.slice(0, limit);
  };
  const listed = await pickKey(seek, systemRandom);
  // Keys that later commands of a MULTI delete are no longer listed, but are candidates too.
  const keys = [...gone];
  if (listed !== undefined) keys.push(listed);
  const key = keys[randomBelow(systemRandom, keys.length)];
  return key === undefined ? nil(protocol) : keyBulk(key);
}

/** Lists up to `limit` keys in order. A shorter result means that there are no more. */
export type Seek = (prefix: string, after: string | null, limit: number) => Promise<string[]>;

const PAGE = 32;
/** The most pages listed below one prefix. That is enough for printable ASCII. */
const PAGES_MAX = 100;
const CODE_POINT_MAX = 0x10ffff;

/** Yields each seek and receives its keys, so that a script can run it without waiting. */
type Seeking<Result> = Generator<Parameters<Seek>, Result, string[]>;

export async function pickKey(seek: Seek, random: Random) {
  const descent = descend("", random);
  let step = descent.next();
  while (!step.done) step = descent.next(await seek(...step.value));
  return step.value;
}

/** Returns a key that starts with `root`, or undefined if there is none. */
export function* descend(root: string, random: Random): Seeking<string | undefined> {
  let picked: string | undefined;
  for (let prefix = root; ; ) {
    const { keys, isComplete } = yield* sampleBranches(prefix);
    // If the branch has been deleted meanwhile, the key that led here did exist during the call.
    if (keys.length === 0) return picked;
    picked =
      (isComplete ? undefined : yield* pickBeyond(prefix, keys, random)) ??
      (keys[randomBelow(random, keys.length)] as string);
    if (picked === prefix) return picked;
    const branch = branchOf(picked, prefix);
    const own = keys.filter((key) => key.startsWith(branch));
    if (own.length > 0 && own.length < PAGE) return picked;
    prefix = own.length === keys.length ? yield* sharedPrefix(branch, picked) : branch;
  }
}

/** Lists the first page of each branch. */
function* sampleBranches(prefix: string): Seeking<{ keys: string[]; isComplete: boolean }> {
  const keys: string[] = [];
  let after: string | null = null;
  for (let pages = 0; pages < PAGES_MAX; pages++) {
    const page: string[] = yield [prefix, after, PAGE];
    if (page.length < PAGE) return { keys: [...keys, ...page], isComplete: true };
    const last = branchOf(page.at(-1) as string, prefix);
    // The last branch may be cut off, so it starts the next page, unless it fills this one.
    const before = page.filter((key) => !key.startsWith(last));
    pushAll(keys, before.length > 0 ? before : page);
    after = before.at(-1) ?? last + PAST_ALL_KEYS;
  }
  return { keys, isComplete: false };
}

/**
 * For more branches than can be listed, as in Chinese text: seeks to a random character. Returns
 * undefined if that character is among those of the `listed` keys.
 */
function* pickBeyond(
  prefix: string,
  listed: readonly string[],
  random: Random,
): Seeking<string | undefined> {
  const [first = 0, last = 0] = [listed[0], listed.at(-1)].map((key) =>
    key?.codePointAt(prefix.length),
  );
  function* keyPast(code: number): Seeking<string | undefined> {
    // Surrogates are not characters.
    const character = String.fromCodePoint(code >= 0xd800 && code < 0xe000 ? 0xd7ff : code);
    return (yield [prefix, prefix + character + PAST_ALL_KEYS, 1])[0];
  }
  // The bytes that are not UTF-8 sort after all characters.
  if ((yield* keyPast(CODE_POINT_MAX)) !== undefined && randomBelow(random, 2) === 0) {
    const byte = String.fromCharCode(FIRST_ESCAPE + randomBelow(random, 0x80));
    return (yield [prefix, prefix + byte, 1])[0];
  }
  const highest = yield* lowestWhere(last, CODE_POINT_MAX, function* (code) {
    return !(yield* keyPast(code));
  });
  const code = first + randomBelow(random, highest - first + 1);
  return code > last ? yield* keyPast(code - 1) : undefined;
}

/** Extends a prefix as far as all its keys agree, so that a long one is not walked step by step. */
function* sharedPrefix(prefix: string, sample: string): Seeking<string> {
  const [first = sample] = yield [prefix, null, 1];
  const rest = [...first.slice(prefix.length)];
  const extended = (length: number) => prefix + rest.slice(0, length).join("");
  function* forksAfter(length: number): Seeking<boolean> {
    return (yield [prefix, extended(length + 1) + PAST_ALL_KEYS, 1]).length > 0;
  }
  return extended(yield* lowestWhere(0, rest.length, forksAfter));
}

/** The prefix and the key's next character. */
function branchOf(key: string, prefix: string): string {
  return prefix + String.fromCodePoint(key.codePointAt(prefix.length) as number);
}

/** A binary search. The condition is taken to hold for `high`. */
function* lowestWhere(low: number, high: number, holds: (at: number) => Seeking<boolean>) {
  let [from, to] = [low, high];
  while (from < to) {
    const middle = (from + to) >>> 1;
    if (yield* holds(middle)) to = middle;
    else from = middle + 1;
  }
  return from;
}
