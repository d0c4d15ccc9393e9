/** The OpenAPI description of errors, with a realistic example for each code. */
import { ERROR_STATUS, type ErrorCode, KvError } from "#base/errors.ts";
import { errorFields } from "../response/answers.ts";

type Schema = Record<string, unknown>;

/** The native API's error format, published as `components.schemas.Error`. */
export const ERROR_SCHEMA: Schema = {
  type: "object",
  required: ["error", "message"],
  additionalProperties: true,
  properties: {
    error: { type: "string", enum: Object.keys(ERROR_STATUS), description: "A stable error code." },
    message: { type: "string", description: "What went wrong and what to do about it." },
    outcome: {
      type: "string",
      enum: ["refused", "indeterminate"],
      description:
        "The effect on the data. `refused`: not applied, and safe to retry. " +
        "`indeterminate`: accepted but not confirmed, so it may have been applied.",
    },
  },
};

export const ERROR: Schema = { $ref: "#/components/schemas/Error" };

/** Errors for when writes and linearizable reads are temporarily unavailable. */
export const UNAVAILABLE = [
  "not_enough_replicas",
  "recovering",
  "overloaded",
  "storage_failed",
  "stopping",
] as const;
/** Errors after which the write may have been applied. */
export const INDETERMINATE = [
  "quorum_timeout",
  "quorum_unreachable",
  "leader_changed",
  "forward_lost",
] as const;

/**
 * Errors that are not about a write, and so have no outcome. Any other error that is not
 * indeterminate has the outcome `refused`.
 */
const WITHOUT_OUTCOME = ["not_found", "leader_unreachable", "worker_unreachable", "internal"];

type Example = string | readonly [message: string, details: Schema];

