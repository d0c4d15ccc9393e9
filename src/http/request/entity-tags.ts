/** Entity tags and the headers that compare them, If-Match and If-None-Match (RFC 9110, 13.1). */

import type { Fetch } from "../metrics/requests.ts";
import { errorAnswer, READS } from "../response/answers.ts";
import { invalidRequest } from "./body.ts";

/** An entity tag without its quotes. */
export interface EntityTag {
  readonly text: string;
  readonly weak: boolean;
}

/** One member of a list, with the empty members and spaces before it. A tag may contain commas. */
const LISTED_TAG = /[ \t,]*(W\/)?"([^"\s]*)"[ \t]*(?:,[ \t,]*|$)/gy;

/** Parses the value of the header `name`; throws `invalid_request` if it is malformed. */
export function parseTags(name: string, header: string): "*" | EntityTag[] {
  if (header === "*") return "*";
  const matches = [...header.matchAll(LISTED_TAG)];
  if (matches.length === 0 || matches.map(([whole]) => whole).join("") !== header) {
    throw invalidRequest(
      `${name} must be * or a list of versions in quotes, such as "1.42", "1.43".`,
      { field: name },
    );
  }
  return matches.map(([, weak, text = ""]) => ({ text, weak: weak !== undefined }));
}

/** Whether an If-Match header accepts this version. A weak tag never does. */
export function acceptsVersion(header: string, version: string): boolean {
  const tags = parseTags("If-Match", header);
  return tags === "*" || tags.some(({ text, weak }) => !weak && text === version);
}

/** Whether the If-None-Match header of a read names this tag. Malformed members name nothing. */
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
