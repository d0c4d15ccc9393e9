/** `GET /lab/write`: the trace of one write on the leader. */
import { Elysia } from "elysia";
import type { SeenWrite, WriteTrace } from "../../api/write-trace.ts";
import { formatDuration } from "../../base/duration.ts";
import { KvError } from "../../base/errors.ts";
import { formatVersion } from "../../entries/version.ts";
import { describeRoute } from "../openapi/openapi.ts";
import type { HttpParts } from "../parts.ts";
import { strictQuery } from "../request/query.ts";
import { jsonOf } from "../response/answers.ts";

/** Returns the timeline of the last traced write at each follower. */
export function writeTrace({ service }: HttpParts) {
  return new Elysia({ name: "write-trace" }).get(
    "/lab/write",
    ({ request }) => {
      strictQuery(request.url, []);
      if (service.traceWrite === undefined) {
        throw new KvError({
          code: "not_found",
          message:
            "Workers of a partitioned cluster do not trace writes; use the leader of a " +
            "group, such as one started by `kvnode cluster`.",
        });
      }
      return jsonOf(answerOf(service.traceWrite()));
    },
    { detail: DOC },
  );
}

const AGAIN = "The next write will be traced: write a key, then repeat this request.";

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

/** Rounds to a microsecond. Returns null if the step has not happened or is unknown. */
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
    delayMs: { ...MS, description: "The delay added by the simulated network." },
    leftMs: {
      ...MS,
      description: "When it left the leader; null if the follower was disconnected.",
    },
    arrivedMs: {
      ...MS,
      description: "When it arrived, estimated as half a round trip after it left.",
    },
    heldMs: {
      ...MS,
      description:
        "When the follower stored it, estimated as half a round trip before `confirmedMs`.",
    },
    confirmedMs: { ...MS, description: "When the follower's acknowledgement reached the leader." },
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
        required: { type: "integer", description: "The write quorum." },
        minDelay: { type: "string" },
        maxDelay: { type: "string" },
        storedMs: { ...MS, description: "When the leader stored it." },
        answeredMs: { ...MS, description: "When the client got its response; null if it has not." },
        releasedBy: {
          type: "string",
          nullable: true,
          description:
            "The node whose acknowledgement completed the write; the leader if its disk was last.",
        },
        copies: { type: "array", items: COPY_SCHEMA },
      },
    },
    next: { type: "string" },
  },
};

const DOC = describeRoute({
  tag: "cluster",
  summary: "Trace one write",
  description:
    "Leader only. Shows when a write was sent to each follower, arrived and was " +
    "acknowledged, and which acknowledgement completed it. Each request enables tracing for " +
    "the next client write only, so other writes are not slowed down: call this endpoint, " +
    "write a key, then call it again. Times are milliseconds since the leader accepted the " +
    "write, on the leader's clock. Times on followers are estimated from the link's " +
    "round-trip time, because their clocks are not comparable.",
  answers: { 200: { description: "The last traced write.", schema: SCHEMA, example: EXAMPLE } },
  errors: ["invalid_request", "not_leader", "not_found"],
});
