/** `GET /`: the console for browsers, and a short text summary for other clients. */

import type { ControllerService } from "#core/contracts/interfaces/controller-service.ts";
import type { KvService } from "#core/contracts/interfaces/service.ts";
import { tokenOf } from "../access/caller.ts";
import type { RouteDoc } from "../openapi/openapi.ts";
import { asksForHtml } from "../request/accept.ts";
import { NO_STORE } from "../response/answers.ts";
import { rawRoute } from "../route.ts";
import { consolePage } from "./ui.ts";

export function root(lines: () => readonly string[]) {
  return rawRoute("GET /", DOC, async (request) => {
    if (await asksForHtml(request)) return consolePage();
    const body = tokenOf(request)?.prefix ? WITHOUT_STATS : lines().join("\n");
    return new Response(`${body}\n`, { headers: TEXT_HEADERS });
  });
}

const DOC: RouteDoc = {
  tag: "operation",
  summary: "Get the console or a summary",
  description:
    "Clients that accept `text/html` get the console. Other clients get a short summary.",
  answer: { description: "The page or the summary.", contentType: "text/plain" },
};

/** A token with a key prefix must not see statistics about the whole store. */
const WITHOUT_STATS = "kvnode: a replicated key-value store. GET /swagger lists all endpoints.";

const TEXT_HEADERS = {
  "content-type": "text/plain; charset=utf-8",
  "cache-control": NO_STORE,
  vary: "accept",
};

export function nodeSummary(service: KvService): string[] {
  const { node, role, keys } = service.status();
  return [
    `kvnode: a replicated key-value store. This is ${node}, a ${role} with ${keys} keys.`,
    whereToWrite(service),
    "",
    'PUT /kv/{key} {"value": …}   write       GET /kv/{key}   read',
    "GET /status                   this node   GET /swagger    API reference",
  ];
}

function whereToWrite(service: KvService): string {
  const { partitioned } = service;
  if (partitioned !== undefined) {
    const { controller } = partitioned.status();
    return `Write and read any key here; the cluster's page is at ${controller}.`;
  }
  const { role, leader } = service.status();
  return role === "leader"
    ? "Write here."
    : `Send writes to the leader: ${leader ?? "none known yet"}.`;
}

export function controllerSummary(service: ControllerService): string[] {
  const workers = service.workers();
  const up = workers.filter(({ status }) => status !== "down").length;
  const state =
    service.election()?.leads === false
      ? "on standby"
      : `with ${up} of ${workers.length} workers up`;
  return [
    `kvnode: the controller of a partitioned key-value store, ${state}.`,
    "Send reads and writes to any worker; the controller stores no keys.",
    "",
    "GET /status   workers and partitions       GET /map?key=…   where a key is stored",
    "GET /events   recent events                GET /swagger     API reference",
  ];
}
