/** DUMP and RESTORE, which exchange a value of any type with Redis in the RDB format. */
import { hasIds } from "#base/keyspace/collection-types.ts";
import type { ExpiryTime } from "#core/contracts/requests/operations.ts";
import { handlerOf } from "#core/engine/operations/table.ts";
import { Collection } from "#core/engine/types/collection.ts";
import { Hash } from "#core/engine/types/hashes.ts";
import { allOf, asAdded } from "#core/engine/types/member-order.ts";
import { Stream } from "#core/engine/types/streams.ts";
import { bytesOfItem } from "#core/engine/types/strings.ts";
import type { Item, View } from "#core/engine/view.ts";
import { RECORDS } from "#core/entries/collections/group-records.ts";
import { isCollection, sliceOf } from "#core/entries/formats/value.ts";
import { isForeign, isKnownVersion } from "../../../redis-files/rdb/format.ts";
import { openPayload } from "../../../redis-files/rdb/read-dump.ts";
import { readWhole } from "../../../redis-files/rdb/read-whole.ts";
import { writeDump, writePackedSetDump } from "../../../redis-files/rdb/write-dump.ts";
import { operationOf } from "../../../redis-files/record-operations.ts";
import { RedisFileError, type WholeValue } from "../../../redis-files/records.ts";
import { loadedHistoryOf, unixMsOf } from "../../../redis-files/stored-records.ts";
import { syntaxError } from "../../resp/errors.ts";
import type { Args } from "../../resp/parser.ts";
import { echoed, fail, nil, OK, type Reply, ReplyError } from "../../resp/reply.ts";
import type { Session } from "../../session/client.ts";
import { toExpiry, toInteger, toKey } from "../toolkit/arguments.ts";
import { OWN_EVENTS } from "../toolkit/events.ts";
import { inGroup, reads, writes } from "../toolkit/shapes.ts";

const FREQUENCY_MAX = 255;

const RESTORE = {
  syntax: "key ttl serialized-value [REPLACE] [ABSTTL] [IDLETIME seconds] [FREQ frequency]",
  categories: ["keyspace", "dangerous"],
  keyFlags: ["OW update"],
  ...writes(-4, OWN_EVENTS, restore),
} as const;

export const DUMPS = inGroup("generic", {
  dump: {
    summary: "Returns a value in the format that RESTORE takes.",
    syntax: "key",
    since: "2.6.0",
    // DUMP runs at the leader, because only the leader knows the Unix times at which fields expire.
    ...reads(2, dump, { local: false }),
  },
  restore: {
    summary: "Creates a key from what DUMP has returned.",
    since: "2.6.0",
    ...RESTORE,
  },
  "restore-asking": {
    summary: "Like RESTORE. A node of a Redis Cluster sends it for MIGRATE.",
    since: "3.0.0",
    group: "server",
    ...RESTORE,
  },
});

function dump([, name]: Args, session: Session, view: View): Reply {
  const item = view.live(view.header(toKey(name, session)));
  const payload = item && payloadOf(item, view);
  session.server.counts[payload === undefined ? "misses" : "hits"] += 1;
  return payload === undefined ? nil(session.protocol) : echoed(payload);
}

/** Returns undefined for a hash whose fields have all expired. */
function payloadOf(item: Item, view: View): string | undefined {
  const { key, type } = item;
  if (!isCollection(type)) {
    const bytes = bytesOfItem(view, item);
    view.work.touched(bytes.length);
    view.work.checkTouched();
    return writeDump({ kind: "string", value: sliceOf(bytes, 0, bytes.length) });
  }
  if (hasIds(type)) return writeDump(wholeStream(new Stream(view, key)));
  const collection = type === "hash" ? new Hash(view, key) : new Collection(view, key, type);
  const { clockOriginMs } = view;
  const members = allOf(collection).map((member) => {
    const expiresAtMs = unixMsOf(member, clockOriginMs);
    return expiresAtMs === undefined ? member : { ...member, expiresAtMs };
  });
  if (type === "set" && collection.isPacked) {
    const names = members.map(({ name }) => name);
    if (asAdded(names).some((name, at) => name !== names[at])) return writePackedSetDump(names);
  }
  return members.length === 0 ? undefined : writeDump({ kind: "members", type, members });
}

