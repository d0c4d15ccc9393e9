/** Forwards the requests that are not on single keys over the regular HTTP API. */

import type { KeyForward, LeaderForward } from "../api/forward-port.ts";
import type { LabConfig, ListPage } from "../api/service.ts";
import { durationMs, readDuration } from "../base/duration.ts";
import { invariant } from "../base/invariant.ts";
import { elementTexts, memberTexts } from "../base/json-text.ts";
import type { ListOptions } from "../entries/replica.ts";
import { dumpOverHttp } from "./http-dump.ts";
import type { HttpSender } from "./http-sender.ts";
import { watchOverHttp } from "./http-watch.ts";
import { readEntry } from "./read-entry.ts";

export function createHttpForward(
  http: HttpSender,
): Omit<LeaderForward, keyof KeyForward | "close"> {
  return {
    configure: (to, { writeQuorum, minDelayMs: minDelay, maxDelayMs: maxDelay }, { force }) => {
      const body = JSON.stringify({ writeQuorum, minDelay, maxDelay, ...(force && { force }) });
      return http.send(to, { method: "PATCH", path: "/config", body }, readConfig);
    },
    list: (to, options) => http.send(to, { method: "GET", path: listPath(options) }, readListPage),
    dump: (to, partition) => dumpOverHttp(to, partition, http),
    hold: (to, call) => {
      const request = { method: "POST", path: "/hold", body: JSON.stringify(call) };
      return http.sendIfSupported(to, request, JSON.parse);
    },
    watch: (to, options) => watchOverHttp(to, options, http),
  };
}

function readConfig(body: string): LabConfig {
  const { writeQuorum, minDelay, maxDelay } = JSON.parse(body);
  return { writeQuorum, minDelayMs: readMs(minDelay), maxDelayMs: readMs(maxDelay) };
}

function readMs(text: string): number {
  const read = readDuration(text);
  invariant(read !== undefined, "a node reports its delays as durations");
  return durationMs(read.amount, read.unit ?? "ms");
}

function listPath({ prefix, after, limit }: ListOptions): string {
  const afterParameter = after === null ? "" : `&after=${encodeURIComponent(after)}`;
  return `/kv?prefix=${encodeURIComponent(prefix)}${afterParameter}&limit=${limit}`;
}

function readListPage(body: string): ListPage {
  const members = memberTexts(body);
  const items = elementTexts(members.get("items") ?? "[]");
  return {
    items: items.map((item) => readEntry(memberTexts(item))),
    next: JSON.parse(members.get("next") ?? "null"),
    partitions: JSON.parse(members.get("partitions") ?? "[]"),
  };
}
