/**
 * `POST /watch`: a worker tells another one, which is watched, what is committed in its own copies.
 * One stream carries all partitions that are asked of it, an event a line.
 */
import { Elysia } from "elysia";
import type { PartitionedService } from "../../api/service.ts";
import { ALL, NOW, type ReplicaEvent, type ReplicasWatchOptions } from "../../api/watch.ts";
import { ANY_OBJECT, describeRoute } from "../openapi/openapi.ts";
import type { HttpParts } from "../parts.ts";
import { invalidRequest, onlyFields, parseFields, readBody } from "../request/body.ts";
import { NO_STORE } from "../response/answers.ts";
import { changeText } from "./watch.ts";
import { streamOf } from "./watch-stream.ts";

/** Enough for 65,536 partitions. */
const BODY_BYTES_MAX = 2 * 1024 ** 2;
/** The other worker looks for another copy where it hears nothing for a few of these. */
const KEEP_ALIVE = { first: "\n", later: "\n", everyMs: 2_000 };

const HEADERS = { "content-type": "application/x-ndjson", "cache-control": NO_STORE };

const encoder = new TextEncoder();

/** Watching the copies of one worker. */
export function watchReplicas(
  { bodies, connections }: HttpParts,
  { watchReplicas: watch }: PartitionedService,
) {
  return new Elysia({ name: "watch-replicas" }).post(
    "/watch",
    async ({ request }) => {
      const body = await readBody(request, { maxValueBytes: BODY_BYTES_MAX, bodies });
      const requireLeader = new URL(request.url).searchParams.get("stale") !== "true";
      const watching = watch({ ...readOptions(body), requireLeader });
      connections?.disableTimeout(request);
      const { signal } = request;
      const events = streamOf(watching, { signal, bytesOf, keepAlive: KEEP_ALIVE });
      return new Response(events, { headers: HEADERS });
    },
    { parse: "none", detail: DOC },
  );
}

function bytesOf(events: readonly ReplicaEvent[]): Uint8Array {
  return encoder.encode(events.map(eventText).join(""));
}

function readOptions(body: string): ReplicasWatchOptions {
  const fields = parseFields(body);
  onlyFields(fields, ["prefix", "exact", "after"]);
  const { prefix = "", exact = false, after } = JSON.parse(body) as Record<string, unknown>;
  if (typeof prefix !== "string") throw wrong("prefix", "a text");
  if (typeof exact !== "boolean") throw wrong("exact", "true or false");
  const positions = Object.entries(after ?? {}).map(([partition, position]) => {
    const isOne =
      position === NOW || position === ALL || (Number.isSafeInteger(position) && position >= 0);
    if (isOne && /^\d{1,5}$/.test(partition)) return [Number(partition), position] as const;
    throw wrong("after", "a whole number, all or now for each partition");
  });
  if (positions.length === 0) throw wrong("after", "an object that names a partition");
  return { prefix, exact, after: new Map(positions) };
}

function wrong(field: string, what: string) {
  return invalidRequest(`The field "${field}" must be ${what}.`, { field });
}

function eventText(event: ReplicaEvent): string {
  if (event.type !== "changes") return `${JSON.stringify(event)}\n`;
  const { entries, ...about } = event;
  const items = entries.map((entry) => {
    const { ttlMs } = entry;
    return changeText(entry, ttlMs === undefined ? "" : `,"ttl":"${Math.ceil(ttlMs)}ms"`);
  });
  return `${JSON.stringify(about).slice(0, -1)},"items":[${items.join(",")}]}\n`;
}

const DOC = describeRoute({
  tag: "cluster",
  summary: "Watch the copies of one worker",
  description:
    "What workers ask of each other, so that `GET /watch` shows the whole cluster at each. " +
    "A line of JSON for each event, with its partition and the position there. `after` has the " +
    "last position in each partition that is asked for; `all` begins with what stands, `now` " +
    "with the next change. `gone` and `forgotten`: this worker can't tell of the partition. " +
    "`begins` is repeated when the copy has to catch up again.",
  parameters: [
    {
      name: "stale",
      in: "query",
      description: "`true`: also serve copies that are cut off from their partition.",
      example: "true",
    },
  ],
  body: {
    schema: {
      type: "object",
      required: ["after"],
      properties: {
        prefix: { type: "string", description: "Only keys that begin so." },
        exact: { type: "boolean", description: "Only the key that is the prefix." },
        after: { ...ANY_OBJECT, description: "The position by partition." },
      },
    },
    example: { prefix: "user/", after: { 7: 42 } },
  },
  answers: {
    200: {
      description: "Events, without an end.",
      contentType: "application/x-ndjson",
      schema: { type: "string" },
      example: '{"partition":7,"type":"caught-up","position":43}\n',
    },
  },
  errors: ["invalid_request", "overloaded", "storage_failed"],
});
