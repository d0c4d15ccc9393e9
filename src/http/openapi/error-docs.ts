/** The OpenAPI description of errors, with a realistic example for each code. */
import { ERROR_STATUS, type ErrorCode, KvError, type Outcome } from "../../base/errors.ts";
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

/** A reference to that schema. */
export const ERROR: Schema = { $ref: "#/components/schemas/Error" };

type Example = readonly [message: string, outcome?: Outcome | undefined, details?: Schema];

const EXAMPLES: Readonly<Record<ErrorCode, Example>> = {
  invalid_request: [
    "The key is empty; a key must have 1 to 1,024 bytes.",
    "refused",
    { field: "key" },
  ],
  many_partitions: [
    "a and b are in different partitions, but a batch must stay in one; give both keys the " +
      "same tag in braces, such as {user7}/a and {user7}/b.",
    "refused",
    { keys: ["a", "b"] },
  ],
  unauthenticated: [
    "The token is unknown or was revoked; send a valid one as Authorization: Bearer TOKEN.",
    "refused",
  ],
  forbidden: ["The token shop has the role read; use one with the role write.", "refused"],
  not_leader: [
    "This node is a follower; send the request to the leader at http://127.0.0.1:5000.",
    "refused",
    { leader: "http://127.0.0.1:5000" },
  ],
  not_follower: ["This node is the leader; only followers accept manual entries.", "refused"],
  foreign_page: [
    "A page from https://example.org sent this cross-site request; use kvnode's own page or " +
      "CLI instead.",
    "refused",
  ],
  not_found: ["There is no such key.", undefined, { key: "greeting", version: "1.42" }],
  method_not_allowed: ["POST is not allowed here; allowed: GET.", "refused", { allow: ["GET"] }],
  unsafe: [
    "Promoting this node could lose acknowledged writes; start http://127.0.0.1:5002 first.",
    "refused",
    { missing: ["http://127.0.0.1:5002"] },
  ],
  id_taken: [
    "The ID w1 belongs to the worker at http://worker1:8001; give this worker a different " +
      "NODE_ID.",
    "refused",
    { reason: "id_taken" },
  ],
  not_member: [
    "This worker has no replica of partition 7; the controller's /map lists the workers that do.",
    "refused",
    { partition: 7 },
  ],
  not_empty: [
    "The store already contains keys; restore the backup into an empty group or cluster.",
    "refused",
  ],
  upgrade_first: [
    "http://127.0.0.1:5002 runs a kvnode version that does not support this; upgrade it first.",
    "refused",
    { nodes: ["http://127.0.0.1:5002"] },
  ],
  settled_void: [
    "POST /settle declared this request void, so it was not applied; to retry it, use a new " +
      "Idempotency-Key.",
    "refused",
  ],
  condition_failed: [
    "The precondition failed: the key has version 1.43. Nothing was changed; read the key " +
      "and try again.",
    "refused",
    { key: "greeting", version: "1.43", value: "hello" },
  ],
  key_reused: [
    "This Idempotency-Key was used for a different request; use a new key for each request.",
    "refused",
  ],
  too_large: [
    "The value is larger than 1048576 bytes of JSON text; send a smaller one.",
    "refused",
    { maxValueBytes: 1_048_576 },
  ],
  not_enough_replicas: [
    "2 of 3 required followers are connected and synced; start any one of " +
      "http://127.0.0.1:5001 and http://127.0.0.1:5002.",
    "refused",
    {
      connected: 2,
      required: 3,
      missing: ["http://127.0.0.1:5001", "http://127.0.0.1:5002"],
    },
  ],
  recovering: [
    "This node has no data yet; read from another node, or try again when it has caught up.",
    "refused",
  ],
  overloaded: [
    "Too many writes are waiting for followers; try again soon, or raise PENDING_BYTES.",
    "refused",
  ],
  storage_failed: [
    "The disk that holds /data/kvnode.db is full (ENOSPC); free some space. The node then " +
      "resumes automatically.",
    "refused",
  ],
  stopping: [
    "This node is stopping and accepts no more writes; try again when it is back.",
    "refused",
  ],
  quorum_timeout: [
    "2 of 3 followers acknowledged within 2000 ms; the write may have been applied, so read " +
      "the key before you retry.",
    "indeterminate",
    { acks: 2, required: 3, version: "1.42" },
  ],
  quorum_unreachable: [
    "Followers disconnected after 2 of 3 required acknowledgements; the write may have been " +
      "applied, so read the key before you retry.",
    "indeterminate",
    { acks: 2, required: 3, version: "1.42" },
  ],
  leader_changed: [
    "This node lost leadership after 2 of 3 followers acknowledged; the write may have been " +
      "applied, so read the key from the new leader before you retry.",
    "indeterminate",
    { acks: 2, required: 3, version: "1.42" },
  ],
  leader_unreachable: [
    "The leader at http://127.0.0.1:5000 did not respond; try again, or read with level=local.",
    undefined,
    { leader: "http://127.0.0.1:5000" },
  ],
  forward_lost: [
    "The write was sent to http://worker1:8001, which did not respond; it may have been " +
      "applied, so read the key before you retry.",
    "indeterminate",
    { partition: 7, primary: "http://worker1:8001" },
  ],
  worker_unreachable: [
    "The worker w1 at http://worker1:8001 did not respond; check that it is running.",
    undefined,
    { worker: "w1", address: "http://worker1:8001" },
  ],
  internal: ["An internal error occurred; see the node's log for details."],
};

/** Returns an example error with the given code. */
export function exampleOf(code: ErrorCode): KvError {
  const [message, outcome, details = {}] = EXAMPLES[code];
  return new KvError({ code, message, details, ...(outcome === undefined ? {} : { outcome }) });
}

/** Describes the error responses by status. Codes with the same status share one response. */
export function errorAnswers(codes: readonly ErrorCode[]): Record<string, Schema> {
  const byStatus = Map.groupBy(codes, (code) => ERROR_STATUS[code]);
  const answers = [...byStatus].map(([status, group]) => {
    const examples = group.map((code) => [code, { value: errorFields(exampleOf(code)) }]);
    const content = { schema: ERROR, examples: Object.fromEntries(examples) };
    const description = group.map((code) => `\`${code}\``).join(", ");
    return [status, { description, content: { "application/json": content } }];
  });
  return Object.fromEntries(answers);
}
