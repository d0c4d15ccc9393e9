/** The OpenAPI descriptions of the single-key endpoints. */

import type { Deleted, Entry, Written } from "../../api/answers.ts";
import { COLLECTION_TYPES } from "../../base/collection-types.ts";
import { PAGE_FIELDS, PAGE_IN_QUERY } from "./collection-docs.ts";
import {
  ANY_VALUE,
  closedObject,
  DATABASE_IN_QUERY,
  describeRoute,
  KEY_IN_PATH,
  schemaOf,
} from "./openapi.ts";
import { IF_MATCH, PRECONDITION_ERRORS, PRECONDITION_HEADERS, TTL } from "./precondition-docs.ts";

const ETAG = { etag: "The version as an entity tag." };
export const VERSION = { type: "string", description: "epoch.sequence", example: "1.42" };

/** The fields that describe a stored value. */
export const STORED = {
  value: { description: "Any JSON value; absent if the key holds bytes or a collection." },
  base64: {
    type: "string",
    format: "byte",
    description: "Replaces `value` if the key holds bytes.",
  },
  ttl: { type: "string", description: "The remaining time to live, if any.", example: "30s" },
};

/** Like STORED, for a response that can also show a collection. */
export const STORED_OR_COLLECTION = {
  ...STORED,
  type: {
    type: "string",
    enum: [...COLLECTION_TYPES],
    description: "Replaces `value` if the key holds a collection.",
  },
  size: { type: "integer", description: "The number of members of a collection." },
};

const WRITTEN = {
  key: "greeting",
  version: "1.42",
  acks: 3,
  required: 3,
  node: "leader",
} satisfies Written;
const WRITTEN_FIELDS = {
  version: VERSION,
  acks: { description: "The number of followers that have stored the write so far." },
  required: { description: "The write quorum that applied to this write." },
  node: { description: "The node that handled the write." },
};

/** Errors for when writes and linearizable reads are temporarily unavailable. */
export const UNAVAILABLE = [
  ...(["not_enough_replicas", "recovering", "overloaded", "storage_failed", "stopping"] as const),
];
/** Errors after which the write may have been applied. */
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
    "Responds once the write quorum has acknowledged the write. 400, 403, 413, 503 and 507 " +
    "mean that nothing was applied; 504 means that the write may have been applied. Send it " +
    "to the leader. In a partitioned cluster, any worker accepts it and forwards it to the " +
    "key's primary. If a field appears twice, the last one is used. The body may be " +
    "compressed with gzip, deflate, br or zstd. With `?raw`, the body itself is stored as " +
    "the value, byte for byte. It replaces a collection like any other value.",
  parameters: [KEY_IN_PATH, DATABASE_IN_QUERY, ...PRECONDITION_HEADERS],
  body: PUT_BODY,
  answers: {
    200: {
      description: "Acknowledged: the leader and at least `required` followers have stored it.",
      schema: schemaOf(WRITTEN, Object.keys(WRITTEN), WRITTEN_FIELDS),
      example: WRITTEN,
    },
  },
  errors: [
    ...(["invalid_request", "not_leader", "too_large", "out_of_memory"] as const),
    ...PRECONDITION_ERRORS,
    ...UNAVAILABLE,
    ...INDETERMINATE,
  ],
});

export const LISTED = { key: "greeting", value: "hello", version: "1.42" } satisfies Entry;
const READ = { ...LISTED, node: "leader" };

export const GET_DOC = describeRoute({
  tag: "keys",
  summary: "Read a value",
  description:
    "A `local` read returns this node's current value, which may be stale on a follower. A " +
    "`linearizable` read returns the committed value, confirmed by the group after the " +
    "request arrived. A follower forwards it to the leader, and a worker to the key's " +
    "primary. For a collection it returns `type`, `size` and a page of `members`.",
  parameters: [
    KEY_IN_PATH,
    DATABASE_IN_QUERY,
    {
      name: "level",
      in: "query",
      description:
        "The consistency level. The default is local (see READ_LEVEL), or linearizable in a " +
        "partitioned cluster.",
      example: "local",
      schema: { type: "string", enum: ["local", "linearizable"] },
    },
    {
      name: "atleast",
      in: "query",
      description:
        "A version returned by a write. A local read waits until this node has that version.",
      example: "1.1",
    },
    {
      name: "wait",
      in: "query",
      description:
        "How long to wait for a committed version other than the one in `If-None-Match`, or " +
        "for the key to exist. Returns 304 if the version is unchanged by then. At most 10m.",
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
    ...PAGE_IN_QUERY,
    IF_MATCH,
    {
      name: "if-none-match",
      in: "header",
      description:
        "An ETag that the client has cached. Returns 304 without a body if it is still current.",
      example: '"1.41"',
    },
  ],
  answers: {
    200: {
      description: "The value, or a page of a collection, and its version.",
      headers: ETAG,
      schema: schemaOf(READ, ["key", "version", "node"], {
        ...STORED_OR_COLLECTION,
        ...PAGE_FIELDS,
        version: VERSION,
        warning: {
          type: "string",
          description:
            "Present if the follower has lost contact with the leader; explains why the " +
            "value may be stale. All of its responses then also have a Warning header.",
        },
      }),
      example: READ,
    },
    304: { description: "The client's version is still current.", headers: ETAG },
  },
  errors: [
    "invalid_request",
    "not_found",
    "condition_failed",
    "wrong_type",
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
  summary: "Delete a key",
  description:
    "Behaves like a write. Deleting an absent key writes nothing; `existed` tells you whether " +
    "the key was present.",
  parameters: [KEY_IN_PATH, DATABASE_IN_QUERY, ...PRECONDITION_HEADERS],
  answers: {
    200: {
      description:
        "Acknowledged: the key is deleted on the leader and at least `required` followers.",
      schema: schemaOf(DELETED, Object.keys(WRITTEN), {
        ...WRITTEN_FIELDS,
        version: { ...VERSION, nullable: true, description: "The tombstone's version, if any." },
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
