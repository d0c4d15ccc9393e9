/**
 * RANDOMKEY takes the key with a random rank, in a cluster within a random partition. If that finds
 * none, it uses a *descent* through listings of keys.
 *
 * For the descent, the keys form a tree, with a branch for each next character. The descent lists
 * the branches below a prefix by seeking past each, and follows one at random, until a page is
 * left. A branch weighs as much as its keys, up to a page, so a lone key beside a million is rarely
 * picked. The number of seeks depends on the alphabet and the depth, not on the size of a branch.
 */

import { FIRST_ESCAPE, PAST_ALL_KEYS } from "#base/encoding/binary-keys.ts";
import { type Random, randomBelow, systemRandom } from "#base/random.ts";
import { pushAll } from "#base/structures/arrays.ts";
import type { View } from "#core/engine/view.ts";
import { clientKey } from "#core/entries/keys/databases.ts";
import { storedPrefix } from "#core/entries/keys/internal-keys.ts";
import type { Args } from "../../resp/parser.ts";
import { fromBytes, isNil, keyBulk, nil, type Reply } from "../../resp/reply.ts";
import type { Client, InScript, Session } from "../../session/client.ts";
import { callBy } from "../toolkit/plans.ts";
import { atNode, inGroup } from "../toolkit/shapes.ts";
import { LISTS_KEYS } from "./multi-listing.ts";
import { listedPrefix } from "./script-listing.ts";

/** The most keys that one pick examines. If all have expired or are flushed, a fallback is used. */
const TRIED_MAX = 100;

export const RANDOM_KEY = inGroup("generic", {
  randomkey: {
    summary: "Picks one of the database's keys.",
    since: "1.0.0",
    ...atNode(1, randomKey, { ...LISTS_KEYS, evaluate, inScript: pickInScript }),
  },
});

function pickByRank(view: View, prefix: string): string | undefined {
  return view.listing.around(prefix, Math.random(), TRIED_MAX).find((key) => view.listed(key));
}

/** Picks one of the first keys. This is the fallback in a script, which can't wait for listings. */
function pickAmongFirst(view: View, prefix: string): string | undefined {
  const listed = view.listing.from(prefix).filter((key) => view.listed(key));
  const keys = listed.take(TRIED_MAX).toArray();
  return keys[randomBelow(systemRandom, keys.length)];
}

function toReply({ protocol }: Session, key: string | undefined): Reply {
  return key === undefined ? nil(protocol) : keyBulk(clientKey(key));
}

function evaluate(_: Args, session: Session, view: View): Reply {
  const prefix = storedPrefix(session.database, session.token?.prefix ?? "");
  return toReply(session, pickByRank(view, prefix));
}

function pickInScript(_: Args, script: InScript): Reply {
  const { view } = script;
  const prefix = listedPrefix(script);
  return toReply(script, pickByRank(view, prefix) ?? pickAmongFirst(view, prefix));
}

/**
 * Handles RANDOMKEY. A pick from the local replica returns synchronously, so that the replies to a
 * pipeline can share one socket write.
 */
function randomKey(args: Args, client: Client): Reply | Promise<Reply> {
  const orDescend = (picked: Reply) => (isNil(picked) ? descend(client) : picked);
  const pick = (): Reply | Promise<Reply> => {
    const { pacer } = client.server.clock.scheduler;
    const ordering = client.keyspace.sourceHere([])?.replica.indexes.untilKeyOrder(pacer);
    if (ordering !== undefined) return ordering.then(pick);
    const view = client.keyspace.viewHere([]);
    if (view !== undefined) return orDescend(evaluate(args, client, view));
    return pickAtLeader(args, client).then(orDescend);
  };
  return client.keyspace.passBarrier()?.then(pick) ?? pick();
}

async function pickAtLeader(args: Args, client: Client): Promise<Reply> {
  const { keyspace, database, token } = client;
  // A random key routes the call to a random partition among those that the token's prefix allows.
  const key = storedPrefix(database, token?.prefix ?? "") + randomBelow(systemRandom, 2 ** 30);
  const [found] = await keyspace.run([callBy(client, { keys: [key], args, writes: false })]);
  return fromBytes(found?.value ?? "");
}

async function descend(client: Client): Promise<Reply> {
  const { database, protocol } = client;
  const slice = client.slice(client.whileOpen());
  // Yield first, so that only one descent starts in each turn, however many clients ask for one.
  await slice.next();
  const seek: Seek = async (prefix, from, limit) => {
    const keys: string[] = [];
    let after = from;
    do {
      if (slice.over) await slice.next();
      const options = { prefix, after, limit, values: false };
      const page = await client.keyspace.list(database, options);
      for (const { key } of page.items) keys.push(key);
      after = page.next;
    } while (after !== null && keys.length < limit);
    return keys.slice(0, limit);
  };
  const key = await pickKey(seek, systemRandom);
  return key === undefined ? nil(protocol) : keyBulk(key);
}

