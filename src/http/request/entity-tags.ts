/** Entity tags and the headers that compare them, If-Match and If-None-Match (RFC 9110, 13.1). */

import { errorAnswer, READS } from "../response/answers.ts";
import { invalidRequest } from "./body.ts";
import type { Fetch } from "./path.ts";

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

/** Whether a read's If-None-Match header lists this tag. Malformed members match nothing. */
export function namesTag(header: string, tag: string): boolean {
  return header.split(",").some((each) => {
    const candidate = each.trim();
    return candidate === "*" || candidate === tag || candidate === `W/${tag}`;
  });
}

/**
 * Rejects writes with If-Match or If-None-Match on routes that would ignore the header and apply
 * the write anyway. Only `/kv/{key}` evaluates these headers.
 */
export function refuseConditionalWrites(handle: Fetch): Fetch {
  return (request) => {
    const { method, url } = request;
    if (READS.has(method) || url.startsWith("/kv/", url.indexOf("/", ORIGIN_MIN))) {
      return handle(request);
    }
    const name = CONDITIONS.find((header) => request.headers.has(header));
    if (name === undefined || PROXIED_KEY.test(url)) return handle(request);
    return errorAnswer(
      invalidRequest(
        `Only /kv/{key} supports ${name}; send this ${method} without it, or use conditions ` +
          "in POST /batch.",
      ),
    );
  };
}

/** The search for a URL's path starts here, after the slashes of the scheme. */
const ORIGIN_MIN = "https://".length;
/** The proxy passes both headers on. */
const PROXIED_KEY = /^https?:\/\/[^/]+\/via\/[^/?]+\/kv\//;
const CONDITIONS = ["If-Match", "If-None-Match"];
