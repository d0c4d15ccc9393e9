/** Watches another worker's replicas over a single line-delimited stream (`POST /watch`). */

import { elementTexts, memberTexts } from "#base/encoding/json-text.ts";
import { StreamConnection } from "#base/net/http-stream.ts";
import { linesOf } from "#base/net/lines.ts";
import type {
  ReplicaEvent,
  ReplicasWatch,
  ReplicasWatchOptions,
} from "#core/contracts/requests/watch.ts";
import type { ReadEntry } from "#core/entries/formats/reading.ts";
import { EVERY_DATABASE } from "#core/entries/keys/internal-keys.ts";
import type { HttpSender } from "./http-sender.ts";
import { parseFoundEntry } from "./read-entry.ts";

/** The watch fails after this much silence. The other worker sends a keep-alive every 2 s. */
const SILENCE_MS_MAX = 10_000;

export function watchOverHttp(
  to: string,
  asked: ReplicasWatchOptions,
  http: HttpSender,
): ReplicasWatch {
  const connection = new StreamConnection();
  const events = readEvents(to, asked, http, connection);
  return {
    async next() {
      try {
        const { value, done } = await events.next();
        return done ? [] : value;
      } catch {
        connection.abort();
        return [];
      }
    },
    close: () => connection.abort(),
  };
}

/** Reads only on demand, so that a slow client's backpressure reaches the other worker. */
async function* readEvents(
  to: string,
  { after, requireLeader, transferring, ...asked }: ReplicasWatchOptions,
  { headers, timeoutMs }: HttpSender,
  connection: StreamConnection,
): AsyncGenerator<readonly ReplicaEvent[], void> {
  const isOfAll = asked.prefix === EVERY_DATABASE;
  const prefix = isOfAll ? "" : asked.prefix;
  const body = JSON.stringify({ ...asked, prefix, after: Object.fromEntries(after) });
  const flags = [...(requireLeader ? [] : ["stale=true"]), ...(isOfAll ? ["all=true"] : [])];
  const path = flags.length === 0 ? "/watch" : `/watch?${flags.join("&")}`;
  const request = { method: "POST", path, headers, body };
  const stream = linesOf(connection.open(to, request));
  for (let limitMs = timeoutMs; ; limitMs = SILENCE_MS_MAX) {
    const { done, value: lines } = await connection.within(limitMs, stream.next());
    if (done) {
      return;
    }
    if (lines.length === 0) transferring?.();
    const events = lines.filter((line) => line !== "").map(readEvent);
    if (events.length > 0) {
      yield events;
    }
  }
}

function readEvent(line: string): ReplicaEvent {
  if (!line.includes('"items":')) {
    return JSON.parse(line) as ReplicaEvent;
  }
  const members = memberTexts(line);
  const items = elementTexts(members.get("items") ?? "[]");
  return {
    type: "changes",
    partition: Number(members.get("partition")),
    position: Number(members.get("position")),
    entries: items.map(readItem),
  };
}

/** Parses one changed entry. For a backup, it may hold a collection's metadata as it is stored. */
function readItem(text: string): ReadEntry {
  const members = memberTexts(text);
  const type = members.get("metadataOf");
  const readAtMs = members.has("readAtMs") && { readAtMs: Number(members.get("readAtMs")) };
  const stored = { ...parseFoundEntry(members), ...readAtMs };
  const entry = type === undefined ? stored : { ...stored, type: JSON.parse(type) };
  return members.has("initial") ? { ...entry, isInitial: true } : entry;
}
