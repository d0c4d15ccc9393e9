/** XINFO, which describes streams, their consumer groups and their consumers. */
import { ConsumerGroup, groupsOf } from "#core/engine/types/consumer-group.ts";
import type { Stream } from "#core/engine/types/streams.ts";
import { RECORDS } from "#core/entries/collections/group-records.ts";
import { MIN_ID, type StreamEntry } from "#core/entries/collections/stream-entry.ts";
import { badSubcommand } from "../../resp/errors.ts";
import type { Args } from "../../resp/parser.ts";
import {
  array,
  echoed,
  fail,
  fromBytes,
  integer,
  map,
  nil,
  type Protocol,
  type Reply,
} from "../../resp/reply.ts";
import type { ViewCommand } from "../../session/client.ts";
import { toInteger } from "../toolkit/arguments.ts";
import { inGroup, reads, SECOND_KEY } from "../toolkit/shapes.ts";
import { existing, toName } from "./stream-groups.ts";
import { msSince } from "./stream-pending.ts";
import { entriesOf, entryBytes } from "./stream-reads.ts";
import { idBulk, openStream } from "./streams.ts";

export const STREAM_INFO = inGroup("stream", {
  xinfo: {
    summary: "Describes streams and their groups.",
    since: "5.0.0",
    helpSince: "5.0.0",
  },
  "xinfo|stream": {
    summary: "Describes a stream, optionally with all its groups.",
    syntax: "key [FULL [COUNT count]]",
    since: "5.0.0",
    // Runs at the leader, because only the leader knows when consumers last polled.
    ...describing(-3, describeStream, { local: false }),
  },
  "xinfo|consumers": {
    summary: "Reports each consumer's idle time and number of pending entries.",
    syntax: "key group",
    since: "5.0.0",
    ...describing(4, describeConsumers, { local: false }),
  },
  "xinfo|groups": {
    summary: "Reports each group's position, lag and number of pending entries.",
    syntax: "key",
    since: "5.0.0",
    ...describing(3, (stream, _, protocol) => {
      const describe = (group: ConsumerGroup) =>
        map(protocol, {
          name: echoed(group.name),
          consumers: integer(group.countConsumers()),
          pending: integer(group.countPending()),
          ...positionOf(group, protocol),
        });
      return array(groupsOf(stream).map(describe));
    }),
  },
});

function describing(arity: number, describe: typeof describeStream, more?: Partial<ViewCommand>) {
  const evaluate: ViewCommand["evaluate"] = (args, session, view) => {
    const stream = openStream(args[2], session, view);
    if (!stream.exists) fail("no such key");
    return describe(stream, args, session.protocol);
  };
  return reads(arity, evaluate, { ...SECOND_KEY, ...more });
}

function describeConsumers(stream: Stream, args: Args, protocol: Protocol): Reply {
  const nowMs = stream.view.timeOfDayMs;
  const group = existing(new ConsumerGroup(stream, toName(args[3])), args);
  const consumers = group.consumers().map(({ name, seenAtMs, activeAtMs }) =>
    map(protocol, {
      name: echoed(name),
      pending: integer(group.countPending(name)),
      idle: integer(msSince(seenAtMs, nowMs)),
      inactive: integer(activeAtMs === undefined ? -1 : msSince(activeAtMs, nowMs)),
    }),
  );
  return array(consumers.toArray());
}

function positionOf({ position, lag }: ConsumerGroup, protocol: Protocol) {
  const known = (count: number | undefined) =>
    count === undefined ? nil(protocol) : integer(count);
  const { lastId, entriesRead } = position;
  return {
    "last-delivered-id": idBulk(lastId),
    "entries-read": known(entriesRead),
    lag: known(lag),
  };
}

function describeStream(stream: Stream, args: Args, protocol: Protocol): Reply {
  const { length, history, firstId = MIN_ID } = stream;
  const common = {
    length: integer(length),
    // There is no radix tree, but some libraries expect these fields.
    "radix-tree-keys": integer(0),
    "radix-tree-nodes": integer(0),
    "last-generated-id": idBulk(history.lastId),
    "max-deleted-entry-id": idBulk(history.maxDeletedId),
    "entries-added": integer(history.entriesAdded),
    "recorded-first-entry-id": idBulk(firstId),
  };
  if (args.length > 3) {
    const count = parseFull(args);
    const groups = array(groupsOf(stream).map((group) => fullGroup(group, count, protocol)));
    const entries = entriesOf(stream.entriesAfter(MIN_ID, count));
    return map(protocol, { ...common, entries, groups });
  }
  const at = (rank: number) =>
    length === 0
      ? nil(protocol)
      : fromBytes(entryBytes(stream.entries(rank, rank + 1)[0] as StreamEntry));
  const groups = integer(stream.countRecords(RECORDS.groups));
  return map(protocol, { ...common, groups, "first-entry": at(0), "last-entry": at(length - 1) });
}

/** Parses `FULL [COUNT count]`, and returns the limit for each list of entries. */
function parseFull(args: Args): number {
  const options = args.slice(3, 5).join(" ").toUpperCase();
  if (options !== (args.length === 6 ? "FULL COUNT" : "FULL")) throw badSubcommand(args);
  const count = toInteger(args[5] ?? "-1");
  return count < 0 ? 10 : count || Infinity;
}

function fullGroup(group: ConsumerGroup, count: number, protocol: Protocol): Reply {
  const pendingOf = (owner?: string) => {
    const rows = group.pending(MIN_ID, owner).map(({ id, consumer, deliveredAtMs, deliveries }) => {
      const named = owner === undefined ? [echoed(consumer)] : [];
      return array([idBulk(id), ...named, integer(deliveredAtMs), integer(deliveries)]);
    });
    const pending = array(rows.take(count).toArray());
    return { "pel-count": integer(group.countPending(owner)), pending };
  };
  const consumers = Array.from(group.consumers(), ({ name, seenAtMs, activeAtMs = -1 }) =>
    map(protocol, {
      name: echoed(name),
      "seen-time": integer(seenAtMs),
      "active-time": integer(activeAtMs),
      ...pendingOf(name),
    }),
  );
  const fields = { name: echoed(group.name), ...positionOf(group, protocol), ...pendingOf() };
  return map(protocol, { ...fields, consumers: array(consumers) });
}
