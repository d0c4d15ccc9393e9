/** Commands that change streams. Those that read them are in stream-reads.ts. */
import { checkValueBytes } from "#core/contracts/requests/transaction.ts";
import { type Retention, Stream } from "#core/engine/types/streams.ts";
import type { View } from "#core/engine/view.ts";
import {
  compareIds,
  formatId,
  MAX_ID,
  MIN_ID,
  nextId,
  parseId,
  type StreamId,
} from "#core/entries/collections/stream-entry.ts";
import { syntaxError, wrongArity } from "../../resp/errors.ts";
import type { Args } from "../../resp/parser.ts";
import { bulkBytes, fail, integer, nil, OK, type Reply, ReplyError } from "../../resp/reply.ts";
import type { Session } from "../../session/client.ts";
import { toInteger, toKey } from "../toolkit/arguments.ts";
import { changes, notify, OWN_EVENTS } from "../toolkit/events.ts";
import { inGroup, writes } from "../toolkit/shapes.ts";

/** How many entries a trim with `~` removes at most without LIMIT, as in Redis. */
const DEFAULT_LIMIT = 10_000;
/**
 * The share of a request's limits that a trim with `~` may use. The rest is left for the other
 * commands of a script or MULTI.
 */
const SHARE = { xadd: 1 / 2, xtrim: 0.99 } as const;

export const STREAMS = inGroup("stream", {
  xadd: {
    summary: "Adds an entry and returns its ID, which is generated if given as *.",
    syntax:
      "key [NOMKSTREAM] [<MAXLEN | MINID> [operator] threshold [LIMIT count]] id field value " +
      "[field value ...]",
    since: "5.0.0",
    fast: true,
    keyFlags: ["RW update"],
    ...writes(-5, OWN_EVENTS, add),
  },
  xtrim: {
    summary: "Removes the oldest entries; with the operator ~, only a limited number.",
    syntax: "key <MAXLEN | MINID> [operator] threshold [LIMIT count]",
    since: "5.0.0",
    keyFlags: ["RW delete"],
    removes: true,
    ...writes(-4, changes("t xtrim"), (args, session, view) => {
      const { trim } = parseOptions(args, "xtrim");
      return integer(trim(openStream(args[1], session, view)));
    }),
  },
  xdel: {
    summary: "Removes entries and counts those that existed.",
    syntax: "key id [id ...]",
    since: "5.0.0",
    fast: true,
    keyFlags: ["RW delete"],
    removes: true,
    ...writes(-3, changes("t xdel"), (args, session, view) => {
      const stream = openStream(args[1], session, view);
      const ids = stream.exists ? args.slice(2).map((arg) => toId(arg)) : [];
      return integer(ids.filter((id) => stream.deleteEntry(id)).length);
    }),
  },
  xsetid: {
    summary: "Sets the ID that new entries must exceed.",
    syntax: "key last-id [ENTRIESADDED entries-added] [MAXDELETEDID max-deleted-id]",
    since: "5.0.0",
    fast: true,
    keyFlags: ["RW update"],
    ...writes(-3, changes("t xsetid"), setId),
  },
});

export function openStream(key: string | undefined, session: Session, view: View): Stream {
  return new Stream(view, toKey(key, session));
}

export function toId(arg = "", defaultSequence = "0"): StreamId {
  const id = parseId(arg, defaultSequence);
  if (id !== undefined) return id;
  fail("Invalid stream ID specified as stream command argument");
}

/** Like `toId`, and accepts `-` and `+`. */
export function toIdOrEnd(arg?: string, defaultSequence?: string): StreamId {
  return arg === "-" ? MIN_ID : arg === "+" ? MAX_ID : toId(arg, defaultSequence);
}

export function idBulk(id: StreamId): Reply {
  return bulkBytes(formatId(id));
}

/** The ID argument of XADD: `*`, `ms-*` or a whole ID. */
type WantedId = "any" | { readonly ms: string } | StreamId;

function toWantedId(arg: string): WantedId {
  if (arg === "*") return "any";
  return arg.endsWith("-*") ? { ms: toId(`${arg.slice(0, -1)}0`).ms } : toId(arg);
}

function add(args: Args, session: Session, view: View): Reply {
  const { trim, creates, wanted, fields } = parseOptions(args, "xadd");
  if (fields.length === 0 || fields.length % 2 === 1) throw wrongArity("xadd");
  if (wanted !== "any" && "sequence" in wanted && compareIds(wanted, MIN_ID) === 0) {
    fail("The ID specified in XADD must be greater than 0-0");
  }
  const stream = openStream(args[1], session, view);
  if (!creates && !stream.exists) return nil(session.protocol);
  const id = newId(stream, wanted);
  let bytes = 0;
  for (const field of fields) bytes += field.length;
  checkValueBytes(bytes, session.server.maxValueBytes);
  stream.append({ id, fields });
  notify(view, "t xadd", stream.key);
  if (trim(stream) > 0) view.events?.add("t xtrim", stream.key);
  return idBulk(id);
}

