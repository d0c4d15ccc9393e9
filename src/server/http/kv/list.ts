/** `GET /kv`, `GET /usage` and `GET /databases`: what keys there are. */

import {
  EMPTY_KEY,
  fromKeyCursor,
  isBinaryKey,
  keyFields,
  keyToBase64,
  printableKey,
  toKeyCursor,
} from "#base/encoding/binary-keys.ts";
import { KEY_TYPES } from "#base/keyspace/collection-types.ts";
import { compileKeyGlob, prefixOfGlob } from "#base/keyspace/glob.ts";
import { memorySharesOf } from "#base/memory/shares.ts";
import type { TimeSlice } from "#base/scheduling/time-slice.ts";
import type { DatabaseList } from "#core/contracts/api/answers.ts";
import type { KeyService, ListPage } from "#core/contracts/interfaces/service.ts";
import { list, object, optional, whole } from "#core/contracts/schema.ts";
import { parseMetadata } from "#core/entries/collections/metadata.ts";
import type { ReadEntry } from "#core/entries/formats/reading.ts";
import { isCollection } from "#core/entries/formats/value.ts";
import { formatVersion } from "#core/entries/formats/version.ts";
import { ALL_DATABASES } from "#core/entries/keys/databases.ts";
import type { ListOptions } from "#core/entries/replica.ts";
import { databaseService } from "../../contracts/database-service.ts";
import { scopeService } from "../../security/scope.ts";
import { tokenOf } from "../access/caller.ts";
import { clientGone } from "../connections.ts";
import type { RouteDoc } from "../openapi/openapi.ts";
import { type HttpParts, rangesFor } from "../parts.ts";
import { invalidField } from "../request/body.ts";
import { boundOf, usesBase64 } from "../request/key-encoding.ts";
import {
  choiceOf,
  DEFAULT_LIMIT,
  flagOf,
  MAX_LIMIT,
  readDelimiters,
  readLimit,
  searchOf,
} from "../request/query.ts";
import { jsonOf, jsonText, keyField, quote } from "../response/answers.ts";
import { ttlField, valueField } from "../response/transaction-text.ts";
import { route } from "../route.ts";
import { checkLevel, LOCAL_IN_QUERY, listingFor, untilReadable } from "./current-reads.ts";
import { LEADER_READ_ERRORS } from "./kv-docs.ts";
import { LIST_DOC, USAGE_DOC } from "./prefix-docs.ts";
import { answerWithProgress } from "./progress.ts";

/**
 * The bounds on a page's text size, at which the page ends early. A limit on the count is not
 * enough, because a thousand values can take a gigabyte.
 */
const PAGE_TEXT = { max: 8 * 1024 * 1024, min: 256 * 1024 };

export function listKeys(parts: HttpParts) {
  const replyBytes = memorySharesOf(parts).replies;
  return route("GET /kv", LIST_DOC, async (request, query) => {
    const { service } = rangesFor(request, parts);
    checkLevel(query);
    const isBase64 = usesBase64(query);
    const bound = (name: "prefix" | "after") =>
      isBase64 ? boundOf(query, name) : fromKeyCursor(query.get(name) ?? "");
    const options = {
      prefix: bound("prefix"),
      after: bound("after") || null,
      limit: readLimit(query),
      delimiters: readDelimiters(request.url),
      values: flagOf(query, "values"),
    };
    const match = searchOf(query, "match");
    const type = choiceOf(query, "type", KEY_TYPES);
    // A short page is served like an ordinary read. Any other runs as throttled background work.
    const isShort = options.limit <= DEFAULT_LIMIT && !match && !type;
    const slice = (isShort ? parts.scheduler : parts.scheduler.pacer).slice(clientGone(request));
    if (!isShort) await slice.next();
    const listing = await listingFor(request, parts, service);
    const page = await (match || type
      ? search(listing, options, { pattern: match || "*", type }, slice)
      : listPastEmptyPages(listing, options, slice));
    // A response stays in memory until its client has read it, so concurrent ones share a budget.
    const share = replyBytes / (2 * (parts.connections?.underWay() || 1));
    const textMax = Math.min(PAGE_TEXT.max, Math.max(PAGE_TEXT.min, share));
    return answerPage(page, options, textMax, isBase64 ? keyToBase64 : toKeyCursor);
  });
}

export function usage(parts: HttpParts) {
  return route("GET /usage", USAGE_DOC, async (request, query) => {
    const options = {
      prefix: boundOf(query, "prefix"),
      delimiters: readDelimiters(request.url) ?? ["/"],
      limit: readLimit(query),
      signal: clientGone(request),
    };
    checkLevel(query);
    parts.connections?.disableTimeout(request);
    await untilReadable(request, parts);
    const { service } = rangesFor(request, parts);
    const reports = { field: "keys", logger: parts.logger };
    return answerWithProgress(request, reports, async (onProgress) => {
      const counted = await service.usage({ ...options, onProgress });
      const prefixes = counted.prefixes.map((sum) => {
        const { key: prefix, keyBase64: prefixBase64 } = keyFields(sum.prefix);
        return { ...sum, prefix, prefixBase64 };
      });
      return { ...counted, prefixes };
    });
  });
}

