/** The OpenAPI descriptions of the calls on all keys with a prefix. */

import { KEY_TYPES } from "#base/keyspace/collection-types.ts";
import type { Usage } from "#core/contracts/api/answers.ts";
import { DELETE_STEP, DELETED_BATCH, USAGE_STEP } from "#core/contracts/requests/prefixes.ts";
import {
  choice,
  flag,
  list,
  object,
  orNull,
  rare,
  type Schema,
  text,
  texts,
  whole,
} from "#core/contracts/schema.ts";
import {
  inQuery,
  KEY_OPTIONS,
  limitInQuery,
  notInExample,
  type ParameterDoc,
  type RouteDoc,
} from "../openapi/openapi.ts";
import { LOCAL_IN_QUERY } from "./current-reads.ts";
import {
  KEY_FIELDS,
  LEADER_READ_ERRORS,
  STORED_OR_COLLECTION,
  VERSION,
  WRITE_ERRORS,
} from "./kv-docs.ts";
import { describeProgress } from "./progress.ts";

const PREFIX_IN_QUERY = inQuery("prefix", text("user:", "Only keys with this prefix."));

function delimiter(effect: string): ParameterDoc {
  const groups =
    "Groups the keys by their common prefix, which ends with the first delimiter after `prefix`.";
  return inQuery("delimiter", text("/", `${groups} It may be given up to 8 times. ${effect}`));
}

const KEY_OR_NULL = orNull(text(null));

const LISTED = object({
  ...KEY_FIELDS,
  ...STORED_OR_COLLECTION,
  version: VERSION,
  bytes: rare(whole(7, "With `values=false`: the size of the value, or of all members.")),
});

export const LIST_DOC: RouteDoc = {
  tag: "keys",
  summary: "List keys in order",
  description:
    "A page may contain fewer than `limit` keys. Pass `next` as `after` until `next` is " +
    "null. A worker lists all partitions, reading each from its primary.",
  parameters: [
    PREFIX_IN_QUERY,
    ...KEY_OPTIONS,
    inQuery("after", text("user:7", "Only keys after this one.")),
    limitInQuery("The maximum number of keys and common prefixes in the page."),
    delimiter("The page lists each common prefix instead of its keys."),
    inQuery("values", flag(true, "With false, each key has `bytes` instead of its value.")),
    notInExample(inQuery("match", text("user:*", "Only keys that match this Redis glob pattern."))),
    notInExample(
      inQuery("type", choice(KEY_TYPES, "Only keys of this type. `string` is any plain value.")),
    ),
    LOCAL_IN_QUERY,
  ],
  repeatable: "delimiter",
  answer: {
    description: "A page of live keys in code point order.",
    schema: object({
      items: list(LISTED),
      prefixes: rare(texts([], "With `delimiter`: the common prefixes, in code point order.")),
      prefixesBase64: rare(texts([], "The bytes of all `prefixes`, if one of them is binary.")),
      next: KEY_OR_NULL,
    }),
  },
  errors: LEADER_READ_ERRORS,
};

const SUMS = {
  keys: whole(3),
  bytes: whole(63, "The size of the keys, values and members in one replica, without overhead."),
  prefixes: list(
    object({
      prefix: text("user/"),
      prefixBase64: rare(text("/y8=", "The bytes of a binary prefix.")),
      keys: whole(2),
      bytes: whole(48),
    }),
  ),
};

export const USAGE_DOC: RouteDoc = {
  tag: "keys",
  summary: "Count keys and bytes by prefix",
  description:
    "Scans the keys while other requests continue, so the result is not of one moment. A worker " +
    "counts each partition at its primary. " +
    describeProgress('{"keys":50000}'),
  parameters: [
    PREFIX_IN_QUERY,
    ...KEY_OPTIONS,
    delimiter("The default is `/`. An empty one returns only the totals."),
    limitInQuery("The maximum number of common prefixes to return."),
    LOCAL_IN_QUERY,
  ],
  repeatable: "delimiter",
  answer: {
    description: "The totals of all live keys with the prefix, and its groups, largest first.",
    schema: object({
      ...SUMS,
      truncated: flag(false, "Whether there are more common prefixes than `limit`."),
    }) satisfies Schema<Usage>,
  },
  errors: LEADER_READ_ERRORS,
};

const PROGRESS =
  'With true, the response has one JSON object per line: `{"deleted": n}` several times a ' +
  'second, and last either the total with `"done": true` or an error.';

export const DELETE_PREFIX_DOC: RouteDoc = {
  tag: "keys",
  summary: "Delete all keys with a prefix",
  description:
    "Deletes every key that was acknowledged before the request, in batches. It is not atomic: " +
    "an error after the first batch is `interrupted`, and its field `deleted` counts the keys " +
    "that are known to be gone. It stops if the client disconnects. Send it where you send writes.",
  parameters: [
    inQuery("prefix", text("session:", "Deletes the keys with this prefix.")),
    ...KEY_OPTIONS,
    inQuery("all", flag(false, "Must be true if the prefix is empty.")),
    inQuery("progress", flag(false, PROGRESS)),
  ],
  answer: { description: "All keys are deleted.", schema: object({ deleted: whole(3) }) },
  errors: [...WRITE_ERRORS, "interrupted"],
};

export const DELETE_BATCH_DOC: RouteDoc = {
  tag: "internal",
  summary: "Delete one batch of a prefix",
  description: "Internal: the node that serves `DELETE /kv` sends this to each leader.",
  body: { schema: DELETE_STEP },
  answer: { description: "The batch is committed.", schema: DELETED_BATCH },
  errors: WRITE_ERRORS,
};

export const USAGE_PAGE_DOC: RouteDoc = {
  tag: "internal",
  summary: "Count a run of keys",
  description: "Internal: the worker that serves `GET /usage` sends this to each primary.",
  body: { schema: USAGE_STEP },
  answer: {
    description: "The usage up to `next`, in those of the partitions that this worker leads.",
    schema: object({ ...SUMS, partitions: list(whole(7)), next: KEY_OR_NULL }),
  },
  errors: ["storage_failed"],
};
