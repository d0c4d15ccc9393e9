/** Commands that move or copy a key of any type. */
import { Collection } from "../../engine/types/collection.ts";
import type { Item, View } from "../../engine/view.ts";
import { storedKey } from "../../entries/databases.ts";
import { isCollection } from "../../entries/value.ts";
import { toClientKey, toDatabase, toKey } from "../arguments.ts";
import type { Command, Commands } from "../client.ts";
import { syntaxError } from "../errors.ts";
import type { Args } from "../parser.ts";
import { integer, OK, type Reply, ReplyError } from "../reply.ts";
import type { Session } from "../session.ts";
import { atLeader } from "./shapes.ts";

const SAME = "ERR source and destination objects are the same";

export const KEYS: Commands = {
  rename: renaming((item, to, view) => {
    if (item.key !== to) move(item, to, view);
    return OK;
  }),
  renamenx: renaming((item, to, view) => integer(!view.has(to) && move(item, to, view))),
  copy: atLeader({ arity: -3, needs: "write", keys: [1, 2, 1], keysUsed: copied, evaluate: copy }),
  move: atLeader({
    arity: 3,
    needs: "write",
    keys: [1, 1, 1],
    keysUsed: moved,
    evaluate(args, session, view) {
      const [from, to] = moved(args, session);
      if (from === to) throw new ReplyError(SAME);
      const item = view.get(from);
      return integer(item !== undefined && !view.has(to) && move(item, to, view));
    },
  }),
};

function renaming(rename: (item: Item, to: string, view: View) => Reply): Command {
  return atLeader({
    arity: 3,
    needs: "write",
    keys: [1, 2, 1],
    evaluate([, from, to], session, view) {
      const item = view.get(toKey(from, session));
      if (item === undefined) throw new ReplyError("ERR no such key");
      return rename(item, toKey(to, session), view);
    },
  });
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