/** Continues past a long run of deleted or expired keys, to the next key or to the end. */
async function listPastEmptyPages(
  service: Pick<KeyService, "list">,
  options: ListOptions,
  slice: TimeSlice,
): Promise<ListPage> {
  let page = await service.list(options);
  // A page with `partitions` is for another worker, and is returned even if empty: the next page
  // might cover different partitions.
  while (page.items.length === 0 && page.next !== null && page.partitions === undefined) {
    await slice.next();
    page = await service.list({ ...options, after: page.next });
  }
  return page;
}

/** A search gives up and returns an empty page after scanning this many pages without a match. */
const SEARCHED_PAGES_MAX = 10;

async function search(
  service: Pick<KeyService, "list">,
  options: ListOptions,
  { pattern, type }: { readonly pattern: string; readonly type: string | undefined },
  slice: TimeSlice,
): Promise<ListPage> {
  if (options.delimiters?.length) {
    throw invalidField("delimiter", "A search lists keys only; leave out the delimiter.");
  }
  const matches = compileKeyGlob(pattern);
  const literal = prefixOfGlob(pattern);
  const prefix = literal.startsWith(options.prefix) ? literal : options.prefix;
  const items: ReadEntry[] = [];
  let { after } = options;
  for (let pages = 0; pages < SEARCHED_PAGES_MAX && items.length === 0; pages++) {
    if (slice.over) await slice.next();
    const page = await service.list({ ...options, prefix, after, limit: MAX_LIMIT });
    for (const item of page.items) {
      if (items.length === options.limit) return { items, next: after };
      const isOfType = !type || type === (isCollection(item.type) ? item.type : "string");
      if (isOfType && matches(item.key)) items.push(item);
      after = item.key;
      if (slice.over) await slice.next();
    }
    after = page.next;
    if (after === null) break;
  }
  return { items, next: after };
}

function answerPage(
  page: ListPage,
  { delimiters, values }: ListOptions,
  textMax: number,
  cursorOf: (key: string) => string,
): Response {
  const items: string[] = [];
  const prefixes: string[] = [];
  let size = 0;
  let next = page.next;
  for (const entry of page.items) {
    const text = entry.isPrefix ? entry.key : itemText(entry, values !== false);
    (entry.isPrefix ? prefixes : items).push(text);
    size += text.length;
    if (size > textMax && entry !== page.items.at(-1)) {
      next = entry.key;
      break;
    }
  }
  const groups = delimiters === undefined ? "" : `,${prefixFields(prefixes)}`;
  const whose = page.partitions && `,"partitions":${JSON.stringify(page.partitions)}`;
  // The empty key sorts last, so no page follows it.
  const nextText = next === null || next === EMPTY_KEY ? "null" : quote(cursorOf(next));
  return jsonText(`{"items":[${items.join(",")}]${groups},"next":${nextText}${whose ?? ""}}`);
}

function prefixFields(prefixes: readonly string[]): string {
  const prefixesBase64 = prefixes.some(isBinaryKey) ? prefixes.map(keyToBase64) : undefined;
  return JSON.stringify({ prefixes: prefixes.map(printableKey), prefixesBase64 }).slice(1, -1);
}

function itemText(entry: ReadEntry, withValue: boolean): string {
  const about = `"version":"${formatVersion(entry)}"${ttlField(entry)}`;
  return `{${keyField(entry.key)},${contentFields(entry, withValue)},${about}}`;
}

function contentFields(entry: ReadEntry, withValue: boolean): string {
  const { value = "", type, valueBytes } = entry;
  if (isCollection(type) && !withValue) {
    return `${valueField(entry)},"bytes":${parseMetadata(value).bytes}`;
  }
  return valueBytes === undefined ? valueField(entry) : `"bytes":${valueBytes}`;
}

/**
 * The options to list only the first key. They omit its value, which might take minutes to arrive
 * from another worker.
 */
export const FIRST_KEY = { prefix: "", after: null, limit: 1, values: false };

export function databases(parts: HttpParts) {
  const { service } = parts;
  return route("GET /databases", DATABASES_DOC, async (request, query) => {
    checkLevel(query);
    await untilReadable(request, parts);
    const token = parts.access && tokenOf(request);
    const scoped = token ? scopeService(service, token) : service;
    const inUse = await databasesInUse(scoped, parts.scheduler.pacer.slice(clientGone(request)));
    // Counting the keys of a partitioned cluster or of a prefix would need a scan.
    const isCounted = service.partitioned === undefined && !token?.prefix;
    const countOf = (db: number) => isCounted && { keys: service.databaseStats(db).keys };
    return jsonOf({
      databases: inUse.map((db) => ({ db, ...countOf(db) })),
    } satisfies DatabaseList);
  });
}

/** Looks for the first key of each database. */
export async function databasesInUse(service: KeyService, slice: TimeSlice): Promise<number[]> {
  const found: number[] = [];
  for (const database of ALL_DATABASES) {
    const page = await listPastEmptyPages(databaseService(service, database), FIRST_KEY, slice);
    if (page.items.length > 0 || page.next !== null) found.push(database);
  }
  return found;
}

const DATABASES_DOC: RouteDoc = {
  tag: "keys",
  summary: "List the databases that have keys",
  description: "A worker looks at all partitions. A token with a prefix sees only its own keys.",
  parameters: [LOCAL_IN_QUERY],
  answer: {
    description: "The databases in order. Workers, and tokens with a prefix, get no `keys`.",
    schema: object({ databases: list(object({ db: whole(1), keys: optional(whole(12)) })) }),
  },
  errors: LEADER_READ_ERRORS,
};
