/** `GET /kv` lists the live keys with a prefix, a page at a time, and `GET /usage` counts them. */
import type { KeyService, ListPage } from "../../api/service.ts";
import { systemClock } from "../../base/clock.ts";
import { TimeSlice } from "../../base/time-slice.ts";
import { parseMetadata } from "../../entries/collections/metadata.ts";
import type { ReadEntry } from "../../entries/reading.ts";
import type { ListOptions } from "../../entries/replica.ts";
import { isCollection } from "../../entries/value.ts";
import { formatVersion } from "../../entries/version.ts";
import { clientGone } from "../connections.ts";
import { type HttpParts, rangesFor } from "../parts.ts";
import { flagOf, readDelimiters, readLimit } from "../request/query.ts";
import { jsonOf, jsonText, quote } from "../response/answers.ts";
import { ttlField, valueField } from "../response/transaction-text.ts";
import { route } from "../route.ts";
import { LIST_DOC, USAGE_DOC } from "./prefix-docs.ts";

/** A page ends early after this much text. A thousand values can take a gigabyte. */
const PAGE_TEXT_BUDGET = 8 * 1024 * 1024;

export function list(parts: HttpParts) {
  return route("GET /kv", LIST_DOC, async (request, query) => {
    const { service } = rangesFor(request, parts);
    const options = {
      prefix: query.get("prefix") ?? "",
      after: query.get("after") ?? null,
      limit: readLimit(query),
      delimiters: readDelimiters(request.url),
      values: flagOf(query, "values"),
    };
    return answerPage(await listPastEmptyPages(service, options), options);
  });
}

export function usage(parts: HttpParts) {
  return route("GET /usage", USAGE_DOC, async (request, query) => {
    const options = {
      prefix: query.get("prefix") ?? "",
      delimiters: readDelimiters(request.url) ?? ["/"],
      limit: readLimit(query),
      signal: clientGone(request),
    };
    parts.connections?.disableTimeout(request);
    return jsonOf(await rangesFor(request, parts).service.usage(options));
  });
}

/** Continues past a long run of deleted or expired keys, to the next key or to the end. */
export async function listPastEmptyPages(
  service: Pick<KeyService, "list">,
  options: ListOptions,
): Promise<ListPage> {
  const slice = new TimeSlice(systemClock);
  let page = await service.list(options);
  // A page that names its partitions goes to another worker. The next might cover different ones.
  while (page.items.length === 0 && page.next !== null && page.partitions === undefined) {
    await slice.next();
    page = await service.list({ ...options, after: page.next });
  }
  return page;
}

function answerPage(page: ListPage, { delimiters, values }: ListOptions): Response {
  const items: string[] = [];
  const prefixes: string[] = [];
  let size = 0;
  let next = page.next;
  for (const entry of page.items) {
    const text = entry.isPrefix ? quote(entry.key) : itemText(entry, values !== false);
    (entry.isPrefix ? prefixes : items).push(text);
    size += text.length;
    if (size > PAGE_TEXT_BUDGET && entry !== page.items.at(-1)) {
      next = entry.key;
      break;
    }
  }
  const groups = delimiters === undefined ? "" : `,"prefixes":[${prefixes.join(",")}]`;
  const whose = page.partitions && `,"partitions":${JSON.stringify(page.partitions)}`;
  const nextText = next === null ? "null" : quote(next);
  return jsonText(`{"items":[${items.join(",")}]${groups},"next":${nextText}${whose ?? ""}}`);
}

function itemText(entry: ReadEntry, withValue: boolean): string {
  const about = `"version":"${formatVersion(entry)}"${ttlField(entry)}`;
  return `{"key":${quote(entry.key)},${contentFields(entry, withValue)},${about}}`;
}

function contentFields(entry: ReadEntry, withValue: boolean): string {
  const { value = "", type, valueBytes } = entry;
  if (isCollection(type) && !withValue) {
    return `${valueField(entry)},"bytes":${parseMetadata(value).bytes}`;
  }
  return valueBytes === undefined ? valueField(entry) : `"bytes":${valueBytes}`;
}
