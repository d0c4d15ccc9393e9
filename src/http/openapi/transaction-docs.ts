/** The OpenAPI descriptions of `PATCH /kv/{key}`, `POST /batch` and `POST /settle`. */

import type { BatchAnswer, Confirmed, Entry, Settled } from "../../api/answers.ts";
import { COLLECTION_TYPES } from "../../base/collection-types.ts";
import { OPERATIONS_MAX } from "../request/batch-body.ts";
import { INDETERMINATE, STORED, UNAVAILABLE, VERSION } from "./kv-docs.ts";
import {
  ANY_VALUE,
  closedObject,
  DATABASE_IN_QUERY,
  describeRoute,
  KEY_IN_PATH,
  schemaOf,
} from "./openapi.ts";
import {
  IDEMPOTENCY_KEY,
  PRECONDITION_ERRORS,
  PRECONDITION_HEADERS,
  TTL,
} from "./precondition-docs.ts";

const ERRORS = [
  ...(["invalid_request", "not_leader", "wrong_type", "too_large", "out_of_memory"] as const),
  ...PRECONDITION_ERRORS,
  ...UNAVAILABLE,
  ...INDETERMINATE,
];

const PATCHED = {
  key: "greeting",
  value: "hello",
  version: "1.42",
  ttl: "1h",
  acks: 3,
  required: 3,
  node: "leader",
} satisfies Entry & Confirmed;

export const PATCH_DOC = describeRoute({
  tag: "keys",
  summary: "Increment a number or renew a TTL",
  description:
    "`add` takes a whole number, and treats an absent key as 0. It keeps the key's TTL " +
    "unless you also send `ttl`. `ttl` alone renews the TTL (null removes it) and keeps the " +
    "value and version.",
  parameters: [KEY_IN_PATH, DATABASE_IN_QUERY, ...PRECONDITION_HEADERS],
  body: {
    schema: {
      type: "object",
      additionalProperties: false,
      properties: { add: { type: "integer" }, ttl: TTL },
    },
    example: { ttl: "1h" },
  },
  answers: {
    200: {
      description: "The key after the change.",
      schema: schemaOf(PATCHED, ["key", "version", "acks", "required", "node"], {
        ...STORED,
        version: VERSION,
      }),
      example: PATCHED,
    },
  },
  errors: ["not_found", ...ERRORS],
});

const KEY = { type: "string", minLength: 1, description: "The key." };
const VERSIONS = { type: "array", items: VERSION };

const CONDITION = {
  ...closedObject(["key"], {
    key: KEY,
    exists: { type: "boolean" },
    version: VERSION,
    versionIn: { ...VERSIONS, description: "The key has one of these versions." },
    versionNotIn: { ...VERSIONS, description: "The key is absent or has another version." },
    value: ANY_VALUE,
  }),
  minProperties: 2,
};

const OPERATION = {
  oneOf: [
    closedObject(["put", "value"], { put: KEY, value: ANY_VALUE, ttl: TTL }),
    closedObject(["put", "base64"], { put: KEY, base64: STORED.base64, ttl: TTL }),
    closedObject(["delete"], { delete: KEY }),
    closedObject(["add"], { add: KEY, by: { type: "integer" }, ttl: TTL }),
    closedObject(["get"], { get: KEY }),
    closedObject(["renew", "ttl"], { renew: KEY, ttl: TTL }),
    closedObject(["load", "type"], {
      load: KEY,
      type: { type: "string", enum: COLLECTION_TYPES },
      members: { type: "array", items: { type: "object", additionalProperties: true } },
      replace: { type: "boolean", description: "Delete the key first." },
      lastId: { type: "string", description: "Raises a stream's last ID to this one." },
      ttl: TTL,
    }),
  ],
};

const RESULT = schemaOf({}, ["key", "version"], {
  key: KEY,
  ...STORED,
  version: { ...VERSION, nullable: true, description: "Null if the key does not exist." },
  existed: { type: "boolean", description: "For a `delete`: whether the key existed." },
});

const BATCH = {
  if: [{ key: "{shop}/order/7", exists: false }],
  do: [
    { add: "{shop}/sold", by: 1 },
    { put: "{shop}/order/7", value: "paid" },
  ],
};

const DONE = {
  version: "1.44",
  results: [
    { key: "{shop}/sold", value: 12, version: "1.44" },
    { key: "{shop}/order/7", version: "1.44" },
  ],
  acks: 3,
  required: 3,
  node: "leader",
} satisfies BatchAnswer;

export const BATCH_DOC = describeRoute({
  tag: "keys",
  summary: "Change several keys atomically",
  description:
    "Each precondition in `if` has a key and one of `version`, `exists` and `value`. The " +
    "operations in `do` apply in order under one version: `put` with `value` (or `base64`) " +
    "and `ttl`, `delete`, `add` with `by`, `get`, `renew` with `ttl`, and `load`, " +
    "which adds `members` to a collection of this `type`. The limits are " +
    "1,000 operations and 4 MiB. In a partitioned cluster all keys must be in one " +
    "partition; give them the same tag in braces.",
  parameters: [DATABASE_IN_QUERY, IDEMPOTENCY_KEY],
  body: {
    schema: closedObject(["do"], {
      if: { type: "array", maxItems: OPERATIONS_MAX, items: CONDITION },
      do: { type: "array", minItems: 1, maxItems: OPERATIONS_MAX, items: OPERATION },
    }),
    example: BATCH,
  },
  answers: {
    200: {
      description: "The batch was applied. There is one result per operation, in order.",
      schema: schemaOf(DONE, Object.keys(DONE), {
        version: { ...VERSION, nullable: true },
        results: { type: "array", items: RESULT },
      }),
      example: DONE,
    },
  },
  errors: ["not_found", "many_partitions", ...ERRORS],
});

const OUTCOMES = ["applied", "void", "unknown"] satisfies Settled["outcome"][];

export const SETTLE_DOC = describeRoute({
  tag: "keys",
  summary: "Find out whether a request was applied",
  description:
    "Use this if you lost the response to a request with an idempotency key. `void` is " +
    "final: if the request arrives later, it is refused. `unknown` means that the " +
    "idempotency key may have expired; sending `age` (how long ago you sent the request) " +
    "makes this less likely.",
  parameters: [DATABASE_IN_QUERY],
  body: {
    schema: {
      type: "object",
      required: ["idempotencyKey", "key"],
      additionalProperties: false,
      properties: {
        idempotencyKey: { type: "string" },
        key: { type: "string", description: "Any key used in the request." },
        age: { type: "string", example: "5s" },
      },
    },
    example: { idempotencyKey: "b1f6c1d2-7a6e-4f0e-9a57-0d2f3a9a1c55", key: "greeting" },
  },
  answers: {
    200: {
      description: "The final outcome of the request.",
      schema: {
        type: "object",
        required: ["outcome"],
        properties: {
          outcome: { type: "string", enum: OUTCOMES },
          version: { ...VERSION, nullable: true },
        },
      },
      example: { outcome: "applied", version: "1.42" } satisfies Settled,
    },
  },
  errors: ["invalid_request", "not_leader", "upgrade_first", ...UNAVAILABLE, ...INDETERMINATE],
});
