/** SORT and SORT_RO. Both run at the leader, because BY and GET find their keys at run time. */

import { madeProgress } from "#base/work/progress.ts";
import { Collection, range } from "#core/engine/types/collection.ts";
import { Hash } from "#core/engine/types/hashes.ts";
import { List } from "#core/engine/types/lists.ts";
import { allOf, SORTED_INTEGERS_MAX } from "#core/engine/types/member-order.ts";
import { bytesOfItem } from "#core/engine/types/strings.ts";
import type { View } from "#core/engine/view.ts";
import { isCollection, sliceOf } from "#core/entries/formats/value.ts";
import { syntaxError } from "../../resp/errors.ts";
import { type Args, copyOf } from "../../resp/parser.ts";
import { bulkBytes, fail, integer, nil, type Reply, toBytes } from "../../resp/reply.ts";
import type { Session } from "../../session/client.ts";
import { parseDoubleInRange } from "../../values/double-text.ts";
import { toInteger, toKey } from "../toolkit/arguments.ts";
import { stores } from "../toolkit/events.ts";
import { arrayOf, sortInPlace } from "../toolkit/long-results.ts";
import { reachOnly } from "../toolkit/reach.ts";
import { inGroup, reads, writes } from "../toolkit/shapes.ts";
import { lookedUp, nameOf } from "./collection-parts.ts";

export const SORTS = inGroup("generic", {
  sort_ro: {
    summary: "Like SORT, but only reads.",
    syntax:
      "key [BY pattern] [LIMIT offset count] [GET pattern [GET pattern ...]] [ASC | DESC] [ALPHA]",
    since: "7.0.0",
    categories: ["list", "set", "sortedset", "dangerous"],
    ...reads(-2, sorting(true), { local: false }),
  },
  sort: {
    summary: "Orders the elements of a list, set or sorted set.",
    syntax:
      "key [BY pattern] [LIMIT offset count] [GET pattern [GET pattern ...]] [ASC | DESC] " +
      "[ALPHA] [STORE destination]",
    since: "1.0.0",
    categories: ["list", "set", "sortedset", "dangerous"],
    keyFlags: ["RO access", "OW update"],
    ...writes(-2, stores("l sortstore"), sorting(false), { storeKey }),
  },
});

type Options = ReturnType<typeof parseOptions>;
/** Returns the value that a pattern of BY or GET refers to for this element. */
type Lookup = (element: string) => string | undefined;

function sorting(isReadOnly: boolean) {
  return (args: Args, session: Session, view: View): Reply => {
    const options = parseOptions(args, isReadOnly);
    const key = toKey(args[1], session);
    const type = view.live(view.header(key))?.type;
    const source = new Collection(view, key, type === "set" || type === "zset" ? type : "list");
    const destination = storeKey(args);
    // A large set has no order, so sort it anyway if the result is stored or given to a script,
    // where it must be repeatable.
    if (!options.sorts && type === "set" && (destination !== undefined || session.scriptKeys)) {
      [options.sorts, options.alpha, options.by] = [true, true, "#"];
    }
    const toLookup = (pattern: string) => lookupOf(pattern, isReadOnly, session, view);
    const elements = select(lookedUp(source, session), options, toLookup(options.by));
    const values =
      options.gets.length === 0 ? elements : fetchAll(elements, options.gets.map(toLookup), view);
    if (destination === undefined) {
      const absent = toBytes(nil(session.protocol));
      return arrayOf(values, (value) => (value === undefined ? absent : bulkBytes(value)));
    }
    const target = reachOnly(toKey(destination, session), session, view);
    const stored = values.map((value) => value ?? "");
    if (view.has(target)) view.delete(target);
    new List(view, target).push("last", stored);
    return integer(stored.length);
  };
}

function storeKey(args: Args): string | undefined {
  let destination: string | undefined;
  for (let at = 2; at + 1 < args.length; at++) {
    const word = args[at]?.toUpperCase();
    if (word === "STORE") destination = args[++at];
    else if (word === "BY" || word === "GET") at += 1;
  }
  return destination;
}

