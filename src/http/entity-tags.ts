/** Entity tags: what a client or a cache has already, and whether it still holds. */
import { errorAnswer, READS } from "./answers.ts";
import { invalidRequest } from "./body.ts";
import type { Fetch } from "./requests.ts";

/** Whether an If-None-Match header names this tag (a weak one counts, as RFC 9110 says). */
export function namesTag(header: string, tag: string): boolean {
  return header.split(",").some((each) => {
    const candidate = each.trim();
    return candidate === "*" || candidate === tag || candidate === `W/${tag}`;
  });
}

/** The tag of a part of a page: another executable brings another one where the part differs. */
export function tagOf(content: string | Uint8Array): string {
  return `"${Bun.hash(content).toString(16)}"`;
}

/** 304 if the client has what has this tag, else undefined. */
export function unchanged(
  request: Request,
  headers: { readonly etag: string; readonly "cache-control": string },
): Response | undefined {
  const known = request.headers.get("if-none-match");
  if (known === null || !namesTag(known, headers.etag)) return undefined;
  return new Response(null, { status: 304, headers });
}

/**
 * Refuses writes with a condition where nobody would look at it, and the write would be done: only
 * the canonical calls on one key do.
 */
export function refuseConditionalWrites(handle: Fetch): Fetch {
  return (request) => {
    const { method, url } = request;
    if (READS.has(method) || url.startsWith("/kv/", url.indexOf("/", ORIGIN_MIN))) {
      return handle(request);
    }
    const name = CONDITIONS.find((header) => request.headers.has(header));
    if (name === undefined) return handle(request);
    return errorAnswer(
      invalidRequest(
        `Only /kv/{key} takes ${name}; send ${method} without it, or conditions in POST /batch.`,
      ),
    );
  };
}

/** Behind the scheme's slashes. */
const ORIGIN_MIN = "https://".length;
const CONDITIONS = ["If-Match", "If-None-Match"];
