/** Commands that manage consumer groups, and read from them. */
import { refusal } from "#base/errors.ts";
import { isTouchesTooMuch } from "#core/contracts/requests/transaction.ts";
import { ConsumerGroup } from "#core/engine/types/consumer-group.ts";
import type { View } from "#core/engine/view.ts";
import { GROUP_NAME_BYTES_MAX } from "#core/entries/collections/group-records.ts";
import { nextId, type StreamEntry, type StreamId } from "#core/entries/collections/stream-entry.ts";
import { badSubcommand, exceedsLimit } from "../../resp/errors.ts";
import type { Args } from "../../resp/parser.ts";
import { fail, integer, OK, type Reply, ReplyError } from "../../resp/reply.ts";
import type { Command, Session } from "../../session/client.ts";
import { toInteger, toKey } from "../toolkit/arguments.ts";
import { changes, type EventRule, OWN_EVENTS } from "../toolkit/events.ts";
import { type Evaluate, inGroup, movableKeys, SECOND_KEY, writes } from "../toolkit/shapes.ts";
import { byStream, parseRead } from "./stream-reads.ts";
import { openStream, toId, toIdOrEnd } from "./streams.ts";

/**
 * The most pending entries that one command drops. Each is stored as two collection
 * members, and a request may write only so many.
 */
const DROPPED_MAX = 450_000;

export const STREAM_GROUPS = inGroup("stream", {
  xgroup: {
    summary: "Manages consumer groups.",
    since: "5.0.0",
    helpSince: "5.0.0",
  },
  "xgroup|create": {
    summary: "Adds a group that delivers the entries after an ID, or with $, only future ones.",
    syntax: "key group id [MKSTREAM] [ENTRIESREAD entries-read]",
    since: "5.0.0",
    keyFlags: ["RW insert"],
    ...writes(-5, changes("t xgroup-create"), create, SECOND_KEY),
  },
  "xgroup|setid": {
    summary: "Makes a group continue after an ID.",
    syntax: "key group id [ENTRIESREAD entries-read]",
    since: "5.0.0",
    keyFlags: ["RW update"],
    removes: true,
    ...writes(-5, changes("t xgroup-setid"), setId, SECOND_KEY),
  },
  "xgroup|destroy": {
    summary: "Removes a group with its consumers and pending entries.",
    syntax: "key group",
    since: "5.0.0",
    keyFlags: ["RW delete"],
    removes: true,
    ...managing(4, changes("t xgroup-destroy"), (group) => {
      if (group.exists) droppable(group).destroy();
      return group.exists;
    }),
  },
  "xgroup|createconsumer": {
    summary: "Adds a consumer without reading.",
    syntax: "key group consumer",
    since: "6.2.0",
    keyFlags: ["RW insert"],
    // ConsumerGroup itself sends this command's event, because several commands create consumers.
    ...managing(5, OWN_EVENTS, (group, args) => {
      const isNew = !existing(group, args).hasConsumer(toName(args[4]));
      if (isNew) group.setSeen(toName(args[4]), group.stream.view.timeOfDayMs);
      return isNew;
    }),
  },
  "xgroup|delconsumer": {
    summary: "Removes a consumer with its pending entries.",
    syntax: "key group consumer",
    since: "5.0.0",
    keyFlags: ["RW delete"],
    removes: true,
    ...managing(5, changes("t xgroup-delconsumer"), (group, args) =>
      droppable(existing(group, args), toName(args[4])).deleteConsumer(toName(args[4])),
    ),
  },
  xreadgroup: {
    summary: "Delivers new entries if the ID is >, or else the consumer's pending ones.",
    syntax:
      "GROUP group consumer [COUNT count] [BLOCK milliseconds] [NOACK] STREAMS key [key ...] " +
      "id [id ...]",
    since: "5.0.0",
    keyFlags: ["RO access"],
    removes: true,
    ...writes(-7, OWN_EVENTS, read, {
      ...movableKeys((args) => parseRead(args, true).names),
      blocking: {
        type: "stream",
        timeoutMs: (args) => parseRead(args, true).timeoutMs,
        group: (args) => parseRead(args, true).group,
      },
    }),
  },
});

export function toName(arg = ""): string {
  if (arg.length <= GROUP_NAME_BYTES_MAX) return arg;
  fail("The name of a group or consumer has over 1,024 bytes; shorten it.");
}

/** Throws unless the group that a subcommand names exists. */
export function existing(group: ConsumerGroup, [, , key]: Args): ConsumerGroup {
  if (group.exists) return group;
  throw new ReplyError(`NOGROUP No such consumer group '${group.name}' for key name '${key}'`);
}

export function noKeyOrGroup(key: string | undefined, group: string, where = ""): ReplyError {
  return new ReplyError(`NOGROUP No such key '${key}' or consumer group '${group}'${where}`);
}

function droppable(group: ConsumerGroup, consumer?: string): ConsumerGroup {
  const count = group.countPending(consumer);
  if (count <= DROPPED_MAX) return group;
  fail(
    `This would drop ${count} pending entries, but the limit is ${DROPPED_MAX}; ` +
      "acknowledge some with XACK first, or delete the stream.",
  );
}

