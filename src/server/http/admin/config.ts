/** `GET` and `PATCH /config`: the settings that can be changed on the leader at run time. */

import { Type } from "@sinclair/typebox";
import { formatDuration, readMs } from "#base/text/duration.ts";
import { FORWARDED_HEADER } from "#core/contracts/interfaces/forward-port.ts";
import type { CurrentConfig, LabConfig } from "#core/contracts/interfaces/service.ts";
import { closed, flag, optional, rare, type TypeOf, whole } from "#core/contracts/schema.ts";
import { CONFIG, type ConfigAnswer } from "../../contracts/config.ts";
import { noteAudited } from "../access/audit.ts";
import type { RouteDoc } from "../openapi/openapi.ts";
import { type HttpParts, partsFor } from "../parts.ts";
import { invalidField, invalidRequest, readBody } from "../request/body.ts";
import { parseBody, parseNodeBody, show } from "../request/json-body.ts";
import { jsonOf } from "../response/answers.ts";
import { route } from "../route.ts";

/** The limit of `revertAfter`. A longer time is probably a mistake in the unit. */
const REVERT_AFTER_HOURS_MAX = 24;

export function config(parts: HttpParts) {
  return [
    route("GET /config", GET_DOC, () => answer(parts.service.config())),
    route("PATCH /config", PATCH_DOC, async (request) => {
      const parse = request.headers.has(FORWARDED_HEADER) ? parseNodeBody : parseBody;
      const { change, options } = readChange(parse(await readBody(request, parts), CHANGE));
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

function readChange(body: TypeOf<typeof CHANGE>) {
  const { writeQuorum, minDelay, maxDelay, force = false, revertAfter } = body;
  const change: Partial<LabConfig> = {
    ...(writeQuorum !== undefined && { writeQuorum }),
    ...(minDelay !== undefined && { minDelayMs: readDelayMs(minDelay, "minDelay") }),
    ...(maxDelay !== undefined && { maxDelayMs: readDelayMs(maxDelay, "maxDelay") }),
  };
  const isEmpty = Object.keys(change).length === 0;
  if (revertAfter !== undefined) {
    const revertAfterMs = readRevertAfterMs(revertAfter, force, isEmpty);
    return { change, options: { force, revertAfterMs } };
  }
  if (isEmpty) {
    throw invalidRequest("The body contains no setting; send writeQuorum, minDelay or maxDelay.");
  }
  if (force && writeQuorum === undefined) {
    throw invalidField("force", "force is only valid together with writeQuorum; remove it.");
  }
  return { change, options: { force } };
}

function readRevertAfterMs(given: unknown, force: boolean, isAlone: boolean): number {
  const field = "revertAfter";
  const ms = readDelayMs(given, field, "30s");
  if (!(ms <= REVERT_AFTER_HOURS_MAX * 3_600_000)) {
    throw invalidField(field, `revertAfter must be at most ${REVERT_AFTER_HOURS_MAX}h.`);
  }
  if (force) throw invalidField(field, "A forced change can't be temporary; remove revertAfter.");
  if (ms === 0 && !isAlone) {
    throw invalidField(field, "A revertAfter of 0 ends a temporary change; send it alone.");
  }
  return ms;
}

function readDelayMs(value: unknown, field: string, example = "0.1ms"): number {
  if (typeof value === "number" && Number.isFinite(value) && value >= 0) return value;
  const ms = readMs(value, "ms");
  if (ms !== undefined) return ms;
  const allowed = `a duration such as "${example}", or milliseconds`;
  throw invalidField(field, `${field} must be ${allowed}, not ${show(value)}.`);
}

const DURATION = Type.Unknown({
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
    "not_leader",
    "too_large",
    "not_enough_replicas",
    "storage_failed",
    "overloaded",
    "leader_changed",
  ],
};