function parseOptions(args: Args, isReadOnly: boolean) {
  let by = "#";
  let sorts = true;
  let alpha = false;
  let order = 1;
  let offset = 0;
  let count = -1;
  const gets: string[] = [];
  for (let at = 2; at < args.length; at++) {
    const word = args[at]?.toUpperCase();
    if (word === "ASC" || word === "DESC") order = word === "ASC" ? 1 : -1;
    else if (word === "ALPHA") alpha = true;
    else if (word === "LIMIT" && at + 2 < args.length) {
      [offset, count] = [toInteger(args[++at]), toInteger(args[++at])];
    } else if (++at === args.length) throw syntaxError();
    else if (word === "GET") gets.push(args[at] as string);
    else if (word === "BY") {
      by = args[at] as string;
      sorts &&= by.includes("*");
    } else if (word !== "STORE" || isReadOnly) throw syntaxError();
  }
  return { by, sorts, alpha, order, offset, count, gets };
}

/**
 * Returns the elements within LIMIT, in order. If no sorting is needed, it reads only that range of
 * a large collection.
 */
function select(source: Collection, options: Options, weigh: Lookup): string[] {
  const { sorts, alpha, order, offset, count } = options;
  const { length, type, view } = source;
  const start = Math.min(length, Math.max(0, offset));
  const end = count < 0 ? length : Math.min(length, start + count);
  function read(from: number, to: number): string[] {
    if (type === "set" && length <= SORTED_INTEGERS_MAX) {
      return allOf(source).slice(from, to).map(nameOf);
    }
    view.work.expectReads(to - from);
    return range(from, to).map((rank) => source.at(rank)[type === "list" ? "value" : "name"]);
  }
  // Redis ignores DESC for a set that it does not sort.
  if (!sorts && (order > 0 || type === "set")) return read(start, end);
  if (!sorts) return read(length - end, length - start).reverse();
  const weighed = read(0, length).map((element) => {
    const weight = weigh(element);
    if (!alpha) return { element, number: toNumber(weight), text: element };
    if (weight !== element) hold(weight, view);
    return { element, number: Number(weight !== undefined), text: weight ?? "" };
  });
  sortInPlace(weighed, (one, other) => {
    if (one.number !== other.number) return one.number < other.number ? -order : order;
    return one.text === other.text ? 0 : one.text < other.text ? -order : order;
  });
  return weighed.slice(start, end).map(({ element }) => element);
}

function toNumber(weight = ""): number {
  madeProgress();
  const number = weight === "" ? 0 : parseDoubleInRange(weight.trimStart());
  return Number.isNaN(number) ? fail("One or more scores can't be converted into double") : number;
}

function fetchAll(elements: readonly string[], lookups: readonly Lookup[], view: View) {
  view.work.expectReads(elements.length * lookups.length);
  return elements.flatMap((element) => lookups.map((lookup) => hold(lookup(element), view)));
}

/** Counts a value toward the limits of the request, like a member that was read. */
function hold(value: string | undefined, view: View): string | undefined {
  view.work.membersHeld += 1;
  view.types.countRead("", { name: "", value: value ?? "" });
  return value;
}

function lookupOf(pattern: string, isTracked: boolean, session: Session, view: View): Lookup {
  const star = pattern.indexOf("*");
  if (star < 0) return (element) => (pattern === "#" ? element : undefined);
  const arrow = pattern.indexOf("->", star);
  const field = arrow < 0 ? "" : pattern.slice(arrow + 2);
  const [head, tail] = [pattern.slice(0, star), pattern.slice(star + 1, field ? arrow : undefined)];
  return (element) => {
    const key = reachOnly(toKey(head + element + tail, session), session, view);
    if (isTracked) view.track(key);
    const value = view.work.unheld(() => valueAt(key, field, view));
    view.work.scanned(pattern.length + element.length + (value?.length ?? 0));
    return value;
  };
}

/**
 * Returns the key's string, or with `field` that field of its hash. Other types count as absent.
 */
function valueAt(key: string, field: string, view: View): string | undefined {
  const item = view.live(view.header(key));
  if (field !== "") {
    const value = item?.type === "hash" ? new Hash(view, key).get(field) : undefined;
    // Copy the value, because a slice of a packed hash would keep the whole hash in memory.
    return value && copyOf(value);
  }
  if (item === undefined || isCollection(item.type)) return undefined;
  const bytes = bytesOfItem(view, item);
  return sliceOf(bytes, 0, bytes.length);
}
