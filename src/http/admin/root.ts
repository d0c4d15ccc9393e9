/** `GET /`: what answers here, as a page for a browser and as a few lines for everybody else. */

import { Elysia } from "elysia";
import type { ControllerService } from "../../api/controller-service.ts";
import type { KvService } from "../../api/service.ts";
import { tokenOf } from "../access/caller.ts";
import { describeRoute } from "../openapi/openapi.ts";
import { type PageKind, pageFor } from "../pages/ui.ts";
import type { ControllerParts, HttpParts } from "../parts.ts";
import { NO_STORE } from "../response/answers.ts";

/** At a node of a group, and at a worker. */
export function root({ service }: HttpParts) {
  const shows =
    "write, read and list keys, watch the followers, turn the quorum. A worker's leads to the " +
    "controller's, which shows the whole cluster";
  return front("group", shows, () => linesOf(service));
}

/** At a controller. */
export function controllerRoot({ service }: ControllerParts) {
  const shows = "the workers and the map, what moves and what happened, keys to write and read";
  return front("cluster", shows, () => linesOfController(service));
}

function front(kind: PageKind, shows: string, lines: () => readonly string[]) {
  return new Elysia({ name: "root" }).get(
    "/",
    ({ request }) => {
      const body = tokenOf(request)?.prefix ? WITHOUT_STATS : lines().join("\n");
      return pageFor(request, kind) ?? new Response(`${body}\n`, { headers: TEXT_HEADERS });
    },
    {
      detail: describeRoute({
        tag: "operation",
        summary: "What this is",
        description:
          `A page for a browser, which accepts \`text/html\`: ${shows}. A few lines of text for ` +
          "everybody else.",
        answers: {
          200: {
            description: "A page, or a few lines of text.",
            contentType: "text/plain",
            schema: { type: "string" },
          },
        },
      }),
    },
  );
}

/** A token with a prefix is told nothing about the whole store. */
const WITHOUT_STATS = "kvnode: a replicated key-value store. GET /swagger shows every call.";

const TEXT_HEADERS = {
  "content-type": "text/plain; charset=utf-8",
  "cache-control": NO_STORE,
  vary: "accept",
};

function linesOf(service: KvService): string[] {
  const { node, role, keys } = service.status();
  return [
    `kvnode: a replicated key-value store. This is ${node}, a ${role} with ${keys} keys.`,
    whereToWrite(service),
    "",
    'PUT /kv/{key} {"value": …}   write       GET /kv/{key}   read',
    "GET /status                   this node   GET /swagger    every call, to try out",
  ];
}

function whereToWrite(service: KvService): string {
  const { partitioned } = service;
  if (partitioned !== undefined) {
    const { controller } = partitioned.status();
    return `Write and read any key here; the cluster's page is at ${controller}.`;
  }
  const { role, leader } = service.status();
  return role === "leader" ? "Write here." : `Write at the leader: ${leader ?? "none known yet"}.`;
}

function linesOfController(service: ControllerService): string[] {
  const workers = service.workers();
  const up = workers.filter(({ status }) => status !== "down").length;
  return [
    `kvnode: the controller of a partitioned key-value store, with ${up} workers of ` +
      `${workers.length} up.`,
    "Write and read at any worker; no data passes through here.",
    "",
    "GET /status   workers and partitions       GET /map?key=…   who keeps a key",
    "GET /events   what has happened            GET /swagger     every call, to try out",
  ];
}