function newId(stream: Stream, wanted: WantedId): StreamId {
  const { lastId } = stream;
  if (compareIds(lastId, MAX_ID) === 0) {
    fail("The stream has exhausted the last possible ID, unable to add more items");
  }
  if (wanted === "any") return stream.idAt(stream.view.timeOfDayMs) as StreamId;
  const follows = !("sequence" in wanted) && wanted.ms === lastId.ms;
  const id = follows ? nextId(lastId) : { sequence: "0", ...wanted };
  if (id?.ms === wanted.ms && compareIds(id, lastId) > 0) return id;
  fail("The ID specified in XADD is equal or smaller than the target stream top item");
}

interface TrimOptions {
  retention?: Retention;
  isApproximate?: boolean;
  limit?: number;
}

/** Parses what follows the key. The options of XADD end at its ID. */
function parseOptions(args: Args, command: keyof typeof SHARE) {
  const options: TrimOptions = {};
  let wanted: WantedId | undefined;
  let at = 2;
  let creates = true;
  while (at < args.length && wanted === undefined) {
    const arg = args[at++] as string;
    const option = arg.toUpperCase();
    if ((option === "MAXLEN" || option === "MINID") && at < args.length) {
      if (options.retention) throw misuse(BOTH_STRATEGIES);
      const hasOperator = (args[at] === "~" || args[at] === "=") && at + 1 < args.length;
      options.isApproximate = hasOperator && args[at++] === "~";
      const bound = args[at++];
      options.retention =
        option === "MAXLEN" ? { maxLength: toSize(option, bound) } : { minId: toId(bound) };
    } else if (option === "LIMIT" && at < args.length) options.limit = toSize(option, args[at++]);
    else if (command === "xtrim") throw syntaxError();
    else if (option === "NOMKSTREAM") creates = false;
    else wanted = toWantedId(arg);
  }
  const trim = toTrim(options, command);
  return { trim, creates, wanted: wanted ?? "any", fields: args.slice(at) };
}

const BOTH_STRATEGIES = "MAXLEN and MINID options at the same time are not compatible";

function toSize(option: string, arg: string | undefined): number {
  const size = toInteger(arg);
  if (size < 0) fail(`The ${option} argument must be >= 0.`);
  return size;
}

/** Returns a function that trims a stream and returns how many entries it has removed. */
function toTrim(
  { retention, isApproximate, limit }: TrimOptions,
  command: keyof typeof SHARE,
): (stream: Stream) => number {
  if (retention === undefined) {
    if (limit) throw misuse("LIMIT cannot be used without specifying a trimming strategy");
    if (command === "xtrim") throw misuse("XTRIM must be called with a trimming strategy");
  }
  if (limit !== undefined && !isApproximate) {
    throw misuse("LIMIT cannot be used without the special ~ option");
  }
  if (retention === undefined) return () => 0;
  if (!isApproximate) return (stream) => stream.trim(retention);
  const most = (limit ?? DEFAULT_LIMIT) || Infinity;
  return (stream) => stream.trimPartly(retention, most, SHARE[command]);
}

function misuse(problem: string): ReplyError {
  return new ReplyError(`ERR syntax error, ${problem}`);
}

function setId(args: Args, session: Session, view: View): Reply {
  const { lastId, entriesAdded, maxDeletedId } = parseSetId(args);
  const stream = openStream(args[1], session, view);
  if (!stream.exists) fail("no such key");
  const { topId = MIN_ID, history } = stream;
  // Without this check, an ID could be used twice, and a consumer group that has read it would skip
  // the new entry.
  if (compareIds(lastId, history.maxDeletedId) < 0) {
    throw tooSmall("ID", "current max_deleted_entry_id");
  }
  if (compareIds(lastId, topId) < 0) throw tooSmall("ID", "the target stream top item");
  if (entriesAdded < stream.size) throw tooSmall("entries_added", "the target stream length");
  stream.update({ lastId });
  if (entriesAdded < Infinity) stream.update({ entriesAdded });
  if (compareIds(maxDeletedId, MIN_ID) > 0) stream.update({ maxDeletedId });
  return OK;
}

function parseSetId(args: Args) {
  const lastId = toId(args[2]);
  let entriesAdded = Infinity;
  let maxDeletedId = MIN_ID;
  for (let at = 3; at < args.length; at += 2) {
    const [option, arg] = [args[at]?.toUpperCase(), args[at + 1]];
    if (option === "ENTRIESADDED" && arg !== undefined) entriesAdded = toInteger(arg);
    else if (option === "MAXDELETEDID" && arg !== undefined) maxDeletedId = toId(arg);
    else throw syntaxError();
    if (entriesAdded < 0) fail("entries_added must be positive");
    if (compareIds(lastId, maxDeletedId) < 0) {
      throw tooSmall("ID", "the provided max_deleted_entry_id");
    }
  }
  return { lastId, entriesAdded, maxDeletedId };
}

function tooSmall(what: string, than: string): ReplyError {
  return new ReplyError(`ERR The ${what} specified in XSETID is smaller than ${than}`);
}
