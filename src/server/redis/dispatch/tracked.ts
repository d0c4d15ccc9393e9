/**
 * Registers the keys that a connection with CLIENT TRACKING reads, before the reads are forwarded.
 */

import { cachingAnswerOf } from "../commands/clients/tracking.ts";
import { toKey } from "../commands/toolkit/arguments.ts";
import { keyArguments } from "../commands/toolkit/plans.ts";
import type { Client, Queue } from "../session/client.ts";
import { ANY_PARTITION, type Tracker } from "../tracking/tracker.ts";

/**
 * Registers the reads of the commands that share one reply. Commands that are put back are
 * registered again.
 */
export function track(tracker: Tracker, commands: Queue["commands"], client: Client): void {
  const { mode } = tracker;
  let { caching } = tracker;
  let isInMulti = client.queue !== undefined;
  const queued = commands[0]?.command.typed === "EXEC" ? (client.queue?.commands ?? []) : [];
  tracker.writing = [];
  for (const { command, args } of queued.concat(commands)) {
    const { kind, needs, typed } = command;
    const isTracked = mode.optin ? caching : !(mode.optout && caching);
    if (kind === "script") {
      if (isTracked) tracker.begins(ANY_PARTITION);
    } else if (kind === "node") {
      if (typed === "CLIENT CACHING") caching ||= args[2]?.toLowerCase() === cachingAnswerOf(mode);
      isInMulti = typed === "MULTI" || (isInMulti && typed !== "EXEC" && typed !== "DISCARD");
    } else if (needs === "write") {
      for (const name of keyArguments(command, args)) tracker.writing.push(name);
    } else if (isTracked) {
      for (const name of keyArguments(command, args)) {
        tracker.begins(client.keyspace.partitionOf(toKey(name, client)));
        tracker.reads(name);
      }
    }
    // As in Redis, CLIENT CACHING applies to a whole transaction, and other CLIENT commands do not
    // reset it.
    caching &&= isInMulti || typed.startsWith("CLIENT ");
  }
  tracker.cachingNext = caching;
  client.reads.isTracked = tracker.isReading;
}