const EXAMPLES: Readonly<Record<ErrorCode, Example>> = {
  invalid_request: ["The key is empty; a key must have 1 to 1,024 bytes.", { field: "key" }],
  many_partitions: [
    "a and b are in different partitions, but a batch must stay within one; give both keys " +
      "the same hash tag in braces, such as {user7}/a and {user7}/b.",
    { keys: ["a", "b"] },
  ],
  unauthenticated:
    "The token is unknown or was revoked; send a valid one as Authorization: Bearer TOKEN.",
  forbidden: "The token shop has the role read; use one with the role write.",
  not_leader: [
    "This node is a follower; send the request to the leader at http://127.0.0.1:5000.",
    { leader: "http://127.0.0.1:5000" },
  ],
  not_follower: "This node is the leader; only followers accept manually inserted entries.",
  foreign_page:
    "A page from https://example.org sent this cross-site request; use kvnode's own page or " +
    "CLI instead.",
  not_found: ["There is no such key.", { key: "greeting", version: "1.42" }],
  method_not_allowed: ["POST is not allowed here; allowed: GET.", { allow: ["GET"] }],
  unsafe: [
    "Acknowledged writes could be lost if this node became leader now: start " +
      "http://127.0.0.1:5002. If they are permanently lost, repeat kvnode promote with " +
      "--force-unclean; writes stored only there will be lost.",
    { missing: ["http://127.0.0.1:5002"] },
  ],
  id_taken: [
    "The ID w1 belongs to the worker at http://worker1:8001: give this one another NODE_ID.",
    { reason: "id_taken" },
  ],
  not_member: [
    "This worker has no replica of partition 7; see the controller's /map for the workers " +
      "that do.",
    { partition: 7 },
  ],
  not_empty: "The store already contains keys; restore the backup into an empty group or cluster.",
  upgrade_first: "w2 runs an earlier release, which the other nodes no longer accept; upgrade it.",
  wrong_type: [
    "The key holds another type of value; delete it first, or use another key.",
    { key: "jobs" },
  ],
  settled_void:
    "POST /settle has declared this request void, so it was not applied; to apply it, send " +
    "it again with a new Idempotency-Key.",
  condition_failed: [
    "The condition on the key failed: its current version is 1.43. Nothing was changed; " +
      "read the key and try again.",
    { key: "greeting", version: "1.43", value: "hello" },
  ],
  key_reused: "This Idempotency-Key belongs to another request; use a new key for each request.",
  too_large: [
    "A value of 20000000 bytes exceeds the limit of 16777216; shorten it, or raise " +
      "MAX_VALUE_BYTES.",
    { maxValueBytes: 16_777_216 },
  ],
  not_enough_replicas: [
    "2 of 3 required followers are connected and synced; start any one of " +
      "http://127.0.0.1:5001 and http://127.0.0.1:5002.",
    {
      connected: 2,
      required: 3,
      missing: ["http://127.0.0.1:5001", "http://127.0.0.1:5002"],
    },
  ],
  recovering:
    "This node has no data yet; read from another node, or try again when it has caught up.",
  overloaded:
    "Too many writes are waiting for their quorum; try again in a moment, or raise " +
    "PENDING_BYTES.",
  storage_failed:
    "The disk that holds /data/kvnode.db is full (ENOSPC); free some space. This node " +
    "recovers automatically once that is fixed.",
  stopping: "This node is stopping and accepts no more writes; try again when it is back.",
  unknown_member: "node9 is not a member; name one of node1 (http://node1:5000).",
  cannot_join: "The node at http://node4:5000 runs an earlier release; upgrade it first.",
  change_in_progress:
    "The write quorum is still being changed; wait for that, or set it back with kvnode quorum.",
  out_of_memory: [
    "The node leader has reached its MAX_MEMORY of 2GiB; delete keys or raise MAX_MEMORY.",
    { node: "leader", limitBytes: 2_147_483_648 },
  ],
  quorum_timeout: [
    "2 of 3 followers confirmed within 2000 ms; the write may still be applied, so read the " +
      "key before you retry.",
    { acks: 2, required: 3, version: "1.42" },
  ],
  quorum_unreachable: [
    "The quorum became unreachable after 2 of 3 followers confirmed; the write may still be " +
      "applied, so read the key before you retry.",
    { acks: 2, required: 3, version: "1.42" },
  ],
  leader_changed: [
    "This node lost its leadership after 2 of 3 followers confirmed; the write may still be " +
      "applied, so read the key from the new leader before you retry.",
    { acks: 2, required: 3, version: "1.42" },
  ],
  leader_unreachable: [
    "The leader at http://127.0.0.1:5000 did not respond; try again, or read with level=local.",
    { leader: "http://127.0.0.1:5000" },
  ],
  forward_lost: [
    "The write was forwarded to http://worker1:8001, which did not respond; it may have " +
      "been applied, so read the key before you write it again.",
    { partition: 7, primary: "http://worker1:8001" },
  ],
  worker_unreachable: [
    "The worker w1 at http://worker1:8001 did not respond; check that it is running.",
    { worker: "w1", address: "http://worker1:8001" },
  ],
  interrupted: [
    "The delete stopped after at least 2,000 keys (leader_changed); repeat it to delete the rest.",
    { deleted: 2000, cause: "leader_changed" },
  ],
  controller_unavailable: "The controllers are electing a leader; try again in a few seconds.",
  internal: "An internal error occurred; see the node's log for details.",
};

export function exampleError(code: ErrorCode): KvError {
  const example = EXAMPLES[code];
  const [message, details] = typeof example === "string" ? [example, {}] : example;
  if (WITHOUT_OUTCOME.includes(code)) return new KvError({ code, message, details });
  const mayApply = code === "interrupted" || INDETERMINATE.some((one) => one === code);
  return new KvError({ code, message, details, outcome: mayApply ? "indeterminate" : "refused" });
}

/** Describes the error responses by status. Codes with the same status share one response. */
export function errorAnswers(codes: readonly ErrorCode[]): Record<string, Schema> {
  const byStatus = Map.groupBy(codes, (code) => ERROR_STATUS[code]);
  const answers = [...byStatus].map(([status, group]) => {
    const examples = group.map((code) => [code, { value: errorFields(exampleError(code)) }]);
    const content = { schema: ERROR, examples: Object.fromEntries(examples) };
    const description = group.map((code) => `\`${code}\``).join(", ");
    return [status, { description, content: { "application/json": content } }];
  });
  return Object.fromEntries(answers);
}
