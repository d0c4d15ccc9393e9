/** Commands that read streams. */
import type { View } from "#core/engine/view.ts";
import {
  compareIds,
  formatId,
  MAX_ID,
  MIN_ID,
  nextId,
  type StreamEntry,
  type StreamId,
} from "#core/entries/collections/stream-entry.ts";
import { syntaxError } from "../../resp/errors.ts";
import type { Args } from "../../resp/parser.ts";
import {
  bulkBytes,
  echoed,
  fail,
  fromBytes,
  integer,
  joined,
  nil,
  type Protocol,
  type Reply,
  ReplyError,
} from "../../resp/reply.ts";
import type { Command, Session } from "../../session/client.ts";
import { lookedUp, reading } from "../collections/collection-parts.ts";
import { toBlockMs, toInteger } from "../toolkit/arguments.ts";
import { inGroup, movableKeys, reads } from "../toolkit/shapes.ts";
import { openStream, toId, toIdOrEnd } from "./streams.ts";

export const STREAM_READS = inGroup("stream", {
  xlen: {
    summary: "Counts the entries.",
    syntax: "key",
    since: "5.0.0",
    fast: true,
    keyFlags: ["RO"],
    ...reading(openStream, 2, (stream) => integer(stream.size)),
  },
  xrange: {
    summary: "Lists the entries between two IDs, oldest first.",
    syntax: "key first last [COUNT count]",
    since: "5.0.0",
    ...ranging(false),
  },
  xrevrange: {
    summary: "Lists the entries between two IDs, newest first.",
    syntax: "key last first [COUNT count]",
    since: "5.0.0",
    ...ranging(true),
  },
  xread: {
    summary: "Lists each stream's entries after an ID, and can wait for one.",
    syntax: "[COUNT count] [BLOCK milliseconds] STREAMS key [key ...] id [id ...]",
    since: "5.0.0",
    ...reads(-4, read, {
      ...movableKeys((args) => parseRead(args, false).names),
      blocking: { type: "stream", timeoutMs: (args) => parseRead(args, false).timeoutMs, pinned },
    }),
  },
});

export function entriesOf(entries: readonly StreamEntry[], protocol?: Protocol): Reply {
  let reply = `*${entries.length}\r\n`;
  for (const entry of entries) reply += entryBytes(entry, protocol);
  return fromBytes(reply);
}

/** Encodes an entry. The protocol matters only for a deleted pending entry, which has no fields. */
export function entryBytes({ id, fields }: StreamEntry, protocol: Protocol = 2): string {
  let reply = `*2\r\n${bulkBytes(formatId(id))}`;
  reply += fields.length === 0 ? nil(protocol, "*") : `*${fields.length}\r\n`;
  for (const field of fields) reply += `$${field.length}\r\n${field}\r\n`;
  return reply;
}

function ranging(reverse: boolean): Command {
  return reads(-4, (args, session, view) => {
    const lower = toStart(args[reverse ? 3 : 2]);
    const upper = toEnd(args[reverse ? 2 : 3]);
    let count = Infinity;
    for (let at = 4; at < args.length; at += 2) {
      if (args[at]?.toUpperCase() !== "COUNT" || at + 1 === args.length) throw syntaxError();
      count = toInteger(args[at + 1]);
    }
    const stream = lookedUp(openStream(args[1], session, view), session);
    if (stream.exists && count <= 0) return nil(session.protocol, "*");
    const start = stream.countBelow(lower, false);
    const end = stream.countBelow(upper.id, !upper.isExclusive);
    const taken = Math.max(0, Math.min(count, end - start));
    return entriesOf(
      reverse ? stream.entries(end - taken, end).reverse() : stream.entries(start, start + taken),
    );
  });
}

/** The first ID of a range. */
export function toStart(arg = ""): StreamId {
  const id = arg.startsWith("(") ? nextId(toId(arg.slice(1))) : toIdOrEnd(arg);
  if (id !== undefined) return id;
  fail("invalid start ID for the interval");
}

