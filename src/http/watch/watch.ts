/** `GET /watch`: what is committed, as server-sent events that a browser's EventSource resumes. */
import { Elysia } from "elysia";
import type { WatchEvent } from "../../api/watch.ts";
import type { ReadEntry } from "../../entries/sealed-value.ts";
import { formatVersion } from "../../entries/version.ts";
import { describeRoute } from "../openapi/openapi.ts";
import { type HttpParts, keysFor } from "../parts.ts";
import { strictQuery } from "../request/query.ts";
import { NO_STORE, quote } from "../response/answers.ts";
import { ttlField, valueField } from "../response/transaction-text.ts";
import { streamOf } from "./watch-stream.ts";

/** As the first one tells and the others repeat: proxies close what says nothing for long. */
const KEEP_ALIVE = { first: ": kvnode\n\n", later: ":\n\n", everyMs: 10_000 };

const HEADERS = {
  "content-type": "text/event-stream; charset=utf-8",
  "cache-control": NO_STORE,
  // Some proxies would gather an answer before they pass it on.
  "x-accel-buffering": "no",
};

const encoder = new TextEncoder();

/** Watching keys. */
export function watch(parts: HttpParts) {
  const encoded = new Encoded();
  return new Elysia({ name: "watch" }).get(
    "/watch",
    ({ request }) => {
      const query = strictQuery(request.url, ["prefix", "after"]);
      // A browser's EventSource repeats its URL, and says here how far it has come since.
      const after = request.headers.get("last-event-id") ?? query.get("after");
      const { service, connections } = keysFor(request, parts);
      const prefix = query.get("prefix") ?? "";
      const watching = service.watch({ prefix, after, requireLeader: true });
      if (request.method === "HEAD") {
        watching.close();
        return new Response(null, { headers: HEADERS });
      }
      connections?.disableTimeout(request);
      const { signal } = request;
      const bytesOf = (events: readonly WatchEvent[]) => encoded.bytesOf(events);
      const events = streamOf(watching, { signal, bytesOf, keepAlive: KEEP_ALIVE });
      return new Response(events, { headers: HEADERS });
    },
    { detail: WATCH_DOC },
  );
}

/** Events as bytes. All who watch the same keys are told each in turn: it is written out once. */
class Encoded {
  #last: { readonly event: WatchEvent; readonly bytes: Uint8Array } | undefined;

  bytesOf(events: readonly WatchEvent[]): Uint8Array {
    const [event] = events;
    if (event === undefined || events.length > 1) {
      return encoder.encode(events.map(eventText).join(""));
    }
    if (this.#last?.event !== event) {
      this.#last = { event, bytes: encoder.encode(eventText(event)) };
    }
    return this.#last.bytes;
  }
}

function eventText(event: WatchEvent): string {
  // No id: older clients skip such an event, but would take an unknown one with an id for a change.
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
 * Line feeds can't stand in an event's data; JSON text may have them between its values. People are
 * told a time to live in seconds, other workers to the millisecond.
 */
export function changeText(entry: ReadEntry, ttlText = ttlField(entry)): string {
  const { key, value } = entry;
  const valueText = value === undefined ? "" : `${valueField(entry)},`.replace(/[\r\n]+/g, " ");
  const about = `"version":"${formatVersion(entry)}"${ttlText}`;
  return `{"key":${quote(key)},${valueText}${about}}`;
}

const WATCH_DOC = describeRoute({
  tag: "keys",
  summary: "Watch keys",
  description:
    "Server-sent events: `put`, `delete`, `batch` (changes to apply together), `catching-up`, " +
    "`caught-up` and `reset`. The whole state comes first, or with `after` what has changed " +
    "since, then `caught-up`, then each committed write. From `catching-up` to the next " +
    "`caught-up`, writes may be merged and the state may be incomplete. After `reset` the whole " +
    "state follows. `after` (or `Last-Event-ID`) takes the id of an event from any node, or " +
    "`now`. A worker reports the whole cluster. A node that is cut off ends the stream.",
  parameters: [
    { name: "prefix", in: "query", description: "Only keys that begin so.", example: "user:" },
    { name: "after", in: "query", description: "The id of the last event.", example: "now" },
  ],
  answers: {
    200: {
      description: "Events, without an end.",
      contentType: "text/event-stream",
      schema: { type: "string" },
      example:
        'event: put\nid: 4f1c.43\ndata: {"key":"greeting","value":"hi","version":"1.43"}\n\n',
    },
  },
  errors: ["invalid_request", "recovering", "storage_failed"],
});
