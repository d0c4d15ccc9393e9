/** Commands that move, copy or measure a key of any type. */

import { utf8Length } from "#base/encoding/utf8.ts";
import { hasIds } from "#base/keyspace/collection-types.ts";
import { Collection } from "#core/engine/types/collection.ts";
import { allOf } from "#core/engine/types/member-order.ts";
import { Stream } from "#core/engine/types/streams.ts";
import { putAgain } from "#core/engine/types/strings.ts";
import type { Item, View } from "#core/engine/view.ts";
import { memoryOfMembers } from "#core/entries/collections/metadata.ts";
import { bodyLength } from "#core/entries/formats/body.ts";
import { isCollection } from "#core/entries/formats/value.ts";
import { ENTRY_BYTES, EXPIRY_INDEX_BYTES } from "#core/entries/indexed-store.ts";
import { syntaxError } from "../../resp/errors.ts";
import type { Args } from "../../resp/parser.ts";
import { fail, integer, nil, OK, type Reply, ReplyError } from "../../resp/reply.ts";
import type { Plan, Session } from "../../session/client.ts";
import { toDatabase, toInteger, toKey } from "../toolkit/arguments.ts";
import type { EventRule } from "../toolkit/events.ts";
import { inGroup, TWO_KEYS, writes } from "../toolkit/shapes.ts";

const SAME = "ERR source and destination objects are the same";

export const KEYS = inGroup("generic", {
  rename: {
    summary: "Gives a key another name, replacing any key of that name.",
    syntax: "key newkey",
    since: "1.0.0",
    keyFlags: ["RW access delete", "OW update"],
    removes: true,
    ...writes(3, renames("rename"), rename, TWO_KEYS),
  },
  renamenx: {
    summary: "Gives a key another name unless that name is taken.",
    syntax: "key newkey",
    since: "1.0.0",
    fast: true,
    keyFlags: ["RW access delete", "OW insert"],
    removes: true,
    ...writes(3, renames("rename"), renameIfAbsent, TWO_KEYS),
  },
  copy: {
    summary: "Duplicates a value and its TTL.",
    syntax: "source destination [DB destination-db] [REPLACE]",
    since: "6.2.0",
    keyFlags: ["RO access", "OW update"],
    ...writes(-3, renames("copy"), copy, { ...TWO_KEYS, keysUsed: copied }),
  },
  move: {
    summary: "Transfers a key to a different database.",
    syntax: "key db",
    since: "1.0.0",
    fast: true,
    removes: true,
    ...writes(3, renames("move"), moveToDatabase, { keysUsed: moved }),
  },
});

export const MEMORY = inGroup("server", {
  memory: {
    summary: "Reports on memory.",
    since: "4.0.0",
    helpSince: "4.0.0",
  },
  "memory|usage": {
    summary: "Returns the bytes that kvnode counts for a key.",
    syntax: "key [SAMPLES count]",
    since: "4.0.0",
    keyFlags: ["RO"],
    kind: "plan",
    arity: -3,
    needs: "read",
    keys: [2, 2, 1],
    plan: usage,
  },
});

function renames(name: string): EventRule {
  return (events, _, to, from) => {
    events.add("n new", to);
    if (from !== undefined) events.add(`g ${name}_from`, from);
    events.add(`g ${name}_to`, to);
  };
}

function rename(args: Args, session: Session, view: View): Reply {
  const [from, to] = renamed(args, session, view);
  if (from !== to) move(from, to, view);
  return OK;
}

function renameIfAbsent(args: Args, session: Session, view: View): Reply {
  const [from, to] = renamed(args, session, view);
  return integer(!view.has(to) && move(from, to, view));
}

function renamed([, from, to]: Args, session: Session, view: View): [string, string] {
  const key = toKey(from, session);
  if (!view.has(key)) fail("no such key");
  return [key, toKey(to, session)];
}

function moveToDatabase(args: Args, session: Session, view: View): Reply {
  const [from, to] = moved(args, session);
  if (from === to) throw new ReplyError(SAME);
  return integer(view.has(from) && !view.has(to) && move(from, to, view));
}

function move(from: string, to: string, view: View): true {
  const item = view.header(from) as Item;
  putAgain(view, item, { key: to, expiresAtMs: item.expiresAtMs });
  view.delete(item.key);
  return true;
}

function copy(args: Args, session: Session, view: View): Reply {
  const [from, to] = copied(args, session);
  if (from === to) throw new ReplyError(SAME);
  if (!view.has(from) || (view.has(to) && !copyOptions(args, session).replaces)) return integer(0);
  const item = view.get(from) as Item;
  if (isCollection(item.type)) {
    const members = allOf(new Collection(view, from, item.type));
    // The copy starts from the same metadata and TTL, and then gets its own ID.
    view.put(to, item, item.expiresAtMs);
    new (hasIds(item.type) ? Stream : Collection)(view, to, item.type).replace(members);
  } else view.put(to, item, item.expiresAtMs);
  return integer(1);
}

function copied(args: Args, session: Session): [string, string] {
  const options = copyOptions(args, session);
  return [toKey(args[1], session), toKey(args[2], options)];
}

function moved([, key, database]: Args, session: Session): [string, string] {
  return [toKey(key, session), toKey(key, { database: toDatabase(database) })];
}

function copyOptions(args: Args, { database }: Session) {
  const options = { database, replaces: false };
  for (let at = 3; at < args.length; at++) {
    const option = args[at]?.toUpperCase();
    if (option === "REPLACE") options.replaces = true;
    else if (option === "DB" && at + 1 < args.length) options.database = toDatabase(args[++at]);
    else throw syntaxError();
  }
  return options;
}

/** The size of a collection's metadata: its ID and counts. */
const METADATA_BYTES = 20;

/** Plans MEMORY USAGE, which reports how much a key counts toward MAX_MEMORY. */
function usage(args: Args, session: Session): Plan {
  // SAMPLES is checked as in Redis, but the size is known without sampling.
  for (let at = 3; at < args.length; at += 2) {
    const [option, count] = [args[at]?.toUpperCase(), args[at + 1]];
    if (option !== "SAMPLES" || count === undefined || toInteger(count) < 0) throw syntaxError();
  }
  const key = toKey(args[2], session);
  return {
    operations: [{ do: "inspect", key, fact: "size" }],
    reply([{ value, type, ttlMs } = {}]) {
      if (value === undefined) return nil(session.protocol);
      const expires = ttlMs !== undefined;
      const header = bodyLength({ key, value: "", ...(expires && { expiresAtMs: ttlMs }) });
      const data = isCollection(type) ? METADATA_BYTES + memoryOfMembers(value) : Number(value);
      return integer(
        ENTRY_BYTES + utf8Length(key) + header + data + (expires ? EXPIRY_INDEX_BYTES : 0),
      );
    },
  };
}
