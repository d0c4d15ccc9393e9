/** Reports the progress of a long request, which keeps clients and proxies from timing out. */

import type { Logger } from "#base/logging/log.ts";
import { noteOutcome } from "../access/audit.ts";
import { errorFields, jsonOf, LINES_HEADERS, toKvError } from "../response/answers.ts";

/** The shortest time between two lines of progress. */
export const PROGRESS_EVERY_MS = 200;

export interface ProgressOptions {
  /** The name of the only field in a progress line. */
  readonly field: string;
  /** Whether to report progress. By default, the client asks for it with the `Accept` header. */
  readonly isWanted?: boolean;
  readonly logger: Logger;
}

/**
 * Responds with the result of `work`. If the client wants progress, the response has one JSON
 * object per line. The last line is either an error or the result with `"done":true`. In this mode
 * only, `work` gets a `send` function with which it can add lines of its own.
 */
export async function answerWithProgress(
  request: Request,
  { field, logger, isWanted = acceptsLines(request) }: ProgressOptions,
  work: (onProgress: (count: number) => void, send?: (line: object) => void) => Promise<object>,
): Promise<Response> {
  if (!isWanted) return jsonOf(await work(() => {}));
  let controller: ReadableStreamDefaultController<string> | undefined;
  const attach = (to?: typeof controller) => {
    controller = to;
  };
  request.signal.addEventListener("abort", () => attach(undefined));
  const body = new ReadableStream<string>({ start: attach, cancel: () => attach(undefined) });
  const firstLine = Promise.withResolvers<void>();
  let dueAtMs = performance.now() + PROGRESS_EVERY_MS;
  const send = (line: object) => {
    controller?.enqueue(`${JSON.stringify(line)}\n`);
    firstLine.resolve();
  };
  const working = work((count) => {
    if (performance.now() < dueAtMs) return;
    dueAtMs = performance.now() + PROGRESS_EVERY_MS;
    send({ [field]: count });
  }, send);
  // Wait for the first line, so that an early error still gets its own HTTP status.
  await Promise.race([firstLine.promise, working]);
  const end = (last: object, outcome: string) => {
    send(last);
    controller?.close();
    return outcome;
  };
  const ended = working.then(
    (result) => end({ ...result, done: true }, "done"),
    (thrown) => {
      const error = toKvError(thrown, logger, request);
      return end(errorFields(error), error.code);
    },
  );
  noteOutcome(request, ended);
  return new Response(body, { headers: LINES_HEADERS });
}

function acceptsLines({ headers }: Request): boolean {
  return headers.get("accept") === LINES_HEADERS["content-type"];
}

/** For the description of a route. `line` is an example of a line of progress. */
export function describeProgress(line: string): string {
  return (
    `With \`Accept: application/x-ndjson\`, lines such as \`${line}\` come first, and the last ` +
    'line is an error, or the result with `"done":true`.'
  );
}
