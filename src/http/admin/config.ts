/** `GET` and `PATCH /config`: the settings that can be changed on the leader at run time. */

import { Elysia } from "elysia";
import type { LabConfig } from "../../api/service.ts";
import { durationMs, formatDuration, readDuration } from "../../base/duration.ts";
import { wholeNumberOf } from "../../base/json-text.ts";
import { noteAudited } from "../access/audit.ts";
import { describeRoute } from "../openapi/openapi.ts";
import { type HttpParts, partsFor } from "../parts.ts";
import { invalidRequest, onlyFields, parseFields, readBody } from "../request/body.ts";
import { strictQuery } from "../request/query.ts";
import { jsonOf } from "../response/answers.ts";

const FIELDS = ["writeQuorum", "minDelay", "maxDelay"] as const;
const PATCH_FIELDS = [...FIELDS, "force"] as const;
const EXAMPLE = { writeQuorum: 3, minDelay: "0.1ms", maxDelay: "1ms" };
const DURATION = {
  oneOf: [{ type: "string" }, { type: "number" }],
  description: "A duration with a unit. A plain number means milliseconds.",
};
const SCHEMA = {
  type: "object",
  additionalProperties: false,
  properties: {
    writeQuorum: { type: "integer", minimum: 0, description: "At most the number of followers." },
    minDelay: DURATION,
    maxDelay: DURATION,
  },
};

const PATCH_SCHEMA = {
  ...SCHEMA,
  properties: {
    ...SCHEMA.properties,
    force: {
      type: "boolean",
      description:
        "Applies a lower writeQuorum immediately, even if the change can't be committed " +
        "under the old quorum. This is logged as possible data loss.",
    },
  },
};

/** The routes for the write quorum and the simulated network delay. */
export function config(parts: HttpParts) {
  const { service } = parts;
  return new Elysia({ name: "config" })
    .get(
      "/config",
      ({ request }) => {
        strictQuery(request.url, []);
        return answer(service.config());
      },
      { detail: GET_DOC },
    )
    .patch(
      "/config",
      async ({ request }) => {
        strictQuery(request.url, []);
        const fields = parseFields(await readBody(request, parts));
        const { change, force } = readChange(fields);
        noteAudited(request, { ...change, force });
        const { service: asked } = partsFor(request, parts);
        return answer(await asked.configure(change, { force }));
      },
      { parse: "none", detail: PATCH_DOC },
    );
}

function answer(config: LabConfig): Response {
  return jsonOf({
    writeQuorum: config.writeQuorum,
    minDelay: formatDuration(config.minDelayMs),
    maxDelay: formatDuration(config.maxDelayMs),
  });
}

function readChange(fields: ReadonlyMap<string, string>) {
  onlyFields(fields, PATCH_FIELDS);
  const force = readForce(fields);
  if (!FIELDS.some((field) => fields.has(field))) {
    throw invalidRequest(
      `The body contains no setting; send at least one of ${FIELDS.join(", ")}.`,
    );
  }
  const quorum = fields.get("writeQuorum");
  if (force && quorum === undefined) {
    throw invalidRequest("force is only valid together with writeQuorum; remove it.", {
      field: "force",
    });
  }
  const minDelay = fields.get("minDelay");
  const maxDelay = fields.get("maxDelay");
  const change: Partial<LabConfig> = {
    ...(quorum === undefined ? {} : { writeQuorum: readQuorum(quorum, "writeQuorum") }),
    ...(minDelay === undefined ? {} : { minDelayMs: readDelayMs(minDelay, "minDelay") }),
    ...(maxDelay === undefined ? {} : { maxDelayMs: readDelayMs(maxDelay, "maxDelay") }),
  };
  return { change, force };
}

/** Reads the field `force`, which defaults to false. */
export function readForce(fields: ReadonlyMap<string, string>): boolean {
  const text = fields.get("force") ?? "false";
  if (text === "true" || text === "false") return text === "true";
  throw invalidRequest(`force must be true or false, not ${text.slice(0, 40)}.`, {
    field: "force",
  });
}

/** Parses a write quorum from JSON text. The service checks it against the number of followers. */
export function readQuorum(text: string, field: string): number {
  const quorum = wholeNumberOf(text);
  if (quorum !== undefined && quorum >= 0) return quorum;
  throw invalidRequest(
    `${field} must be a whole number from 0 to the number of followers, not ${text.slice(0, 40)}.`,
    { field },
  );
}

function readDelayMs(text: string, field: string): number {
  const value: unknown = JSON.parse(text);
  if (typeof value === "number" && Number.isFinite(value) && value >= 0) return value;
  const duration = typeof value === "string" ? readDuration(value) : undefined;
  if (duration === undefined) {
    throw invalidRequest(
      `${field} must be a duration such as "0.1ms", or milliseconds, not ${text.slice(0, 40)}.`,
      { field },
    );
  }
  return durationMs(duration.amount, duration.unit ?? "ms");
}

const GET_DOC = describeRoute({
  tag: "cluster",
  summary: "Get the run-time settings",
  answers: { 200: { description: "The current settings.", schema: SCHEMA, example: EXAMPLE } },
  errors: ["invalid_request"],
});

const PATCH_DOC = describeRoute({
  tag: "cluster",
  summary: "Set the write quorum or the simulated network delay",
  description:
    "Leader only. The change is atomic: if one value is invalid, nothing changes. A lower " +
    "quorum takes effect once the change is committed under the old quorum. If too few " +
    "followers are available for that, the response is 503 `not_enough_replicas` and lists " +
    "the missing ones. Use `force` to proceed without them.",
  body: { schema: PATCH_SCHEMA, example: { writeQuorum: 5 } },
  answers: {
    200: { description: "The settings after the change.", schema: SCHEMA, example: EXAMPLE },
  },
  errors: [
    "invalid_request",
    "not_leader",
    "too_large",
    "not_enough_replicas",
    "storage_failed",
    "overloaded",
    "leader_changed",
  ],
});
