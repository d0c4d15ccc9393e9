/** `GET /lab/write`: one write under the microscope, at the leader. */
import { Elysia } from "elysia";
import type { SeenWrite, WriteTrace } from "../../api/write-trace.ts";
import { formatDuration } from "../../base/duration.ts";
import { KvError } from "../../base/errors.ts";
import { formatVersion } from "../../entries/version.ts";
import { describeRoute } from "../openapi/openapi.ts";
import type { HttpParts } from "../parts.ts";
import { strictQuery } from "../request/query.ts";
import { jsonOf } from "../response/answers.ts";

/** What became of the last write, copy by copy. */
export function writeTrace({ service }: HttpParts) {
  return new Elysia({ name: "write-trace" }).get(
    "/lab/write",
    ({ request }) => {
      strictQuery(request.url, []);
      if (service.lookAtWrite === undefined) {
        throw new KvError({
          code: "not_found",
          message:
            "A worker of a partitioned cluster has no write under the microscope; " +
            "`kvnode cluster` starts a group whose leader has one.",
        });
      }
      return jsonOf(answerOf(service.lookAtWrite()));
    },
    { detail: DOC },
  );
}

const AGAIN = "The next write is looked at: write a key, then ask again.";

function answerOf(trace: WriteTrace | undefined) {
  if (trace === undefined) return { write: null, next: AGAIN };
  const { entry, required, minDelayMs, maxDelayMs, storedMs, answeredMs, releasedBy } = trace;
  const write: SeenWrite = {
    key: entry.key,
    version: formatVersion(entry),
    required,
    minDelay: formatDuration(minDelayMs),
    maxDelay: formatDuration(maxDelayMs),
    storedMs: rounded(storedMs),
    answeredMs: rounded(answeredMs),
    releasedBy: releasedBy ?? null,
    copies: trace.copies.map(({ node, delayMs, leftMs, arrivedMs, heldMs, confirmedMs }) => ({
      node,
      delayMs: rounded(delayMs),
      leftMs: rounded(leftMs),
      arrivedMs: rounded(arrivedMs),
      heldMs: rounded(heldMs),
      confirmedMs: rounded(confirmedMs),
    })),
  };
  return { write, next: AGAIN };
}

/** To a microsecond; null where it has not happened or is not known. */
function rounded(ms: number | undefined): number | null {
  return ms === undefined ? null : Math.round(ms * 1_000) / 1_000;
}

const MS = { type: "number", nullable: true };
const EXAMPLE = {
  write: {
    key: "greeting",
    version: "1.42",
    required: 1,
    minDelay: "10ms",
    maxDelay: "100ms",
    storedMs: 0.21,
    answeredMs: 31.873,
    releasedBy: "follower2",
    copies: [
      {
        node: "follower1",
        delayMs: 78.102,
        leftMs: 78.34,
        arrivedMs: 78.415,
        heldMs: 78.527,
        confirmedMs: 78.602,
      },
      {
        node: "follower2",
        delayMs: 31.344,
        leftMs: 31.61,
        arrivedMs: 31.69,
        heldMs: 31.793,
        confirmedMs: 31.873,
      },
    ],
  },
  next: AGAIN,
};

const COPY_SCHEMA = {
  type: "object",
  properties: {
    node: { type: "string" },
    delayMs: { ...MS, description: "How long the simulated network held it back." },
    leftMs: { ...MS, description: "It left the leader; null where that follower was away." },
    arrivedMs: { ...MS, description: "Estimated: half of the link's round trip after it left." },
    heldMs: {
      ...MS,
      description: "Estimated: the follower has stored it, half a round trip before it said so.",
    },
    confirmedMs: { ...MS, description: "The follower's confirmation reached the leader." },
  },
};

const SCHEMA = {
  type: "object",
  required: ["write", "next"],
  properties: {
    write: {
      type: "object",
      nullable: true,
      properties: {
        key: { type: "string" },
        version: { type: "string" },
        required: { type: "integer", description: "Followers that had to confirm it." },
        minDelay: { type: "string" },
        maxDelay: { type: "string" },
        storedMs: { ...MS, description: "The leader's own storage had it." },
        answeredMs: { ...MS, description: "Its client was answered; null: not, or not yet." },
        releasedBy: {
          type: "string",
          nullable: true,
          description: "Whose confirmation the answer waited for last; the leader for its disk.",
        },
        copies: { type: "array", items: COPY_SCHEMA },
      },
    },
    next: { type: "string" },
  },
};

const DOC = describeRoute({
  tag: "cluster",
  summary: "Look at one write under the microscope",
  description:
    "Says when each copy of a write left, arrived and was confirmed, and which confirmation " +
    "released the answer. Each call also has the next write of a client looked at, and no other, " +
    "so plain writes cost nothing more: ask, write, ask again. Times are ms since the leader " +
    "took the write, on its own clock; followers' clocks can't be compared with it, so what " +
    "happened there is estimated from the round trip of the link. Leader only.",
  answers: { 200: { description: "The last one.", schema: SCHEMA, example: EXAMPLE } },
  errors: ["invalid_request", "not_leader", "not_found"],
});
