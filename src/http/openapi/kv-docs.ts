/** How the calls on one key and the list are described in OpenAPI. */
import type { Deleted, Entry, Written } from "../../api/answers.ts";
import { ANY_VALUE, closedObject, describeRoute, KEY_IN_PATH, schemaOf } from "./openapi.ts";
import { IF_MATCH, PRECONDITION_ERRORS, PRECONDITION_HEADERS, TTL } from "./precondition-docs.ts";

const ETAG = { etag: "The version as entity tag." };
export const VERSION = { type: "string", description: "epoch.sequence", example: "1.42" };

/** The fields that describe a stored value. */
export const STORED = {
  value: { description: "Any JSON value; absent if the key holds bytes." },
  base64: { type: "string", format: "byte", description: "Instead of `value`: the key's bytes." },
  ttl: { type: "string", description: "The remaining time to live, if any.", example: "30s" },
};

const WRITTEN = {
  ...{ key: "greeting", version: "1.42", acks: 3, required: 3, node: "leader" },
} satisfies Written;
const WRITTEN_FIELDS = {
  version: VERSION,
  acks: { description: "Followers that hold the entry by now." },
  required: { description: "The write quorum that held for this write." },
  node: { description: "Who answered." },
};

/** No write and no confirmed read is possible now. */
export const UNAVAILABLE = [
  ...(["not_enough_replicas", "recovering", "overloaded", "storage_failed", "stopping"] as const),
];
/** The write may have been applied. */
export const INDETERMINATE = [
  ...(["quorum_timeout", "quorum_unreachable", "leader_changed", "forward_lost"] as const),
];

/** The body of a write. */
export const PUT_BODY = {
  schema: closedObject(["value"], { value: ANY_VALUE, ttl: TTL }),
  example: { value: "hello" },
};

export const PUT_DOC = describeRoute({
  tag: "keys",
  summary: "Write a value",
  description:
    "Answers when the write quorum has acknowledged. 400, 403, 413 and 503 mean that nothing was " +
    "applied; 504 means that the write may survive. Leader only; in a partitioned cluster any " +
    "worker takes it and sends it on to the key's primary. Of a field that stands twice the last " +
    "one counts. The body may come as gzip, deflate, br or zstd. With `?raw` it is the value, " +
    "byte for byte.",
  parameters: [KEY_IN_PATH, ...PRECONDITION_HEADERS],
  body: PUT_BODY,
  answers: {
    200: {
      description: "Acknowledged: the leader and at least `required` followers hold it.",
      schema: schemaOf(WRITTEN, Object.keys(WRITTEN), WRITTEN_FIELDS),
      example: WRITTEN,
    },
  },
  errors: [
    ...(["invalid_request", "not_leader", "too_large"] as const),
    ...PRECONDITION_ERRORS,
    ...UNAVAILABLE,
    ...INDETERMINATE,
  ],
});

const LISTED = { key: "greeting", value: "hello", version: "1.42" } satisfies Entry;
const READ = { ...LISTED, node: "leader" };

export const GET_DOC = describeRoute({
  tag: "keys",
  summary: "Read a value",
  description:
    "`local` answers what this node holds now, which may be stale at a follower. `linearizable` " +
    "answers what is committed, confirmed by the group after the request came; a follower sends " +
    "it on to the leader, a worker to the key's primary.",
  parameters: [
    KEY_IN_PATH,
    {
      name: "level",
      in: "query",
      description:
        "How fresh the answer must be: by default local (see READ_LEVEL), and at a worker of a " +
        "partitioned cluster linearizable.",
      example: "local",
      schema: { type: "string", enum: ["local", "linearizable"] },
    },
    {
      name: "atleast",
      in: "query",
      description:
        "A version that a write was answered with: a local read waits until this node holds it.",
      example: "1.1",
    },
    {
      name: "wait",
      in: "query",
      description:
        "How long to wait until another value is committed than that of `If-None-Match` (then " +
        "304), or until there is one. At most 10m.",
      example: "30s",
    },
    {
      name: "raw",
      in: "query",
      description:
        "Return only the value, instead of the object described below: bytes, a string without " +
        "quotes, or JSON.",
      example: "",
    },
    IF_MATCH,
    {
      name: "if-none-match",
      in: "header",
      description: "An ETag that the client has: 304 without a body while it holds.",
      example: '"1.41"',
    },
  ],
  answers: {
    200: {
      description: "The value and its version.",
      headers: ETAG,
      schema: schemaOf(READ, ["key", "version", "node"], {
        ...STORED,
        version: VERSION,
        warning: {
          type: "string",
          description:
            "Where no leader reaches the follower that answers: why this may be old. Each of " +
            "its answers says so in the header Warning, too.",
        },
      }),
      example: READ,
    },
    304: { description: "The client's version still holds.", headers: ETAG },
  },
  errors: [
    "invalid_request",
    "not_found",
    "condition_failed",
    ...UNAVAILABLE,
    "quorum_timeout",
    "leader_changed",
    "leader_unreachable",
    "forward_lost",
  ],
});

const DELETED = { ...WRITTEN, version: "1.43", existed: true } satisfies Deleted;

export const DELETE_DOC = describeRoute({
  tag: "keys",
  summary: "Remove a key",
  description: "As a write. An absent key costs no write; `existed` says which it was.",
  parameters: [KEY_IN_PATH, ...PRECONDITION_HEADERS],
  answers: {
    200: {
      description: "Acknowledged: the key is gone at the leader and at least `required` followers.",
      schema: schemaOf(DELETED, Object.keys(WRITTEN), {
        ...WRITTEN_FIELDS,
        version: { ...VERSION, nullable: true, description: "Of the tombstone, if there is one." },
      }),
      example: DELETED,
    },
  },
  errors: [
    ...(["invalid_request", "not_leader"] as const),
    ...PRECONDITION_ERRORS,
    ...UNAVAILABLE,
    ...INDETERMINATE,
  ],
});

export const LIST_DOC = describeRoute({
  tag: "keys",
  summary: "List keys in order",
  description:
    "A page may hold fewer than `limit` keys; go on with `after` = `next` until null. A worker " +
    "lists all partitions, each as its primary has it now.",
  parameters: [
    { name: "prefix", in: "query", description: "Only keys that begin so.", example: "user:" },
    { name: "after", in: "query", description: "Only keys behind this one.", example: "user:7" },
    {
      name: "limit",
      in: "query",
      description: "Most keys in the page.",
      example: 100,
      schema: { type: "integer", minimum: 1, maximum: 1000, default: 100 },
    },
  ],
  answers: {
    200: {
      description: "A page of live keys in the order of their code points.",
      schema: {
        type: "object",
        required: ["items", "next"],
        properties: {
          items: {
            type: "array",
            items: schemaOf(LISTED, ["key", "version"], { ...STORED, version: VERSION }),
          },
          next: { type: "string", nullable: true },
        },
      },
      example: { items: [LISTED], next: null },
    },
  },
  errors: ["invalid_request", "recovering", "overloaded", "storage_failed"],
});
