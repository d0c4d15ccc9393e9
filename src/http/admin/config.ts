/** `GET` and `PATCH /config`: the settings that can be changed on the leader at run time. */

import { Type } from "@sinclair/typebox";
import { CONFIG, type ConfigAnswer } from "../../api/config.ts";
import { closed, flag, optional, rare, whole } from "../../api/schema.ts";
import type { CurrentConfig, LabConfig } from "../../api/service.ts";
import { durationMs, formatDuration, readDuration } from "../../base/duration.ts";
import { wholeNumberOf } from "../../base/json-text.ts";
import { noteAudited } from "../access/audit.ts";
import type { RouteDoc } from "../openapi/openapi.ts";
import { type HttpParts, partsFor } from "../parts.ts";
import { invalidRequest, onlyFields, parseFields, readBody } from "../request/body.ts";
import { jsonOf } from "../response/answers.ts";
import { route } from "../route.ts";

const FIELDS = ["writeQuorum", "minDelay", "maxDelay"] as const;
/** A longer time is probably a mistake in the unit. */
const REVERT_AFTER_HOURS_MAX = 24;

export function config(parts: HttpParts) {
  return [
    route("GET /config", GET_DOC, () => answer(parts.service.config())),
    route("PATCH /config", PATCH_DOC, async (request) => {
      const { change, options } = readChange(parseFields(await readBody(request, parts)));
      noteAudited(request, { ...change, ...options });
      return answer(await partsFor(request, parts).service.configure(change, options));
    }),
  ];
}

function answer(config: CurrentConfig): Response {
  const { revert } = config;
  const format = (ms: number | undefined) => (ms === undefined ? undefined : formatDuration(ms));
  return jsonOf({
    writeQuorum: config.writeQuorum,
    minDelay: formatDuration(config.minDelayMs),
    maxDelay: formatDuration(config.maxDelayMs),
    revert: revert && {
      after: format(revert.afterMs),
      writeQuorum: revert.writeQuorum,
      minDelay: format(revert.minDelayMs),
      maxDelay: format(revert.maxDelayMs),
    },
  } satisfies ConfigAnswer);
}

function readChange(fields: ReadonlyMap<string, string>) {
  onlyFields(fields, Object.keys(CHANGE.properties));
  const force = readForce(fields);
  const revertAfterMs = readRevertAfterMs(fields, force);
  if (revertAfterMs === undefined && !FIELDS.some((field) => fields.has(field))) {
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
  return { change, options: { force, ...(revertAfterMs !== undefined && { revertAfterMs }) } };
}

function readRevertAfterMs(fields: ReadonlyMap<string, string>, force: boolean) {
  const field = "revertAfter";
  const text = fields.get(field);
  if (text === undefined) return undefined;
  const ms = readDelayMs(text, field, "30s");
  if (!(ms <= REVERT_AFTER_HOURS_MAX * 3_600_000)) {
    throw invalidRequest(`revertAfter must be at most ${REVERT_AFTER_HOURS_MAX}h.`, { field });
  }
  if (force) {
    throw invalidRequest("A forced change can't be temporary; remove revertAfter.", { field });
  }
  if (ms === 0 && FIELDS.some((name) => fields.has(name))) {
    throw invalidRequest("A revertAfter of 0 ends a temporary change; send it alone.", { field });
  }
  return ms;
}

/** Reads the field `force`, which defaults to false. */
function readForce(fields: ReadonlyMap<string, string>): boolean {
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

function readDelayMs(text: string, field: string, example = "0.1ms"): number {
  const value: unknown = JSON.parse(text);
  if (typeof value === "number" && Number.isFinite(value) && value >= 0) return value;
  const duration = typeof value === "string" ? readDuration(value) : undefined;
  if (duration === undefined) {
    throw invalidRequest(
      `${field} must be a duration such as "${example}", or milliseconds, ` +
        `not ${text.slice(0, 40)}.`,
      { field },
    );
  }
  return durationMs(duration.amount, duration.unit ?? "ms");
}

const DURATION = Type.Unsafe({
  oneOf: [{ type: "string" }, { type: "number" }],
  description: "A duration with a unit. A plain number means milliseconds.",
});

const CHANGE = closed({
  writeQuorum: optional(whole(5, { minimum: 0 }), "At most the number of followers."),
  minDelay: rare(DURATION),
  maxDelay: rare(DURATION),
  force: rare(
    flag(false),
    "Applies a lower writeQuorum immediately, even if the change can't be committed under the " +
      "old quorum. This is logged as possible data loss.",
  ),
  revertAfter: rare(
    DURATION,
    "Restores the previous values after this time. On its own, it renews a temporary change, " +
      "and 0 ends it. Setting a value without revertAfter makes that value permanent.",
  ),
});

const GET_DOC: RouteDoc = {
  tag: "cluster",
  summary: "Get the run-time settings",
  answer: { description: "The current settings.", schema: CONFIG },
  errors: ["invalid_request"],
};

const PATCH_DOC: RouteDoc = {
  tag: "cluster",
  summary: "Set the write quorum or the simulated network delay",
  description:
    "Leader only. The change is atomic: if one value is invalid, nothing changes. A lower " +
    "quorum takes effect once the change is committed under the old quorum. If too few " +
    "followers are available for that, the response is 503 `not_enough_replicas` and lists " +
    "the missing ones. Use `force` to proceed without them. With `revertAfter` the change is " +
    "temporary, and a new leader restores the previous quorum at once.",
  body: { schema: CHANGE },
  answer: { description: "The settings after the change.", schema: CONFIG },
  errors: [
    "invalid_request",
    "not_leader",
    "upgrade_first",
    "too_large",
    "not_enough_replicas",
    "storage_failed",
    "overloaded",
    "leader_changed",
  ],
};
