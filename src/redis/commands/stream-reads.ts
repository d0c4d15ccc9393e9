/** Commands that read streams. */
import type { View } from "../../engine/view.ts";
import {
  compareIds,
  formatId,
  MAX_ID,
  MIN_ID,
  type StreamEntry,
} from "../../entries/collections/stream-entry.ts";
import { toBlockMs, toInteger, toKey } from "../arguments.ts";
import type { Command, Commands, Session } from "../client.ts";
import { syntaxError } from "../errors.ts";
import type { Args } from "../parser.ts";
import { echoed, fromBytes, integer, joined, nil, type Reply, ReplyError } from "../reply.ts";
import { lookedUp, reading } from "./members.ts";
import { reads } from "./shapes.ts";
import { openStream, toId } from "./streams.ts";

export const STREAM_READS: Commands = {
  xlen: reading(openStream, 2, (stream) => integer(stream.size)),
  xrange: ranging(false),
  xrevrange: ranging(true),
  xread: reads(-4, read, {
    keys: [0, 0, 0],
    keysUsed: (args, session) => parseRead(args).names.map((name) => toKey(name, session)),
    blocking: { type: "stream", timeoutMs: (args) => parseRead(args).timeoutMs, pinned },
  }),
};

function entriesOf(entries: readonly StreamEntry[]): Reply {
  let reply = `*${entries.length}\r\n`;
  for (const { id, fields } of entries) {
    const text = formatId(id);
    reply += `*2\r\n$${text.length}\r\n${text}\r\n*${fields.length}\r\n`;
    for (const field of fields) reply += `$${field.length}\r\n${field}\r\n`;
  }
  return fromBytes(reply);
}

function ranging(reverse: boolean): Command {
  return reads(-4, (args, session, view) => {
    const lower = toBound(args[reverse ? 3 : 2] ?? "", "start");
    const upper = toBound(args[reverse ? 2 : 3] ?? "", "end");
    if (lower.isExclusive && compareIds(lower.id, MAX_ID) === 0) throw emptyInterval("start");
    if (upper.isExclusive && compareIds(upper.id, MIN_ID) === 0) throw emptyInterval("end");
    let count = Infinity;
    for (let at = 4; at < args.length; at += 2) {
      if (args[at]?.toUpperCase() !== "COUNT" || at + 1 === args.length) throw syntaxError();
      count = toInteger(args[at + 1]);
    }
    const stream = lookedUp(openStream(args[1], session, view), session);
    if (stream.exists && count <= 0) return nil(session.protocol, "*");
    const start = stream.countBelow(lower.id, lower.isExclusive);
    const end = stream.countBelow(upper.id, !upper.isExclusive);
    const taken = Math.max(0, Math.min(count, end - start));
    return entriesOf(
      reverse ? stream.entries(end - taken, end).reverse() : stream.entries(start, start + taken),
    );
  });
}

function toBound(arg: string, side: "start" | "end") {
  if (arg === "-" || arg === "+") return { id: arg === "-" ? MIN_ID : MAX_ID, isExclusive: false };
  const isExclusive = arg.startsWith("(");
  const { sequence } = side === "start" ? MIN_ID : MAX_ID;
  return { id: toId(isExclusive ? arg.slice(1) : arg, sequence), isExclusive };
}

function emptyInterval(side: "start" | "end"): ReplyError {
  return new ReplyError(`ERR invalid ${side} ID for the interval`);
}

function read(args: Args, session: Session, view: View): Reply {
  const { names, ids, count } = parseRead(args);
  const { protocol } = session;
  const found = names.flatMap((name, at) => {
    const stream = lookedUp(openStream(name, session, view), session);
    if (ids[at] === "$") return [];
    if (ids[at] === ">") throw new ReplyError(NEEDS_GROUP);
    const start = stream.countBelow(toId(ids[at]), true);
    const entries = stream.entries(start, Math.min(stream.length, start + count));
    if (entries.length === 0) return [];
    return joined([protocol === 3 ? "" : "*2\r\n", echoed(name), entriesOf(entries)]);
  });
  if (found.length === 0) return nil(protocol, "*");
  return joined([`${protocol === 3 ? "%" : "*"}${found.length}\r\n`, ...found]);
}

/** Replaces each `$` with its stream's last ID, so that later attempts return what came since. */
function pinned(args: Args, session: Session, view: View): Args {
  const { names, ids } = parseRead(args);
  const lastIdOf = (at: number) => formatId(openStream(names[at], session, view).lastId);
  return [...args.slice(0, -ids.length), ...ids.map((id, at) => (id === "$" ? lastIdOf(at) : id))];
}

function parseRead(args: Args) {
  let count = Infinity;
  let timeoutMs: number | undefined;
  for (let at = 1; at < args.length; at += 2) {
    const [option, left] = [args[at]?.toUpperCase(), args.length - at - 1];
    if (option === "NOACK" || (option === "GROUP" && left >= 2)) {
      throw new ReplyError(
        `ERR The ${option} option is only supported by XREADGROUP. You called XREAD instead.`,
      );
    }
    if (left === 0) break;
    if (option === "STREAMS") {
      if (left % 2 === 1) throw new ReplyError(UNBALANCED);
      return { names: args.slice(at + 1, -left / 2), ids: args.slice(-left / 2), count, timeoutMs };
    }
    if (option === "COUNT") count = Math.max(0, toInteger(args[at + 1])) || Infinity;
    else if (option === "BLOCK") timeoutMs = toBlockMs(args[at + 1]);
    else break;
  }
  throw syntaxError();
}

const UNBALANCED =
  "ERR Unbalanced XREAD list of streams: for each stream key an ID or '$' must be specified.";
const NEEDS_GROUP =
  "ERR The > ID can be specified only when calling XREADGROUP using the GROUP <group> " +
  "<consumer> option.";
