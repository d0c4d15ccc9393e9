/** OBJECT. Tools show its answers beside a key, so the answers use the terms of Redis. */

import { isInteger } from "#base/numbers/integers.ts";
import { Collection } from "#core/engine/types/collection.ts";
import { bytesOfItem } from "#core/engine/types/strings.ts";
import type { Item, View } from "#core/engine/view.ts";
import { isCollection, sliceOf } from "#core/entries/formats/value.ts";
import { bulk, integer, nil, type Reply } from "../../resp/reply.ts";
import type { Command } from "../../session/client.ts";
import { toKey } from "../toolkit/arguments.ts";
import { compactEncodingOf } from "../toolkit/compact-encoding.ts";
import { counted, type Evaluate, inGroup, reads, SECOND_KEY } from "../toolkit/shapes.ts";

const EMBEDDED_BYTES_MAX = 44;
const LARGE_ENCODINGS = {
  hash: "hashtable",
  set: "hashtable",
  zset: "skiplist",
  list: "quicklist",
};

const NO_FREQUENCY =
  "-ERR An LFU maxmemory policy is not selected, access frequency not tracked. kvnode uses LRU " +
  "in place of LFU; find frequently used keys with MONITOR.\r\n";

const NO_IDLE_TIME =
  "-ERR kvnode keeps no access times; to remove unused keys, give them a TTL that each use " +
  "renews (GETEX or EXPIRE), or turn on LRU eviction.\r\n";

export const OBJECT = inGroup("generic", {
  object: {
    summary: "Describes a key in the terms of Redis.",
    since: "2.2.3",
    helpSince: "6.2.0",
  },
  "object|encoding": {
    summary: "Names the encoding that Redis would choose for a value.",
    syntax: "key",
    since: "2.2.3",
    keyFlags: ["RO"],
    ...about((item, view) => bulk(encodingOf(item, view))),
  },
  "object|refcount": {
    summary: "Returns 1 for a key that exists, because values are not shared.",
    syntax: "key",
    since: "2.2.3",
    keyFlags: ["RO"],
    ...about(() => integer(1)),
  },
  "object|idletime": {
    summary: "Fails for a key that exists, because access times are not kept.",
    syntax: "key",
    since: "2.2.3",
    keyFlags: ["RO"],
    ...about(() => NO_IDLE_TIME),
  },
  "object|freq": {
    summary: "Fails for a key that exists, because accesses are not counted.",
    syntax: "key",
    since: "4.0.0",
    keyFlags: ["RO"],
    ...about(() => NO_FREQUENCY),
  },
});

function about(describe: (item: Item, view: View) => Reply): Command {
  const evaluate: Evaluate = ([, , key], session, view) => {
    const item = view.live(view.header(toKey(key, session), false));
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
