/** `DELETE /kv?prefix=`, and the steps of that and of `/usage` that one node asks of another. */

import { DELETE_STEP, USAGE_STEP } from "#core/contracts/prefixes.ts";
import type { Schema } from "#core/contracts/schema.ts";
import { noteAudited, noteOutcome } from "../access/audit.ts";
import { clientGone } from "../connections.ts";
import { type HttpParts, rangesFor } from "../parts.ts";
import { invalidField, invalidRequest, readBody } from "../request/body.ts";
import { parseBody } from "../request/json-body.ts";
import { boundOf } from "../request/key-encoding.ts";
import { RequestOrigin } from "../request/origin.ts";
import { failWithoutKey } from "../request/path.ts";
import { databaseIn, flagOf, queryOf, strictQuery } from "../request/query.ts";
import { errorFields, jsonOf, LINES_HEADERS, toKvError } from "../response/answers.ts";
import { rawRoute, route } from "../route.ts";
import { DELETE_BATCH_DOC, DELETE_PREFIX_DOC, USAGE_PAGE_DOC } from "./prefix-docs.ts";

/** The shortest time between two lines of progress. */
const PROGRESS_EVERY_MS = 200;

export function deletePrefix(parts: HttpParts) {
  return rawRoute("DELETE /kv", DELETE_PREFIX_DOC, async (request) => {
    const { prefix, progress } = readOptions(request);
    const db = databaseIn(request.url);
    noteAudited(request, { prefix, ...(db > 0 && { db }) });
    parts.connections?.disableTimeout(request);
    const { service } = rangesFor(request, parts);
    const options = { prefix, signal: clientGone(request), origin: new RequestOrigin(request) };
    if (!progress) return jsonOf({ deleted: await service.deletePrefix(options) });
    const lines = progressLines(options.signal);
    const deleting = service.deletePrefix({ ...options, onProgress: lines.progress });
    // A refusal still gets its own status.
    await Promise.race([lines.started, deleting]);
    const ended = deleting.then(
      (deleted) => lines.end({ deleted, done: true }, "done"),
      (thrown) => {
        const error = toKvError(thrown, parts.logger, request);
        return lines.end(errorFields(error), error.code);
      },
    );
    noteOutcome(request, ended);
    return new Response(lines.body, { headers: LINES_HEADERS });
  });
}

function readOptions({ url, headers }: Request) {
  if (queryOf(url, ["prefix", "all"]).size === 0) failWithoutKey();
  const query = strictQuery(url, ["prefix", "all", "progress", "db"]);
  const prefix = boundOf(query, "prefix");
  if (flagOf(query, "all") !== true && prefix === "") {
    throw invalidField(
      "prefix",
      "An empty prefix matches every key; add all=true to delete them all.",
    );
  }
  if (headers.has("idempotency-key")) {
    throw invalidRequest("A prefix delete is not atomic; send it without Idempotency-Key.");
  }
  return { prefix, progress: flagOf(query, "progress") };
}

/** A response with one JSON object per line, which keeps clients and proxies from timing out. */
function progressLines(gone: AbortSignal) {
  const first = Promise.withResolvers<void>();
  let controller: ReadableStreamDefaultController<string> | undefined;
  let dueAtMs = performance.now() + PROGRESS_EVERY_MS;
  const attach = (to?: typeof controller) => {
    controller = to;
  };
  gone.addEventListener("abort", () => attach(undefined));
  return {
    body: new ReadableStream<string>({ start: attach, cancel: () => attach(undefined) }),
    /** Resolves when there is a first line. */
    started: first.promise,
    progress(deleted: number): void {
      if (performance.now() < dueAtMs) return;
      dueAtMs = performance.now() + PROGRESS_EVERY_MS;
      controller?.enqueue(`{"deleted":${deleted}}\n`);
      first.resolve();
    },
    /** Sends the last line, and returns `outcome`. */
    end(last: object, outcome: string): string {
      controller?.enqueue(`${JSON.stringify(last)}\n`);
      controller?.close();
      return outcome;
    },
  };
}

/** Enough for 65,536 partitions. */
const BODY_BYTES_MAX = 1024 ** 2;

/** `POST /steps/delete` and `POST /steps/usage`: the steps that one node asks of another. */
export function prefixSteps({ service, forwarded, bodies }: HttpParts) {
  const read = async <T>(request: Request, schema: Schema<T>) =>
    parseBody(await readBody(request, { maxValueBytes: BODY_BYTES_MAX, bodies }), schema);
  const here = forwarded?.service ?? service;
  const remove = route("POST /steps/delete", DELETE_BATCH_DOC, async (request) =>
    jsonOf(await here.deleteBatch(await read(request, DELETE_STEP))),
  );
  const { partitioned } = service;
  if (partitioned === undefined) return [remove];
  const count = route("POST /steps/usage", USAGE_PAGE_DOC, async (request) =>
    jsonOf(partitioned.usagePage(await read(request, USAGE_STEP))),
  );
  return [remove, count];
}
