/** `GET /kv?prefix=&after=&limit=&delimiter=&values=`: live keys in order, a page at a time. */

import { Elysia } from "elysia";
import type { KeyService, ListPage } from "../../api/service.ts";
import { systemClock } from "../../base/clock.ts";
import { TimeSlice } from "../../base/time-slice.ts";
import { parseMetadata } from "../../entries/collections/metadata.ts";
import type { ReadEntry } from "../../entries/reading.ts";
import type { ListOptions } from "../../entries/replica.ts";
import { isCollection } from "../../entries/value.ts";
import { formatVersion } from "../../entries/version.ts";
import { LIST_DOC } from "../openapi/prefix-docs.ts";
import { type HttpParts, rangesFor } from "../parts.ts";
import { flagOf, strictQuery } from "../request/query.ts";
import { jsonText, quote } from "../response/answers.ts";
import { ttlField, valueField } from "../response/transaction-text.ts";
import { readDelimiters, readLimit } from "./range-query.ts";

/** A page ends early after this much text. A thousand values can take a gigabyte. */
const PAGE_TEXT_BUDGET = 8 * 1024 * 1024;

const PARAMETERS = ["prefix", "after", "limit", "delimiter", "values", "db"];

export function list(parts: HttpParts) {
  return new Elysia({ name: "list" }).get(
    "/kv",
    async ({ request }) => {
      const { service } = rangesFor(request, parts);
      const options = readOptions(request.url);
      return answerPage(await listPastEmptyPages(service, options), options);
    },
    { detail: LIST_DOC },
  );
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

function readOptions(url: string): ListOptions {
  const query = strictQuery(url, PARAMETERS, "delimiter");
  return {
    prefix: query.get("prefix") ?? "",
    after: query.get("after") ?? null,
    limit: readLimit(query.get("limit")),
    delimiters: readDelimiters(url),
    values: flagOf(query, "values"),
  };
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
