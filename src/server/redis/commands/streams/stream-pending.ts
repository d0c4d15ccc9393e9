/** Commands on the pending entries of a consumer group. */
import { ConsumerGroup, type PendingEntry } from "#core/engine/types/consumer-group.ts";
import type { View } from "#core/engine/view.ts";
import {
  compareIds,
  MIN_ID,
  nameOfId,
  parseId,
  type StreamEntry,
  type StreamId,
} from "#core/entries/collections/stream-entry.ts";
import { syntaxError } from "../../resp/errors.ts";
import type { Args } from "../../resp/parser.ts";
import { array, echoed, fail, integer, nil, type Reply, ReplyError } from "../../resp/reply.ts";
import type { Session } from "../../session/client.ts";
import { lengthOf } from "../collections/collection-parts.ts";
import { toInteger } from "../toolkit/arguments.ts";
import { OWN_EVENTS } from "../toolkit/events.ts";
import { inGroup, reads, writes } from "../toolkit/shapes.ts";
import { noKeyOrGroup, toName } from "./stream-groups.ts";
import { entriesOf, toEnd, toStart } from "./stream-reads.ts";
import { idBulk, openStream, toId } from "./streams.ts";

/** XAUTOCLAIM looks at this many pending entries for each one that it may claim. */
const SCANNED_PER_CLAIM = 10;

export const STREAM_PENDING = inGroup("stream", {
  xack: {
    summary: "Marks pending entries as processed.",
    syntax: "key group id [id ...]",
    since: "5.0.0",
    fast: true,
    keyFlags: ["RW update"],
    removes: true,
    ...writes(-4, OWN_EVENTS, (args, session, view) => {
      const group = new ConsumerGroup(openStream(args[1], session, view), toName(args[2]));
      const ids = group.exists ? args.slice(3).map((arg) => toId(arg)) : [];
      return integer(ids.filter((id) => group.acknowledge(id)).length);
    }),
  },
  xpending: {
    summary: "Counts or lists the entries that were delivered but not acknowledged.",
    syntax: "key group [[IDLE min-idle-time] start end count [consumer]]",
    since: "5.0.0",
    // Runs at the leader, because idle times refer to the leader's wall clock.
    ...reads(-3, listPending, { local: false }),
  },
  xclaim: {
    summary: "Takes over these pending entries.",
    syntax:
      "key group consumer min-idle-time id [id ...] [IDLE ms] [TIME unix-time-milliseconds] " +
      "[RETRYCOUNT count] [FORCE] [JUSTID] [LASTID lastid]",
    since: "5.0.0",
    fast: true,
    keyFlags: ["RW update"],
    removes: true,
    ...writes(-6, OWN_EVENTS, claimNamed),
  },
  xautoclaim: {
    summary: "Takes over pending entries that have been idle for long enough.",
    syntax: "key group consumer min-idle-time start [COUNT count] [JUSTID]",
    since: "6.2.0",
    fast: true,
    keyFlags: ["RW delete"],
    removes: true,
    ...writes(-6, OWN_EVENTS, claimOldest),
  },
});

function listPending(args: Args, session: Session, view: View): Reply {
  if (args.length === 3) return summary(open(args, session, view), session);
  return array(view.work.passing(args, () => rowsOf(args, session, view), lengthOf));
}

/** Returns the elapsed time, at least 0: `timeMs` may be from a leader whose clock was ahead. */
export function msSince(timeMs: number, nowMs: number): number {
  return Math.max(0, nowMs - timeMs);
}

function open([, key, name]: Args, session: Session, view: View): ConsumerGroup {
  const group = new ConsumerGroup(openStream(key, session, view), toName(name));
  if (group.exists) return group;
  throw noKeyOrGroup(key, group.name);
}

function summary(group: ConsumerGroup, { protocol }: Session): Reply {
  const count = group.countPending();
  if (count === 0) return array([integer(0), nil(protocol), nil(protocol), nil(protocol, "*")]);
  const idAt = (rank: number) => idBulk(group.pending(MIN_ID, undefined, rank).next().value.id);
  const owners = group.consumers().flatMap(({ name }) => {
    const owned = group.countPending(name);
    return owned === 0 ? [] : [array([echoed(name), echoed(String(owned))])];
  });
  return array([integer(count), idAt(0), idAt(count - 1), array(owners.toArray())]);
}

function rowsOf(args: Args, session: Session, view: View): Reply[] {
  if (args.length < 6 || args.length > 9) throw syntaxError();
  const hasIdle = args[3]?.toUpperCase() === "IDLE";
  const idleMsMin = hasIdle ? toInteger(args[4]) : 0;
  const [first, last, limit, owner] = args.slice(hasIdle ? 5 : 3);
  if (limit === undefined) throw syntaxError();
  const count = toInteger(limit);
  const start = toStart(first);
  const end = toEnd(last);
  const rows: Reply[] = [];
  const pending = open(args, session, view).pending(start, owner && toName(owner));
  while (rows.length < count) {
    // Do not count this read toward the reply's size, because IDLE may filter the entry out. Only
    // the returned rows count.
    const entry = view.work.unheld(() => pending.next());
    if (entry.done || compareIds(entry.value.id, end.id) >= (end.isExclusive ? 0 : 1)) break;
    const { id, consumer, deliveredAtMs, deliveries } = entry.value;
    const idleMs = msSince(deliveredAtMs, view.timeOfDayMs);
    if (idleMs < idleMsMin) continue;
    const row = array([idBulk(id), echoed(consumer), integer(idleMs), integer(deliveries)]);
    rows.push(row);
    view.work.touched(row.length);
    view.work.checkTouched();
  }
  return rows;
}

