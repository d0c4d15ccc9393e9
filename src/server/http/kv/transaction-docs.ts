/** The OpenAPI descriptions of `PATCH /kv/{key}`, `POST /batch` and `POST /settle`. */

import { Type } from "@sinclair/typebox";
import { COLLECTION_TYPES } from "#base/keyspace/collection-types.ts";
import type { BatchAnswer, Settled } from "#core/contracts/api/answers.ts";
import {
  about,
  anyObject,
  choice,
  closed,
  flag,
  list,
  object,
  optional,
  orNull,
  rare,
  text,
  whole,
} from "#core/contracts/schema.ts";
import { ANY_VALUE, KEY_OPTIONS, notInExample, type RouteDoc } from "../openapi/openapi.ts";
import { OPERATIONS_MAX } from "../request/batch-body.ts";
import {
  BASE64,
  CONFIRMED,
  IDEMPOTENCY_KEY_PARAMETER,
  KEY,
  KEY_FIELDS,
  PRECONDITION_ERRORS,
  SIZE_ERRORS,
  STORED,
  TTL,
  VERSION,
  WRITE_ERRORS,
  WRITE_PARAMETERS,
} from "./kv-docs.ts";

const ERRORS = ["wrong_type", ...WRITE_ERRORS, ...SIZE_ERRORS, ...PRECONDITION_ERRORS] as const;

export const PATCH_DOC: RouteDoc = {
  tag: "keys",
  summary: "Increment a number or renew a TTL",
  description:
    "`add` takes a whole number, and treats an absent key as 0. It keeps the key's TTL " +
    "unless you also send `ttl`. `ttl` alone renews the TTL (null removes it) and keeps the " +
    "value and version. With `Prefer: return=minimal`, its response has no value.",
  parameters: WRITE_PARAMETERS,
  body: { schema: closed({ add: rare(whole(1)), ttl: optional(TTL) }) },
  answer: {
    description: "The key after the change.",
    schema: object({ ...KEY_FIELDS, ...STORED, version: VERSION, ...CONFIRMED }),
  },
  errors: ["not_found", ...ERRORS],
};

const NAMED = about(KEY, { minLength: 1, description: "The key." });

const CONDITION = closed(
  {
    key: NAMED,
    exists: optional(flag(false)),
    version: rare(VERSION),
    versionIn: rare(list(VERSION, "The key has one of these versions.")),
    versionNotIn: rare(list(VERSION, "The key is absent or has another version.")),
    value: rare(ANY_VALUE),
    unchangedSince: rare(whole(42, "No write or delete of the key has a higher sequence number.")),
  },
  { minProperties: 2 },
);

const EXPIRY = {
  ttl: optional(TTL),
  expiresAtMs: rare(
    whole(1_900_000_000_000, "Replaces `ttl`: a Unix time, by the leader's clock."),
  ),
};

const OPERATION = Type.Unsafe({
  oneOf: [
    closed({ put: NAMED, value: ANY_VALUE, ...EXPIRY }),
    closed({ put: NAMED, base64: BASE64, ...EXPIRY }),
    closed({ delete: NAMED }),
    closed({ add: NAMED, by: optional(whole(1)), ttl: optional(TTL) }),
    closed({ get: NAMED }),
    closed({ renew: NAMED, ttl: TTL }),
    closed({
      load: NAMED,
      type: choice(COLLECTION_TYPES),
      members: optional(
        list(anyObject(), "As in a read. A hash's field may have `ttl` or `expiresAtMs`."),
      ),
      replace: optional(flag(true, "Delete the key first.")),
      lastId: optional(text("5-0", "Raises a stream's last ID to this one.")),
      entriesAdded: optional(whole(7, "With `lastId`: raises the count of entries ever added.")),
      maxDeletedId: optional(text("3-0", "With `lastId`: raises the greatest deleted ID.")),
      ...EXPIRY,
    }),
  ],
});

const RESULT = object({
  key: NAMED,
  ...STORED,
  version: orNull(VERSION, "Null if the key does not exist."),
  existed: rare(flag(true, "For a `delete`: whether the key existed.")),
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

export const BATCH_DOC: RouteDoc = {
  tag: "keys",
  summary: "Change several keys atomically",
  description:
    "Each precondition in `if` has a key and one of `version`, `versionIn`, `versionNotIn`, " +
    "`exists`, `value` and `unchangedSince`. " +
    "The operations in `do` apply in order under one version: `put` with " +
    "`value` (or `base64`) and `ttl`, `delete`, `add` with `by`, `get`, `renew` with `ttl`, and " +
    "`load`, which adds `members` to a collection of this `type`. A batch has at most 1,000 " +
    "operations. In a partitioned cluster all keys must be in one partition; give them the same " +
    "tag in braces. With `Prefer: return=minimal`, a batch without a `get` has no results.",
  parameters: [...KEY_OPTIONS, notInExample(IDEMPOTENCY_KEY_PARAMETER)],
  body: {
    schema: closed({
      if: optional(list(CONDITION, { maxItems: OPERATIONS_MAX })),
      do: list(OPERATION, { minItems: 1, maxItems: OPERATIONS_MAX }),
    }),
    example: BATCH,
  },
  answer: {
    description: "The batch was applied. There is one result per operation, in order.",
    schema: object({ version: orNull(VERSION), results: list(RESULT), ...CONFIRMED }),
    example: DONE,
  },
  errors: ["not_found", "many_partitions", ...ERRORS],
};

const OUTCOMES = ["applied", "void", "unknown"] satisfies Settled["outcome"][];

export const IN_DOUBT = closed({
  idempotencyKey: text(IDEMPOTENCY_KEY_PARAMETER.example),
  key: about(KEY, "Any key used in the request."),
  age: rare(text("5s")),
});

export const SETTLE_DOC: RouteDoc = {
  tag: "keys",
  summary: "Find out whether a request was applied",
  description:
    "Use this if you lost the response to a request with an idempotency key. `void` is " +
    "final: if the request arrives later, it is refused. `unknown` means that the " +
    "idempotency key may have expired; sending `age` (how long ago you sent the request) " +
    "makes this less likely.",
  parameters: [...KEY_OPTIONS],
  body: { schema: IN_DOUBT },
  answer: {
    description: "The final outcome of the request.",
    schema: object({ outcome: choice(OUTCOMES), version: optional(orNull(VERSION)) }),
  },
  errors: WRITE_ERRORS,
};
