/** How failed calls are described in OpenAPI: one example for each code, as a node says it. */
import { ERROR_STATUS, type ErrorCode, KvError, type Outcome } from "../../base/errors.ts";
import { errorFields } from "../response/answers.ts";

type Schema = Record<string, unknown>;

/** The canonical error, as `components.schemas.Error`. */
export const ERROR_SCHEMA: Schema = {
  type: "object",
  required: ["error", "message"],
  additionalProperties: true,
  properties: {
    error: { type: "string", enum: Object.keys(ERROR_STATUS), description: "Stable code." },
    message: { type: "string", description: "One sentence that says what to do." },
    outcome: {
      type: "string",
      enum: ["refused", "indeterminate"],
      description:
        "What the failure means for the data: refused, certainly not applied and safe to retry; " +
        "indeterminate, accepted but not confirmed.",
    },
  },
};

/** A reference to that schema. */
export const ERROR: Schema = { $ref: "#/components/schemas/Error" };

type Example = readonly [message: string, outcome?: Outcome | undefined, details?: Schema];

const EXAMPLES: Readonly<Record<ErrorCode, Example>> = {
  invalid_request: ["The key is empty; a key has 1 to 1,024 bytes.", "refused", { field: "key" }],
  many_partitions: [
    "a and b are in different partitions, and a batch has one; put the same text in braces into " +
      "both, such as {user7}/a and {user7}/b.",
    "refused",
    { keys: ["a", "b"] },
  ],
  unauthenticated: [
    "The token is unknown here or was revoked; send a valid one as Authorization: Bearer TOKEN.",
    "refused",
  ],
  forbidden: ["The token shop has the role read; use one with write.", "refused"],
  not_leader: [
    "This node is a follower; ask the leader at http://127.0.0.1:5000.",
    "refused",
    { leader: "http://127.0.0.1:5000" },
  ],
  not_follower: [
    "This node is the leader, and only followers take entries made by hand.",
    "refused",
  ],
  foreign_page: [
    "A page of https://example.org asked for this; use kvnode's own page or command instead.",
    "refused",
  ],
  not_found: ["There is no such key.", undefined, { key: "greeting", version: "1.42" }],
  method_not_allowed: ["POST is not allowed here; allowed: GET.", "refused", { allow: ["GET"] }],
  unsafe: [
    "Acknowledged writes could be lost if this node led now: start http://127.0.0.1:5002.",
    "refused",
    { missing: ["http://127.0.0.1:5002"] },
  ],
  id_taken: [
    "The id w1 belongs to the worker at http://worker1:8001: give this one another NODE_ID.",
    "refused",
    { reason: "id_taken" },
  ],
  not_member: [
    "This worker keeps no copy of partition 7; the controller's /map says who does.",
    "refused",
    { partition: 7 },
  ],
  not_empty: [
    "There are keys here already, and a backup is restored only where there are none: begin with " +
      "an empty group or cluster.",
    "refused",
  ],
  upgrade_first: [
    "http://127.0.0.1:5002 runs a kvnode that can't keep this; upgrade it first.",
    "refused",
    { nodes: ["http://127.0.0.1:5002"] },
  ],
  settled_void: [
    "POST /settle has declared this request void, so it is not carried out; send it anew with " +
      "another Idempotency-Key if it is still wanted.",
    "refused",
  ],
  condition_failed: [
    "The condition on the key does not hold: version 1.43 stands. Nothing was changed; read it " +
      "and decide anew.",
    "refused",
    { key: "greeting", version: "1.43", value: "hello" },
  ],
  key_reused: [
    "This Idempotency-Key belongs to another request; use a new key for each request.",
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
    "This node holds nothing yet; read at another one, or again when it is up to date.",
    "refused",
  ],
  overloaded: [
    "Too many writes wait for their followers; write again in a moment, or raise PENDING_BYTES.",
    "refused",
  ],
  storage_failed: [
    "The disk of /data/kvnode.db is full (ENOSPC); make room on it. This node goes on by itself " +
      "when that is mended.",
    "refused",
  ],
  stopping: [
    "This node is stopping and accepts no more writes; try again when it is back.",
    "refused",
  ],
  quorum_timeout: [
    "2 of 3 followers confirmed within 2000 ms; the write may survive, so read the key before " +
      "you write it again.",
    "indeterminate",
    { acks: 2, required: 3, version: "1.42" },
  ],
  quorum_unreachable: [
    "Followers were lost and 3 confirmations can't be reached any more, 2 came; the write may " +
      "survive, so read the key before you write it again.",
    "indeterminate",
    { acks: 2, required: 3, version: "1.42" },
  ],
  leader_changed: [
    "This node leads no more, 2 of 3 followers had confirmed; the write may survive, so read the " +
      "key at the new leader before you write it again.",
    "indeterminate",
    { acks: 2, required: 3, version: "1.42" },
  ],
  leader_unreachable: [
    "The leader at http://127.0.0.1:5000 did not answer; try again, or read with level=local.",
    undefined,
    { leader: "http://127.0.0.1:5000" },
  ],
  forward_lost: [
    "http://worker1:8001 was sent the write and did not answer; it may survive, so read the key " +
      "before you write it again.",
    "indeterminate",
    { partition: 7, primary: "http://worker1:8001" },
  ],
  worker_unreachable: [
    "The worker w1 at http://worker1:8001 did not answer; is it running?",
    undefined,
    { worker: "w1", address: "http://worker1:8001" },
  ],
  internal: ["Something went wrong inside the node; its log says more."],
};

/** An error of that code, as a node might answer with it. */
export function exampleOf(code: ErrorCode): KvError {
  const [message, outcome, details = {}] = EXAMPLES[code];
  return new KvError({ code, message, details, ...(outcome === undefined ? {} : { outcome }) });
}

/** The answers to canonical errors, by status; those of one status share an answer. */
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