interface Claim {
  readonly consumer: string;
  readonly idleMsMin: number;
  readonly nowMs: number;
  deliveredAtMs: number;
  /** Replaces the number of deliveries, unless it is negative. */
  deliveries: number;
  /** Whether an entry that is not pending may be claimed. */
  forces: boolean;
  onlyIds: boolean;
}

function toClaim([name = "", , , consumer, idle]: Args, { timeOfDayMs: nowMs }: View): Claim {
  const invalid = `ERR Invalid min-idle-time argument for ${name.toUpperCase()}`;
  const defaults = { nowMs, deliveredAtMs: nowMs, deliveries: -1, forces: false, onlyIds: false };
  return { consumer: toName(consumer), idleMsMin: toInteger(idle, invalid), ...defaults };
}

type Outcome = "claimed" | "deleted" | "left";

/** Claims one entry. If it was deleted from the stream, it stops being pending instead. */
function claimOne(group: ConsumerGroup, id: StreamId, claim: Claim): Outcome {
  if (group.stream.lengthOf(nameOfId(id)) === undefined) {
    group.acknowledge(id);
    return "deleted";
  }
  const old = group.deliveryOf(id);
  if (old ? msSince(old.deliveredAtMs, claim.nowMs) < claim.idleMsMin : !claim.forces)
    return "left";
  const counted = (old?.deliveries ?? 1) + (claim.onlyIds ? 0 : 1);
  group.deliver(id, { ...claim, deliveries: claim.deliveries < 0 ? counted : claim.deliveries });
  group.setActive(claim.consumer, claim.nowMs);
  return "claimed";
}

function claimedOf({ stream }: ConsumerGroup, ids: readonly StreamId[], { onlyIds }: Claim): Reply {
  return onlyIds
    ? array(ids.map(idBulk))
    : entriesOf(ids.map((id) => stream.entry(id) as StreamEntry));
}

function claimNamed(args: Args, session: Session, view: View): Reply {
  const group = open(args, session, view);
  const claim = toClaim(args, view);
  const { nowMs } = claim;
  const ids: StreamId[] = [];
  let at = 5;
  let lastId = MIN_ID;
  for (; parseId(args[at] ?? ""); at++) ids.push(toId(args[at]));
  for (; at < args.length; at++) {
    const option = args[at]?.toUpperCase();
    const valued = at + 1 < args.length ? option : "";
    const number = () => toInteger(args[++at], `ERR Invalid ${option} option argument for XCLAIM`);
    if (option === "FORCE") claim.forces = true;
    else if (option === "JUSTID") claim.onlyIds = true;
    else if (valued === "IDLE") claim.deliveredAtMs = nowMs - number();
    else if (valued === "TIME") claim.deliveredAtMs = number();
    else if (valued === "RETRYCOUNT") claim.deliveries = number();
    else if (valued === "LASTID") lastId = toId(args[++at]);
    else fail(`Unrecognized XCLAIM option '${args[at]}'`);
  }
  if (claim.deliveredAtMs < 0 || claim.deliveredAtMs > nowMs) claim.deliveredAtMs = nowMs;
  if (compareIds(lastId, group.position.lastId) > 0) group.position = { ...group.position, lastId };
  group.setSeen(claim.consumer, nowMs);
  const claimed = ids.filter((id) => claimOne(group, id, claim) === "claimed");
  return claimedOf(group, claimed, claim);
}

function claimOldest(args: Args, session: Session, view: View): Reply {
  const claim = toClaim(args, view);
  const start = toStart(args[5]);
  let count = 100;
  for (let at = 6; at < args.length; at++) {
    const option = args[at]?.toUpperCase();
    if (option === "JUSTID") claim.onlyIds = true;
    else if (option === "COUNT" && ++at < args.length) count = toInteger(args[at], BAD_COUNT);
    else throw syntaxError();
    if (count < 1 || count >= 2 ** 59) throw new ReplyError(BAD_COUNT);
  }
  const group = open(args, session, view);
  group.setSeen(claim.consumer, claim.nowMs);
  const ids: Record<Outcome, StreamId[]> = { claimed: [], deleted: [], left: [] };
  const scannedMax = SCANNED_PER_CLAIM * count;
  const pending = group
    .pending(start)
    .take(scannedMax + 1)
    .toArray();
  let at = 0;
  for (; at < Math.min(scannedMax, pending.length) && at - ids.left.length < count; at++) {
    const { id } = pending[at] as PendingEntry;
    ids[claimOne(group, id, claim)].push(id);
  }
  const cursor = idBulk(pending[at]?.id ?? MIN_ID);
  return array([cursor, claimedOf(group, ids.claimed, claim), array(ids.deleted.map(idBulk))]);
}

const BAD_COUNT = "ERR COUNT must be > 0";
