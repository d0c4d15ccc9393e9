/** `GET /kv?prefix=&after=&limit=`: live keys in order, a page at a time. */
import { Elysia } from "elysia";
import type { KeyService, ListPage } from "../../api/service.ts";
import { systemClock } from "../../base/clock.ts";
import { wholeNumberOf } from "../../base/json-text.ts";
import { TimeSlice } from "../../base/time-slice.ts";
import type { ListOptions } from "../../entries/replica.ts";
import { formatVersion } from "../../entries/version.ts";
import { LIST_DOC } from "../openapi/kv-docs.ts";
import { type HttpParts, keysFor } from "../parts.ts";
import { invalidRequest } from "../request/body.ts";
import { strictQuery } from "../request/query.ts";
import { jsonText, quote } from "../response/answers.ts";
import { ttlField, valueField } from "../response/transaction-text.ts";

const DEFAULT_LIMIT = 100;
const MAX_LIMIT = 1000;

/** A page ends early after this much text. A thousand values can take a gigabyte. */
const PAGE_TEXT_BUDGET = 8 * 1024 * 1024;

export function list(parts: HttpParts) {
  return new Elysia({ name: "list" }).get(
    "/kv",
    async ({ request }) => {
      const { service } = keysFor(request, parts);
      return answerPage(await listPastEmptyPages(service, readOptions(request.url)));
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
  const parameters = strictQuery(url, ["prefix", "after", "limit"]);
  return {
    prefix: parameters.get("prefix") ?? "",
    after: parameters.get("after") ?? null,
    limit: readLimit(parameters.get("limit")),
  };
}

function answerPage(page: ListPage): Response {
  const items: string[] = [];
  let size = 0;
  let next = page.next;
  for (const entry of page.items) {
    const item =
      `{"key":${quote(entry.key)},${valueField(entry)},"version":"${formatVersion(entry)}"` +
      `${ttlField(entry)}}`;
    items.push(item);
    size += item.length;
    if (size > PAGE_TEXT_BUDGET && items.length < page.items.length) {
      next = entry.key;
      break;
    }
  }
  const whose = page.partitions && `,"partitions":${JSON.stringify(page.partitions)}`;
  const nextText = next === null ? "null" : quote(next);
  return jsonText(`{"items":[${items.join(",")}],"next":${nextText}${whose ?? ""}}`);
}

function readLimit(text: string | undefined): number {
  if (text === undefined) return DEFAULT_LIMIT;
  const limit = wholeNumberOf(text) ?? 0;
  if (limit < 1 || limit > MAX_LIMIT) {
    throw invalidRequest(`The limit must be a whole number from 1 to ${MAX_LIMIT}.`, {
      field: "limit",
    });
  }
  return limit;
}
