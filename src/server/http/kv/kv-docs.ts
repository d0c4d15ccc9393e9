/** The OpenAPI descriptions of the single-key endpoints. */

import { Type } from "@sinclair/typebox";
import { COLLECTION_TYPES } from "#base/keyspace/collection-types.ts";
import type { Deleted, Written } from "#core/contracts/api/answers.ts";
import { GROUP_PARTS } from "#core/contracts/requests/operations.ts";
import {
  choice,
  closed,
  flag,
  list,
  object,
  optional,
  orNull,
  rare,
  type Schema,
  text,
  whole,
} from "#core/contracts/schema.ts";
import { INDETERMINATE, UNAVAILABLE } from "../openapi/error-docs.ts";
import {
  ANY_VALUE,
  inQuery,
  KEY_IN_PATH,
  KEY_OPTIONS,
  limitInQuery,
  notInExample,
  type RouteDoc,
} from "../openapi/openapi.ts";

/** Accepted by every write. */
export const IDEMPOTENCY_KEY_PARAMETER = {
  name: "idempotency-key",
  in: "header",
  description:
    "1 to 64 visible characters, bare or in double quotes, new for each request. A repeated " +
    "request is applied once and gets the first response again. Remembered for 10 minutes.",
  example: "b1f6c1d2-7a6e-4f0e-9a57-0d2f3a9a1c55",
} as const;

/** Accepted by single-key requests. */
const IF_MATCH = {
  name: "if-match",
  in: "header",
  description:
    "Proceed only if the key has one of these versions, or with `*`, if it exists. Weak tags " +
    "never match.",
  example: '"1.42"',
} as const;

/** Accepted by single-key writes. */
export const WRITE_PARAMETERS = [
  KEY_IN_PATH,
  ...KEY_OPTIONS,
  notInExample(IF_MATCH),
  notInExample({
    name: "if-none-match",
    in: "header",
    description:
      "Proceed only if the key has none of these versions, or with `*`, if it does not exist.",
    example: "*",
  }),
  notInExample(IDEMPOTENCY_KEY_PARAMETER),
];

export const WRITE_ERRORS = [
  "invalid_request",
  "not_leader",
  ...UNAVAILABLE,
  ...INDETERMINATE,
] as const;
export const SIZE_ERRORS = ["too_large", "out_of_memory"] as const;

/** Errors that only writes with a precondition, TTL or idempotency key can return. */
export const PRECONDITION_ERRORS = ["condition_failed", "settled_void", "key_reused"] as const;

export const KEY = text("greeting");
export const VERSION = text("1.42", "epoch.sequence");
export const TTL = orNull(text("30s", "Time to live, with its unit; null for none."));
export const BASE64 = text("/9j/", { format: "byte" });
export const KEY_FIELDS = {
  key: KEY,
  keyBase64: rare(BASE64, "The bytes of a binary key. `key` is then only a printable form."),
};
const ETAG = { etag: "The version as an entity tag." };

export const STORED = {
  value: optional(ANY_VALUE, "Any JSON value; absent if the key holds bytes or a collection."),
  base64: rare(BASE64, "Replaces `value` if the key holds bytes."),
  ttl: rare(text("30s", "The remaining time to live, if any.")),
};

/** Like STORED, for a response that can also show a collection. */
export const STORED_OR_COLLECTION = {
  ...STORED,
  type: rare(choice(COLLECTION_TYPES, "Replaces `value` if the key holds a collection.")),
  size: rare(whole(2, "The number of members of a collection.")),
};

export const CONFIRMED = {
  acks: whole(3, "The number of followers that have stored the write so far."),
  required: whole(3, "The write quorum that applied to this write."),
  node: text("leader", "The node that handled the write."),
  replayed: rare(flag(true, "`node` answered from the record of an earlier forwarded attempt.")),
};

const BYTES = Type.Unsafe({
  description: "A string if the bytes are UTF-8, and otherwise an object with `base64`.",
  oneOf: [{ type: "string" }, closed({ base64: BASE64 })],
});

const MEMBER = object(
  {
    field: optional(BYTES),
    value: optional(BYTES),
    ttl: optional(text("30s", "The remaining TTL of a hash's field, if it has its own.")),
    member: optional(BYTES),
    score: optional(Type.Unsafe({ oneOf: [{ type: "number" }, choice(["inf", "-inf"])] })),
    id: optional(text("1700000000000-0")),
    fields: optional(list(BYTES, "Names and values, in turn.")),
    index: optional(whole(0, "With `reverse`, `contains` or `part`: its place in the order.")),
    group: optional(BYTES),
    lastId: optional(text("1700000000000-0", "The last entry that was delivered to a group.")),
    entriesRead: optional(whole(5)),
    consumers: optional(whole(2)),
    pending: optional(whole(5)),
    lag: optional(whole(0, "The entries that a group has yet to receive, if that is known.")),
    consumer: optional(BYTES),
    seenAtMs: optional(whole(1700000000000)),
    deliveredAtMs: optional(whole(1700000000000)),
    deliveries: optional(whole(1)),
  },
  "`field` and `value` in a hash, `member` in a set, `member` and `score` in a sorted set, " +
    "`value` in a list, and `id` and `fields` in a stream. `part` returns the other fields.",
);