function wholeStream(stream: Stream): WholeValue {
  const members = stream.slice();
  const add = (start: string) => {
    stream.view.work.expectReads(stream.countRecords(start));
    for (const { name, value } of stream.records(start)) {
      members.push({ name: start + name, value });
    }
  };
  add(RECORDS.groups);
  for (const { name: group } of stream.records(RECORDS.groups)) {
    add(RECORDS.consumers(group));
    add(RECORDS.pending(group));
  }
  return { kind: "members", type: stream.type, members, history: loadedHistoryOf(stream.history) };
}

/** Runs RESTORE. The checks are in Redis's order, so that the same error wins. */
function restore(args: Args, session: Session, view: View): Reply {
  const [, name, ttl = "", payload = ""] = args;
  const { replaces, isAbsolute } = restoreOptions(args);
  const key = toKey(name, session);
  const exists = view.has(key);
  if (exists && !replaces) throw new ReplyError("BUSYKEY Target key name already exists.");
  if (toInteger(ttl) < 0) fail("Invalid TTL value, must be >= 0");
  const ttlMs = toExpiry(ttl, isAbsolute ? "PXAT" : "PX", "restore") || undefined;
  const whole = decode(payload, session, view);
  // Delete even an expired key that is still stored, which also sends the event of its expiry.
  if (view.header(key)?.value !== undefined) view.delete(key);
  if (!view.hasPassed(ttlMs)) store(whole, { key, ttlMs }, view);
  else if (exists) view.events?.add("g del", key);
  return OK;
}

/** IDLETIME and FREQ are only checked, because kvnode keeps neither for a key. */
function restoreOptions(args: Args) {
  const options = { replaces: false, isAbsolute: false };
  let hint: "IDLETIME" | "FREQ" | undefined;
  for (let at = 4; at < args.length; at++) {
    const option = args[at]?.toUpperCase();
    const hasValue = at + 1 < args.length;
    if (option === "REPLACE") options.replaces = true;
    else if (option === "ABSTTL") options.isAbsolute = true;
    else if (option === "IDLETIME" && hasValue && hint !== "FREQ") {
      hint = option;
      if (toInteger(args[++at]) < 0) fail("Invalid IDLETIME value, must be >= 0");
    } else if (option === "FREQ" && hasValue && hint !== "IDLETIME") {
      hint = option;
      const frequency = toInteger(args[++at]);
      if (frequency < 0 || frequency > FREQUENCY_MAX) {
        fail(`Invalid FREQ value, must be >= 0 and <= ${FREQUENCY_MAX}`);
      }
    } else throw syntaxError();
  }
  return options;
}

function decode(bytes: string, { server }: Session, { work }: View): WholeValue {
  work.scanned(bytes.length);
  const payload = openPayload(bytes);
  if (!payload?.hasChecksum || !isKnownVersion(payload.version)) {
    fail("DUMP payload version or checksum are wrong");
  }
  if (isForeign(payload.body[0], payload.version)) {
    fail("Bad data format: kvnode has no modules or arrays; keep this key in Redis.");
  }
  try {
    return readWhole(payload, { work, maxValueBytes: server.maxValueBytes });
  } catch (error) {
    if (error instanceof RedisFileError) fail("Bad data format");
    throw error;
  }
}

function store(whole: WholeValue, to: { key: string; ttlMs: ExpiryTime | undefined }, view: View) {
  const { events, work } = view;
  const earlierEvents = events?.list.length ?? 0;
  const operation = operationOf(whole, { ...to, replaces: false });
  // Store without a size limit, because the value was already counted when it was decoded.
  work.unheld(() => handlerOf(operation.do).run(operation, view), Number.POSITIVE_INFINITY);
  // Replace the operation's events with those of Redis, which sends none for a stream's consumers,
  // and sends `new` even for a replaced key.
  events?.list.splice(earlierEvents);
  events?.add("n new", to.key);
  events?.add("g restore", to.key);
}
