/** Commands that move or copy a key of any type. */
import { Collection } from "../../engine/types/collection.ts";
import type { Item, View } from "../../engine/view.ts";
import { storedKey } from "../../entries/databases.ts";
import { isCollection } from "../../entries/value.ts";
import { toClientKey, toDatabase, toKey } from "../arguments.ts";
import type { Commands } from "../client.ts";
import { syntaxError } from "../errors.ts";
import type { Args } from "../parser.ts";
import { integer, OK, type Reply, ReplyError } from "../reply.ts";
import type { Session } from "../session.ts";
import { TWO_KEYS, writes } from "./shapes.ts";

const SAME = "ERR source and destination objects are the same";

export const KEYS: Commands = {
  rename: writes(3, rename, TWO_KEYS),
  renamenx: writes(3, renameIfAbsent, TWO_KEYS),
  copy: writes(-3, copy, { ...TWO_KEYS, keysUsed: copied }),
  move: writes(3, moveToDatabase, { keysUsed: moved }),
};

function rename(args: Args, session: Session, view: View): Reply {
  const [item, to] = renamed(args, session, view);
  if (item.key !== to) move(item, to, view);
  return OK;
}

function renameIfAbsent(args: Args, session: Session, view: View): Reply {
  const [item, to] = renamed(args, session, view);
  return integer(!view.has(to) && move(item, to, view));
}

function renamed([, from, to]: Args, session: Session, view: View): [Item, string] {
  const item = view.get(toKey(from, session));
  if (item === undefined) throw new ReplyError("ERR no such key");
  return [item, toKey(to, session)];
}

function moveToDatabase(args: Args, session: Session, view: View): Reply {
  const [from, to] = moved(args, session);
  if (from === to) throw new ReplyError(SAME);
  const item = view.get(from);
  return integer(item !== undefined && !view.has(to) && move(item, to, view));
}

function move(item: Item, to: string, view: View): true {
  view.put(to, item, item.expiresAtMs);
  view.delete(item.key);
  return true;
}

function copy(args: Args, session: Session, view: View): Reply {
  const [from, to] = copied(args, session);
  if (from === to) throw new ReplyError(SAME);
  const item = view.get(from);
  if (item === undefined || (view.has(to) && !copyOptions(args, session).replaces)) {
    return integer(0);
  }
  if (isCollection(item.type)) {
    const members = new Collection(view, from, item.type).slice();
    // The copy starts from the same metadata and TTL, and then gets its own ID.
    view.put(to, item, item.expiresAtMs);
    new Collection(view, to, item.type).replace(members);
  } else view.put(to, item, item.expiresAtMs);
  return integer(1);
}

function copied(args: Args, session: Session): [string, string] {
  const { database } = copyOptions(args, session);
  return [toKey(args[1], session), storedKey(database, toClientKey(args[2]))];
}

function moved([, key, database]: Args, session: Session): [string, string] {
  return [toKey(key, session), storedKey(toDatabase(database), toClientKey(key))];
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