const READ = object({
  ...KEY_FIELDS,
  ...STORED_OR_COLLECTION,
  version: VERSION,
  node: text("leader"),
  lastId: rare(text("1700000000000-0", "For a stream: new entries must have a greater ID.")),
  entriesAdded: rare(whole(7, "For a stream from which entries were removed.")),
  maxDeletedId: rare(text("0-0", "With `entriesAdded`: the greatest ID that XDEL has removed.")),
  groups: rare(whole(1, "For a stream with consumer groups: their number.")),
  total: rare(whole(2, "With `reverse`, `contains` or `part`: the count before any search.")),
  offset: rare(whole(0, "How many members come before this page.")),
  members: rare(
    list(MEMBER, { example: [{ field: "name", value: "Ada" }] }),
    "A page of a collection. Hashes and sets have no meaningful order.",
  ),
  next: rare(orNull(text(null, "The `after` of a collection's next page; null on the last one."))),
  warning: rare(
    text("This follower has lost contact with its leader."),
    "Present if the follower has lost contact with the leader; explains why the value may be " +
      "stale. All of its responses then also have a Warning header.",
  ),
});

export const PUT_BODY = { schema: closed({ value: ANY_VALUE, ttl: rare(TTL) }) };

export const PUT_DOC: RouteDoc = {
  tag: "keys",
  summary: "Write a value",
  description:
    '```\nPUT /kv/greeting {"value":"hello"}\nGET /kv/greeting\n```\n\n' +
    "The first request writes a key, and the second reads it. Send the write to the leader, " +
    "which responds once the write quorum has acknowledged it. In a partitioned cluster, any " +
    "worker accepts the write and forwards it to the key's primary. 400, 403, 413, 503 and 507 " +
    "mean that nothing was applied; 504 means that the write may have been applied.",
  parameters: WRITE_PARAMETERS,
  body: {
    ...PUT_BODY,
    description:
      "The value replaces a collection like any other value. If a field appears twice, the last " +
      "one is used. The body may be compressed with gzip, deflate, br or zstd. With `?raw`, the " +
      "body itself is stored as the value, byte for byte.",
  },
  answer: {
    description: "Acknowledged: the leader and at least `required` followers have stored it.",
    schema: object({ ...KEY_FIELDS, version: VERSION, ...CONFIRMED }) satisfies Schema<Written>,
  },
  errors: [...WRITE_ERRORS, ...SIZE_ERRORS, ...PRECONDITION_ERRORS],
};

/** How a read fails if it needs a leader. */
export const LEADER_READ_ERRORS = [
  ...UNAVAILABLE,
  "quorum_timeout",
  "leader_changed",
  "leader_unreachable",
  "forward_lost",
] as const;

const READ_PARAMETERS = {
  level: choice(
    ["local", "linearizable"],
    "The consistency level. Without it and READ_LEVEL, a read is current in a group with " +
      "FAILOVER_TIMEOUT, local in any other group, and linearizable in a partitioned cluster.",
  ),
  atleast: text("1.1", "A version returned by a write. The read waits until this node has it."),
  wait: text(
    "30s",
    "How long to wait for a committed version other than the one in `If-None-Match`, or " +
      "for the key to exist. Returns 304 if the version is unchanged by then. At most 10m.",
  ),
  raw: text("", "Return only the value, not an object: bytes, a string without quotes, or JSON."),
  after: text("0.", "For a collection: the `next` of the previous page."),
  reverse: flag(false, "For a collection: read from its end."),
  contains: text("", "Only members that contain this text. A page may then be empty."),
  part: choice(GROUP_PARTS, "For a stream: what to return as `members` instead of its entries."),
  group: text("workers", "The group whose consumers or pending entries to return."),
  groupBase64: text("/w==", "Replaces `group` if the name is binary."),
};

export const GET_DOC: RouteDoc = {
  tag: "keys",
  summary: "Read a value",
  description:
    "A current read sees every write that was acknowledged before it began, or fails. A " +
    "`local` read returns this node's own value, which may be stale. A " +
    "`linearizable` read returns the committed value, confirmed by the group after the " +
    "request arrived. A follower forwards it to the leader, and a worker to the key's " +
    "primary. For a collection it returns `type`, `size` and a page of `members`.",
  parameters: [
    KEY_IN_PATH,
    ...KEY_OPTIONS,
    ...Object.entries(READ_PARAMETERS).map(([name, schema]) =>
      name === "level" ? inQuery(name, schema) : notInExample(inQuery(name, schema)),
    ),
    limitInQuery("For a collection: the maximum number of members. A page also ends at 1 MiB."),
    notInExample(IF_MATCH),
    notInExample({
      name: "if-none-match",
      in: "header",
      description:
        "An ETag that the client has cached. Returns 304 without a body if it is still current.",
      example: '"1.41"',
    }),
  ],
  answer: {
    description: "The value, or a page of a collection, and its version.",
    headers: ETAG,
    schema: READ,
  },
  answers: { 304: { description: "The client's version is still current.", headers: ETAG } },
  errors: ["invalid_request", "not_found", "condition_failed", "wrong_type", ...LEADER_READ_ERRORS],
};

export const DELETE_DOC: RouteDoc = {
  tag: "keys",
  summary: "Delete a key",
  description:
    "Behaves like a write. Deleting an absent key writes nothing; `existed` tells you whether " +
    "the key was present.",
  parameters: WRITE_PARAMETERS,
  answer: {
    description:
      "Acknowledged: the key is deleted on the leader and at least `required` followers.",
    schema: object({
      ...KEY_FIELDS,
      version: orNull(VERSION, "The tombstone's version, if any."),
      existed: flag(true),
      ...CONFIRMED,
    }) satisfies Schema<Deleted>,
  },
  errors: [...WRITE_ERRORS, ...PRECONDITION_ERRORS],
};
