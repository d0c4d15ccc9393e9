/** `GET /backup?follow=true` streams what src/core/contracts/api/changes.ts describes. */

import type { ChangeLines } from "#core/contracts/requests/watch.ts";
import { flag, text, whole } from "#core/contracts/schema.ts";
import { tokenOf } from "../access/caller.ts";
import type { LeaderFallback } from "../forwarding/leader-fallback.ts";
import { inQuery, notInExample } from "../openapi/openapi.ts";
import type { HttpParts } from "../parts.ts";
import { invalidField } from "../request/body.ts";
import { countOf, flagOf, type Query } from "../request/query.ts";
import { LINES_HEADERS, SMALL_RESPONSE_BYTES } from "../response/answers.ts";
import { ResponseMemory } from "../response/response-memory.ts";
import { changeLines } from "./backup-lines.ts";

/** Some proxies would otherwise buffer the response. */
const HEADERS = { ...LINES_HEADERS, "x-accel-buffering": "no" };

/** Returns the handler, which returns undefined for the request of an ordinary backup. */
export function followingBackup(parts: HttpParts, orAtLeader: LeaderFallback) {
  const { service, connections } = parts;
  // An endless response must not keep a share of the memory for backups, for which others wait.
  const memory = new ResponseMemory(parts.budgets.watches, parts);

  function respond(request: Request, changes: ChangeLines): Response {
    const revoked = tokenOf(request)?.revoked;
    if (request.method === "HEAD" || request.signal.aborted || revoked?.aborted) {
      changes.close();
      return new Response(null, { headers: HEADERS });
    }
    const unlist = parts.watches.add(request, "stream", "");
    function end(): void {
      changes.close();
      unlist();
      revoked?.removeEventListener("abort", end);
    }
    async function pull(controller: ReadableStreamDefaultController<Uint8Array>): Promise<void> {
      memory.releaseChunk(request);
      const lines = await changes.next();
      const isLarge = lines !== undefined && lines.length > SMALL_RESPONSE_BYTES;
      const hasRoom = !isLarge || (await memory.reserveChunk(request, lines.length, true));
      if (lines === undefined || !hasRoom) {
        end();
        return controller.close();
      }
      parts.madeGarbage?.(lines.length);
      controller.enqueue(Buffer.from(lines));
    }
    request.signal.addEventListener("abort", end);
    revoked?.addEventListener("abort", end);
    parts.scheduler.pacer.discountRequest();
    // Without a queue, the runtime pulls only when the OS has taken the previous chunk.
    const body = new ReadableStream({ pull, cancel: end }, { highWaterMark: 0 });
    return new Response(body, { headers: HEADERS });
  }

  return (request: Request, query: Query): Promise<Response> | undefined => {
    const { follows, after } = readQuery(query);
    if (!follows) return undefined;
    connections?.disableTimeout(request);
    const here = async () =>
      respond(request, await service.streamChanges({ after, linesOf: changeLines }));
    return orAtLeader(request, here, new URL(request.url).search);
  };
}

function readQuery(query: Query) {
  const follows = flagOf(query, "follow") === true;
  const [position, at] = [query.get("after"), countOf(query, "at")];
  const misplaced = follows ? ["level", "stale", "partition"] : ["after", "at"];
  const wrong = misplaced.find((name) => query.has(name));
  if (wrong !== undefined) {
    const rule = follows ? "can't be combined with" : "needs";
    throw invalidField(wrong, `The parameter ${wrong} ${rule} follow=true.`);
  }
  if (position === undefined && at === undefined) return { follows, after: undefined };
  if (position !== undefined && at !== undefined) return { follows, after: { position, at } };
  throw invalidField(
    at === undefined ? "at" : "after",
    "To resume, send the last mark's position as after, and its time as at.",
  );
}

export const FOLLOW_IN_QUERY = [
  inQuery(
    "follow",
    flag(
      false,
      "Keep sending each committed change, as `kvnode backup --follow` needs. A line with `at` " +
        "and `position` marks a committed state. The stream ends when the leader changes. A " +
        "partitioned cluster refuses it.",
    ),
  ),
  notInExample(
    inQuery(
      "after",
      text("4f1c.43.3380", "With `follow`: resume after the mark with this `position`."),
    ),
  ),
  notInExample(inQuery("at", whole(1_800_000_000_000, "With `after`: the `at` of that mark."))),
];