/** Lists up to `limit` keys in order. A shorter result means that there are no more. */
export type Seek = (prefix: string, after: string | null, limit: number) => Promise<string[]>;

const PAGE = 32;
/** The most pages listed below one prefix. That is enough for printable ASCII. */
const PAGES_MAX = 100;
const CODE_POINT_MAX = 0x10ffff;

/**
 * Picks a random key by descending the tree of key prefixes. Returns undefined if there is none.
 */
export async function pickKey(seek: Seek, random: Random): Promise<string | undefined> {
  let picked: string | undefined;
  for (let prefix = ""; ;) {
    const { keys, isComplete } = await sampleBranches(seek, prefix);
    // If the branch has been deleted meanwhile, return the key picked in the previous round. That
    // key did exist during the call.
    if (keys.length === 0) return picked;
    picked =
      (isComplete ? undefined : await pickBeyond(seek, prefix, keys, random)) ??
      (keys[randomBelow(random, keys.length)] as string);
    if (picked === prefix) return picked;
    const branch = branchOf(picked, prefix);
    const own = keys.filter((key) => key.startsWith(branch));
    if (own.length > 0 && own.length < PAGE) return picked;
    prefix = own.length === keys.length ? await sharedPrefix(seek, branch, picked) : branch;
  }
}

/** Lists the first page of each branch. */
async function sampleBranches(seek: Seek, prefix: string) {
  const keys: string[] = [];
  let after: string | null = null;
  for (let pages = 0; pages < PAGES_MAX; pages++) {
    const page = await seek(prefix, after, PAGE);
    if (page.length < PAGE) return { keys: [...keys, ...page], isComplete: true };
    const last = branchOf(page.at(-1) as string, prefix);
    // The page may end in the middle of its last branch, so leave that branch to the next page. If
    // the branch fills this whole page, keep its keys and continue after the branch.
    const before = page.filter((key) => !key.startsWith(last));
    pushAll(keys, before.length > 0 ? before : page);
    after = before.at(-1) ?? last + PAST_ALL_KEYS;
  }
  return { keys, isComplete: false };
}

/**
 * Picks a key by seeking to a random character, if there are more branches than can be listed, as
 * in Chinese text. Returns undefined if that character is among those of the `listed` keys.
 */
async function pickBeyond(seek: Seek, prefix: string, listed: readonly string[], random: Random) {
  const [first = 0, last = 0] = [listed[0], listed.at(-1)].map((key) =>
    key?.codePointAt(prefix.length),
  );
  async function keyPast(code: number): Promise<string | undefined> {
    // Surrogates are not characters.
    const character = String.fromCodePoint(code >= 0xd800 && code < 0xe000 ? 0xd7ff : code);
    return (await seek(prefix, prefix + character + PAST_ALL_KEYS, 1))[0];
  }
  // The bytes that are not UTF-8 sort after all characters.
  if ((await keyPast(CODE_POINT_MAX)) !== undefined && randomBelow(random, 2) === 0) {
    const byte = String.fromCharCode(FIRST_ESCAPE + randomBelow(random, 0x80));
    return (await seek(prefix, prefix + byte, 1))[0];
  }
  const highest = await lowestWhere(last, CODE_POINT_MAX, async (code) => !(await keyPast(code)));
  const code = first + randomBelow(random, highest - first + 1);
  return code > last ? await keyPast(code - 1) : undefined;
}

/** Extends a prefix as far as all its keys agree, which saves one descent step per character. */
async function sharedPrefix(seek: Seek, prefix: string, sample: string): Promise<string> {
  const [first = sample] = await seek(prefix, null, 1);
  const rest = [...first.slice(prefix.length)];
  const extended = (length: number) => prefix + rest.slice(0, length).join("");
  async function forksAfter(length: number): Promise<boolean> {
    return (await seek(prefix, extended(length + 1) + PAST_ALL_KEYS, 1)).length > 0;
  }
  return extended(await lowestWhere(0, rest.length, forksAfter));
}

/** The prefix and the key's next character. */
function branchOf(key: string, prefix: string): string {
  return prefix + String.fromCodePoint(key.codePointAt(prefix.length) as number);
}

/**
 * Finds the lowest number from `low` to `high` that satisfies `holds`, by binary search. It assumes
 * that `high` satisfies it.
 */
async function lowestWhere(low: number, high: number, holds: (at: number) => Promise<boolean>) {
  let [from, to] = [low, high];
  while (from < to) {
    const middle = (from + to) >>> 1;
    if (await holds(middle)) to = middle;
    else from = middle + 1;
  }
  return from;
}