export function toEnd(arg = "") {
  const isExclusive = arg.startsWith("(");
  const id = isExclusive ? toId(arg.slice(1), MAX_ID.sequence) : toIdOrEnd(arg, MAX_ID.sequence);
  if (!isExclusive || compareIds(id, MIN_ID) > 0) return { id, isExclusive };
  fail("invalid end ID for the interval");
}

function read(args: Args, session: Session, view: View): Reply {
  const { names, ids, count } = parseRead(args, false);
  const found = names.flatMap((name, at) => {
    const stream = lookedUp(openStream(name, session, view), session);
    if (ids[at] === "$") return [];
    if (ids[at] === ">") throw new ReplyError(NEEDS_GROUP);
    const entries =
      ids[at] === "+"
        ? stream.entries(Math.max(0, stream.length - 1), stream.length)
        : stream.entriesAfter(toId(ids[at]), count);
    return entries.length === 0 ? [] : { name, entries };
  });
  return byStream(found, session);
}

export function byStream(found: { name: string; entries: StreamEntry[] }[], { protocol }: Session) {
  if (found.length === 0) return nil(protocol, "*");
  const pairs = found.map(({ name, entries }) =>
    joined([protocol === 3 ? "" : "*2\r\n", echoed(name), entriesOf(entries, protocol)]),
  );
  return joined([`${protocol === 3 ? "%" : "*"}${found.length}\r\n`, ...pairs]);
}

/** Replaces each `$` with its stream's last ID, so that later attempts return what came since. */
function pinned(args: Args, session: Session, view: View): Args {
  const { names, ids } = parseRead(args, false);
  const lastIdOf = (at: number) => formatId(openStream(names[at], session, view).lastId);
  return [...args.slice(0, -ids.length), ...ids.map((id, at) => (id === "$" ? lastIdOf(at) : id))];
}

/** Parses XREAD, or with `hasGroup`, XREADGROUP. */
export function parseRead(args: Args, hasGroup: boolean) {
  let count = Infinity;
  let needsAck = true;
  let consumer = "";
  let timeoutMs: number | undefined;
  let group: string | undefined;
  for (let at = 1; at < args.length; at++) {
    const option = args[at]?.toUpperCase();
    const left = args.length - at - 1;
    if (option === "NOACK" || (option === "GROUP" && left >= 2)) {
      if (!hasGroup) fail(`The ${option} option ${ONLY_WITH_GROUP}`);
      if (option === "NOACK") needsAck = false;
      else [group, consumer] = [args[++at], args[++at] as string];
    } else if (left === 0) break;
    else if (option === "COUNT") count = Math.max(0, toInteger(args[++at])) || Infinity;
    else if (option === "BLOCK") timeoutMs = toBlockMs(args[++at]);
    else if (option !== "STREAMS") break;
    else if (left % 2 === 1) throw unbalanced(hasGroup);
    else if (hasGroup && group === undefined) throw new ReplyError(MISSING_GROUP);
    else {
      const [names, ids] = [args.slice(at + 1, -left / 2), args.slice(-left / 2)];
      return { names, ids, count, timeoutMs, group, consumer, needsAck };
    }
  }
  throw syntaxError();
}

function unbalanced(hasGroup: boolean): ReplyError {
  const [name, id] = hasGroup ? ["xreadgroup", ">"] : ["xread", "$"];
  return new ReplyError(
    `ERR Unbalanced '${name}' list of streams: for each stream key an ID or '${id}' must be ` +
      "specified.",
  );
}

const ONLY_WITH_GROUP = "is only supported by XREADGROUP. You called XREAD instead.";
const MISSING_GROUP = "ERR Missing GROUP option for XREADGROUP";
const NEEDS_GROUP =
  "ERR The > ID can be specified only when calling XREADGROUP using the GROUP <group> " +
  "<consumer> option.";
