/** `GET /watch`: committed changes as server-sent events, which an EventSource can resume. */

import { printableKey } from "#base/encoding/binary-keys.ts";
import type { WatchEvent } from "#core/contracts/requests/watch.ts";
import { text } from "#core/contracts/schema.ts";
import type { ReadEntry } from "#core/entries/formats/reading.ts";
import { formatVersion } from "#core/entries/formats/version.ts";
import { inQuery, KEY_OPTIONS, type RouteDoc } from "../openapi/openapi.ts";
import { type HttpParts, rangesFor } from "../parts.ts";
import { boundOf } from "../request/key-encoding.ts";
import { keyField, NO_STORE } from "../response/answers.ts";
import { ResponseMemory } from "../response/response-memory.ts";
import { ttlField, valueField } from "../response/transaction-text.ts";
import { route } from "../route.ts";
import { streamOf } from "./watch-stream.ts";

/** Comment lines, which stop proxies from closing an idle stream. */
const KEEP_ALIVE = { first: ": kvnode\n\n", later: ":\n\n", everyMs: 10_000 };

const HEADERS = {
  "content-type": "text/event-stream; charset=utf-8",
  "cache-control": NO_STORE,
  // Some proxies would otherwise buffer the response.
  "x-accel-buffering": "no",
};

const encoder = new TextEncoder();

export function watch(parts: HttpParts) {
  /** Caches the last encoded event, because watchers of the same keys get it one after another. */
  let last: { readonly event: WatchEvent; readonly bytes: Uint8Array } | undefined;
  function bytesOf(events: readonly WatchEvent[]): Uint8Array {
    const event = events.length === 1 ? events[0] : undefined;
    if (event === undefined) return encoder.encode(events.map(eventText).join(""));
    if (last?.event !== event) last = { event, bytes: encoder.encode(eventText(event)) };
    return last.bytes;
  }

  const memory = new ResponseMemory(parts.budgets.watches, parts);
  const shared = { memory, clock: parts.clock, keepAlive: KEEP_ALIVE };
  return route("GET /watch", WATCH_DOC, (request, query) => {
    // An EventSource reconnects with its original URL, and sends its position in this header.
    const after = request.headers.get("last-event-id") ?? query.get("after");
    const { service, connections } = rangesFor(request, parts);
    const prefix = boundOf(query, "prefix");
    const watching = service.watch({ prefix, after, requireLeader: true });
    if (request.method === "HEAD") {
      watching.close();
      return new Response(null, { headers: HEADERS });
    }
    connections?.disableTimeout(request);
    const ended = parts.watches.add(request, "stream", printableKey(prefix));
    const relayedEvents = parts.service.partitioned ? 1 + parts.service.backupLines() : 0;
    const events = streamOf(watching, { ...shared, request, bytesOf, relayedEvents, ended });
    return new Response(events, { headers: HEADERS });
  });
}

function eventText(event: WatchEvent): string {
  // No id, because the event does not move the client's position.
  if (event.type === "catching-up") return "event: catching-up\ndata: {}\n\n";
  const [name, data] = event.type === "changes" ? changesOf(event.entries) : [event.type, "{}"];
  return `event: ${name}\nid: ${event.token}\ndata: ${data}\n\n`;
}

function changesOf(entries: readonly ReadEntry[]): readonly [name: string, data: string] {
  const [only] = entries;
  if (only !== undefined && entries.length === 1) {
    return [only.value === undefined ? "delete" : "put", changeText(only)];
  }
  return ["batch", `{"changes":[${entries.map((entry) => changeText(entry)).join(",")}]}`];
}

/**
 * Formats a change on one line, as event data requires; JSON text may contain line breaks. Clients
 * get TTLs in seconds, and other workers in milliseconds.
 */
export function changeText(
  entry: ReadEntry,
  ttlText = ttlField(entry),
  keyText = keyField(entry.key),
): string {
  const { value } = entry;
  const valueText = value === undefined ? "" : `${valueField(entry)},`.replace(/[\r\n]+/g, " ");
  const about = `"version":"${formatVersion(entry)}"${ttlText}`;
  return `{${keyText},${valueText}${about}}`;
}

const WATCH_DOC: RouteDoc = {
  tag: "keys",
  summary: "Watch keys",
  description:
    "Streams server-sent events: `put`, `delete`, `batch` (changes to apply together), " +
    "`catching-up`, `caught-up` and `reset`. The stream starts with the full state, or with " +
    "the changes since `after`. Then it sends `caught-up`, followed by each committed " +
    "write. Between `catching-up` and the next `caught-up`, writes may be merged and the " +
    "state may be incomplete. `reset` is followed by the full state. `after` (or " +
    "`Last-Event-ID`) takes an event ID from any node, or `now`. A worker reports changes " +
    "in the whole cluster. A node that is cut off ends the stream. A change of a collection " +
    "is a `put` with `type` and `size` instead of `value`.",
  parameters: [
    inQuery("prefix", text("user:", "Only keys with this prefix.")),
    ...KEY_OPTIONS,
    inQuery("after", text("now", "The ID of the last event received.")),
  ],
  answer: {
    description: "An endless stream of events.",
    contentType: "text/event-stream",
    example: 'event: put\nid: 4f1c.43\ndata: {"key":"greeting","value":"hi","version":"1.43"}\n\n',
  },
  errors: ["recovering", "storage_failed"],
};
