/** The OpenAPI descriptions of the calls on all keys with a prefix. */
import type { Usage } from "../../api/answers.ts";
import type { DeletedBatch, DeleteStep, UsagePage, UsageStep } from "../../api/prefixes.ts";
import { INDETERMINATE, LISTED, STORED_OR_COLLECTION, UNAVAILABLE, VERSION } from "./kv-docs.ts";
import { DATABASE_IN_QUERY, describeRoute, type ParameterDoc, schemaOf } from "./openapi.ts";

const PREFIX: ParameterDoc = {
  name: "prefix",
  in: "query",
  description: "Only keys with this prefix.",
  example: "user:",
};

function delimiter(effect: string): ParameterDoc {
  return {
    name: "delimiter",
    in: "query",
    description:
      "Groups the keys by their common prefix, which ends with the first delimiter after " +
      `\`prefix\`. It may be given up to 8 times. ${effect}`,
    example: "/",
  };
}

function limit(description: string): ParameterDoc {
  const schema = { type: "integer", minimum: 1, maximum: 1000, default: 100 };
  return { name: "limit", in: "query", description, example: 100, schema };
}

function flag(name: string, description: string, example: boolean): ParameterDoc {
  return { name, in: "query", description, example, schema: { type: "boolean" } };
}

const KEY_OR_NULL = { type: "string", nullable: true };
const READ_ERRORS = [
  ...(["invalid_request", "upgrade_first", "recovering", "overloaded", "storage_failed"] as const),
];
const DELETE_ERRORS = [
  ...(["invalid_request", "not_leader", "upgrade_first"] as const),
  ...UNAVAILABLE,
  ...INDETERMINATE,
];

export const LIST_DOC = describeRoute({
  tag: "keys",
  summary: "List keys in order",
  description:
    "A page may contain fewer than `limit` keys. Pass `next` as `after` until `next` is " +
    "null. A worker lists all partitions, reading each from its primary.",
  parameters: [
    PREFIX,
    DATABASE_IN_QUERY,
    { name: "after", in: "query", description: "Only keys after this one.", example: "user:7" },
    limit("The maximum number of keys and common prefixes in the page."),
    delimiter("The page lists each common prefix instead of its keys."),
    flag("values", "With false, each key has `bytes` instead of its value.", true),
  ],
  answers: {
    200: {
      description: "A page of live keys in code point order.",
      schema: {
        type: "object",
        required: ["items", "next"],
        properties: {
          items: {
            type: "array",
            items: schemaOf(LISTED, ["key", "version"], {
              ...STORED_OR_COLLECTION,
              version: VERSION,
              bytes: {
                type: "integer",
                description: "With `values=false`: the size of the value, or of all members.",
              },
            }),
          },
          prefixes: {
            type: "array",
            items: { type: "string" },
            description: "With `delimiter`: the common prefixes, in code point order.",
          },
          next: KEY_OR_NULL,
        },
      },
      example: { items: [LISTED], next: null },
    },
  },
  errors: READ_ERRORS,
});

const PREFIX_USAGE = { prefix: "user/", keys: 2, bytes: 48 };
const PREFIXES = { items: schemaOf(PREFIX_USAGE, Object.keys(PREFIX_USAGE)) };
const SUMS = { keys: 3, bytes: 63, prefixes: [PREFIX_USAGE] };
const USAGE = { ...SUMS, truncated: false } satisfies Usage;

export const USAGE_DOC = describeRoute({
  tag: "keys",
  summary: "Count keys and bytes by prefix",
  description:
    "Scans the keys while other requests continue, so the result is not a snapshot. A member " +
    "of a group counts its own replica. A worker counts each partition at its primary.",
  parameters: [
    PREFIX,
    DATABASE_IN_QUERY,
    delimiter("The default is `/`. An empty one returns only the totals."),
    limit("The maximum number of common prefixes to return."),
  ],
  answers: {
    200: {
      description: "The totals of all live keys with the prefix, and the largest common prefixes.",
      schema: schemaOf(USAGE, Object.keys(USAGE), {
        bytes: {
          description: "The size of the keys, values and members in one replica, without overhead.",
        },
        prefixes: { ...PREFIXES, description: "Sorted by `bytes`, largest first." },
        truncated: { description: "Whether there are more common prefixes than `limit`." },
      }),
      example: USAGE,
    },
  },
  errors: READ_ERRORS,
});

export const DELETE_PREFIX_DOC = describeRoute({
  tag: "keys",
  summary: "Delete all keys with a prefix",
  description:
    "Deletes every key that was acknowledged before the request, in batches. It is not atomic: " +
    "an error after the first batch is `interrupted`, and its field `deleted` counts the keys " +
    "that are known to be gone. It stops if the client disconnects. Send it where you send writes.",
  parameters: [
    { ...PREFIX, description: "Deletes the keys with this prefix.", example: "session:" },
    DATABASE_IN_QUERY,
    flag("all", "Must be true if the prefix is empty.", false),
    flag(
      "progress",
      'With true, the response has one JSON object per line: `{"deleted": n}` several times a ' +
        'second, and last either the total with `"done": true` or an error.',
      false,
    ),
  ],
  answers: {
    200: {
      description: "All keys are deleted.",
      schema: schemaOf({ deleted: 3 }, ["deleted"]),
      example: { deleted: 3 },
    },
  },
  errors: [...DELETE_ERRORS, "interrupted"],
});

const CURSOR = { type: "object", additionalProperties: true, nullable: true };
const DELETE_STEP = { partition: 0, prefix: "session:", cursor: null } satisfies DeleteStep;
const DELETED_BATCH = { deleted: 0, next: null } satisfies DeletedBatch;

export const DELETE_BATCH_DOC = describeRoute({
  tag: "cluster",
  summary: "Delete one batch of a prefix",
  description: "Internal: the node that serves `DELETE /kv` sends this to each leader.",
  body: {
    schema: schemaOf(DELETE_STEP, Object.keys(DELETE_STEP), { cursor: CURSOR }),
    example: DELETE_STEP,
  },
  answers: {
    200: {
      description: "The batch is committed. `next` is the next `cursor`, or null at the end.",
      schema: schemaOf(DELETED_BATCH, Object.keys(DELETED_BATCH), { next: CURSOR }),
      example: DELETED_BATCH,
    },
  },
  errors: DELETE_ERRORS,
});

const USAGE_STEP = {
  prefix: "",
  delimiters: ["/"],
  partitions: [7],
  after: null,
} satisfies UsageStep;
const PAGE = { ...SUMS, partitions: [7], next: null } satisfies UsagePage;

export const USAGE_PAGE_DOC = describeRoute({
  tag: "cluster",
  summary: "Count a run of keys",
  description: "Internal: the worker that serves `GET /usage` sends this to each primary.",
  body: {
    schema: schemaOf(USAGE_STEP, ["prefix", "partitions", "after"], { after: KEY_OR_NULL }),
    example: USAGE_STEP,
  },
  answers: {
    200: {
      description: "The usage up to `next`, in those of the partitions that this worker leads.",
      schema: schemaOf(PAGE, Object.keys(PAGE), { prefixes: PREFIXES, next: KEY_OR_NULL }),
      example: PAGE,
    },
  },
  errors: ["invalid_request", "storage_failed"],
});
