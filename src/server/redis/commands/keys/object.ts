/** OBJECT. Tools show its answers beside a key, so they use the terms of Redis. */

import { Collection } from "#core/engine/types/collection.ts";
import { bytesOfItem } from "#core/engine/types/strings.ts";
import type { Item, View } from "#core/engine/view.ts";
import { isCollection, sliceOf } from "#core/entries/formats/value.ts";
import { bulk, integer, nil, type Reply } from "../../resp/reply.ts";
import type { Command, Commands } from "../../session/client.ts";
import { isInteger, toKey } from "../toolkit/arguments.ts";
import { compactEncodingOf } from "../toolkit/compact-encoding.ts";
import { counted, type Evaluate, reads, SECOND_KEY } from "../toolkit/shapes.ts";

const EMBEDDED_BYTES_MAX = 44;
const LARGE_ENCODINGS = {
  hash: "hashtable",
  set: "hashtable",
  zset: "skiplist",
  list: "quicklist",
};

const NO_FREQUENCY =
  "-ERR An LFU maxmemory policy is not selected, access frequency not tracked.\r\n";

export const OBJECT: Commands = {
  "object|encoding": about((item, view) => bulk(encodingOf(item, view))),
  "object|refcount": about(() => integer(1)),
  // There are no access times, and 0 keeps a tool that deletes idle keys from deleting any.
  "object|idletime": about(() => integer(0)),
  "object|freq": about(() => NO_FREQUENCY),
};

function about(describe: (item: Item, view: View) => Reply): Command {
  const evaluate: Evaluate = ([, , key], session, view) => {
    const item = view.live(view.outline(toKey(key, session), false));
    counted({ value: item?.value }, session);
    return item === undefined ? nil(session.protocol) : describe(item, view);
  };
  return reads(3, evaluate, SECOND_KEY);
}

/** The encoding that Redis would choose if it loaded this value. */
function encodingOf(item: Item, view: View): string {
  const { key, type } = item;
  if (!isCollection(type)) {
    const bytes = bytesOfItem(view, item);
    if (bytes.length > EMBEDDED_BYTES_MAX) return "raw";
    return isInteger(sliceOf(bytes, 0, bytes.length)) ? "int" : "embstr";
  }
  if (type === "stream") return type;
  return compactEncodingOf(new Collection(view, key, type)) ?? LARGE_ENCODINGS[type];
}