function managing(
  arity: number,
  rule: EventRule,
  run: (group: ConsumerGroup, args: Args) => number | boolean,
): Command {
  const evaluate: Evaluate = (args, session, view) => integer(run(open(args, session, view), args));
  return writes(arity, rule, evaluate, SECOND_KEY);
}

function open(args: Args, session: Session, view: View, creates = false): ConsumerGroup {
  const stream = openStream(args[2], session, view);
  if (stream.exists || creates) return new ConsumerGroup(stream, toName(args[3]));
  fail(
    "The XGROUP subcommand requires the key to exist. Note that for CREATE you may want to " +
      "use the MKSTREAM option to create an empty stream automatically.",
  );
}

function create(args: Args, session: Session, view: View): Reply {
  const { creates, entriesRead } = parseOptions(args, true);
  const group = open(args, session, view, creates);
  const { stream } = group;
  const lastId = args[4] === "$" ? stream.lastId : toId(args[4]);
  if (group.exists) throw new ReplyError("BUSYGROUP Consumer Group name already exists");
  // An empty update creates the stream if it is missing. If an earlier release wrote the stream,
  // the update initializes its entry count.
  stream.update({});
  group.position = { lastId, entriesRead };
  return OK;
}

function setId(args: Args, session: Session, view: View): Reply {
  const { entriesRead } = parseOptions(args, false);
  const group = existing(open(args, session, view), args);
  const lastId = args[4] === "$" ? group.stream.lastId : toIdOrEnd(args[4]);
  group.position = { lastId, entriesRead };
  return OK;
}

function parseOptions(args: Args, mayCreate: boolean) {
  let creates = false;
  let entriesRead = -1;
  for (let at = 5; at < args.length; at++) {
    const option = args[at]?.toUpperCase();
    if (option === "MKSTREAM" && mayCreate) creates = true;
    else if (option === "ENTRIESREAD" && ++at < args.length) entriesRead = toInteger(args[at]);
    else throw badSubcommand(args);
    if (entriesRead < -1) fail("value for ENTRIESREAD must be positive or -1");
  }
  return { creates, entriesRead: entriesRead < 0 ? undefined : entriesRead };
}

type Reading = ReturnType<typeof parseRead> & { readonly nowMs: number };

function read(args: Args, session: Session, view: View): Reply {
  const reading = { ...parseRead(args, true), nowMs: view.timeOfDayMs };
  const { names, ids } = reading;
  toName(reading.consumer);
  // All arguments are checked before anything is delivered. A key may be named twice.
  const groups = new Map<string, ConsumerGroup>();
  const sources = names.flatMap((name, at) => {
    if (view.hides(toKey(name, session))) return [];
    const group =
      groups.get(name) ?? new ConsumerGroup(openStream(name, session, view), toName(reading.group));
    if (!group.exists) throw noKeyOrGroup(name, group.name, " in XREADGROUP with GROUP option");
    if (ids[at] === "$" || ids[at] === "+") {
      throw new ReplyError(NO_LAST_ID.replaceAll("$", ids[at]));
    }
    groups.set(name, group);
    return { name, group, after: ids[at] === ">" ? undefined : toId(ids[at]) };
  });
  const found = sources.flatMap(({ name, group, after }) => {
    const entries = deliver(group, after, reading);
    const hasFound = entries.length > 0;
    if (hasFound && !after && reading.needsAck) group.setActive(reading.consumer, reading.nowMs);
    else group.setSeen(reading.consumer, reading.nowMs, hasFound);
    return hasFound || after ? { name, entries } : [];
  });
  return byStream(found, session);
}

/** A short reply would look like the end of the stream, so a read is complete or refused. */
function deliver(group: ConsumerGroup, after: StreamId | undefined, reading: Reading) {
  try {
    return after ? deliverAgain(group, after, reading) : deliverNew(group, reading);
  } catch (error) {
    // A request that lacks only memory for its reply is repeated with more.
    if (!exceedsLimit(error) || isTouchesTooMuch(error)) throw error;
    throw refusal(
      "too_large",
      "There are too many entries to deliver, so nothing was changed; read fewer with COUNT.",
    );
  }
}

function deliverNew(group: ConsumerGroup, reading: Reading): StreamEntry[] {
  const { consumer, count, needsAck, nowMs } = reading;
  const entries = group.takeNew(count, needsAck);
  const delivery = { consumer, deliveredAtMs: nowMs, deliveries: 1 };
  if (needsAck) for (const { id } of entries) group.deliver(id, delivery);
  return entries;
}

/** Delivers the consumer's own pending entries again. A deleted entry has no fields. */
function deliverAgain(
  group: ConsumerGroup,
  after: StreamId,
  { consumer, count, nowMs }: Reading,
): StreamEntry[] {
  const from = nextId(after);
  const pending = from ? group.pending(from, consumer).take(count).toArray() : [];
  return pending.map(({ id, deliveries }) => {
    const entry = group.stream.entry(id);
    if (entry) group.deliver(id, { consumer, deliveredAtMs: nowMs, deliveries: deliveries + 1 });
    return entry ?? { id, fields: [] };
  });
}

const NO_LAST_ID =
  "ERR The $ ID is meaningless in the context of XREADGROUP: you want to read the history of " +
  "this consumer by specifying a proper ID, or use the > ID to get new messages. The $ ID would " +
  "just return an empty result set.";
