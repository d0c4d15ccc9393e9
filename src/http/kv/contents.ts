/** `GET /digest` and `GET /dump`: a node's contents, as a hash or in full. */

import { Elysia } from "elysia";
import { systemClock } from "../../base/clock.ts";
import { wholeNumberOf } from "../../base/json-text.ts";
import { runInSlices, TimeSlice } from "../../base/time-slice.ts";
import { clientKey } from "../../entries/databases.ts";
import { generationOf } from "../../entries/epoch.ts";
import type { ReadEntry } from "../../entries/reading.ts";
import { STORED_OR_COLLECTION } from "../openapi/kv-docs.ts";
import { answerLike, DATABASE_IN_QUERY, describeRoute } from "../openapi/openapi.ts";
import type { HttpParts } from "../parts.ts";
import { invalidRequest } from "../request/body.ts";
import { databaseIn } from "../request/database.ts";
import { queryOf, strictQuery } from "../request/query.ts";
import { jsonOf, quote } from "../response/answers.ts";
import { streamMembers } from "../response/stream.ts";
import { ttlField, valueField } from "../response/transaction-text.ts";

/** A worker covers all of its replicas, or one if `partition` is given. */
export function contents({ service }: HttpParts) {
  const { partitioned } = service;
  const ofWorker = partitioned && { parameters: [PARTITION_IN_QUERY] };
  const notMember = partitioned === undefined ? [] : (["not_member"] as const);

  return new Elysia({ name: "contents" })
    .get(
      "/digest",
      async ({ request }) => {
        const query = strictQuery(request.url, partitioned === undefined ? [] : ["partition"]);
        const partition = partitionOfQuery(query);
        const own = partition === undefined ? undefined : partitioned?.digest(partition);
        const steps = own ?? service.digest();
        return jsonOf(await runInSlices<object>(steps, new TimeSlice(systemClock)));
      },
      {
        detail: describeRoute({
          tag: "cluster",
          summary: "Get a digest to compare nodes",
          description:
            "Nodes with the same keys, values, members and versions return the same digest.",
          ...ofWorker,
          answers: {
            200: answerLike(
              "The number of live keys in all databases, and their digest. `otherDatabases` " +
                "lists those besides 0 that have keys, if there are any.",
              { keys: 100, digest: "9c1f04d2a7b35e68", otherDatabases: [1] },
              ["keys", "digest"],
            ),
          },
          errors: ["invalid_request", ...notMember],
        }),
      },
    )
    .get(
      "/dump",
      ({ request }) => {
        // This is also a compatibility endpoint, so unknown parameters are ignored.
        const partition = partitioned && partitionOfQuery(queryOf(request.url, ["partition"]));
        const database = databaseIn(request.url);
        const own = partition === undefined ? undefined : partitioned?.entries(partition, database);
        const entries = own ?? service.entries(database);
        return streamMembers(entries, { head: "{", member: dumped, tail: "}" });
      },
      {
        detail: describeRoute({
          tag: "cluster",
          summary: "Dump the keys of a database with their values and versions",
          description:
            "The response is streamed in no particular order, while writes continue. " +
            "`version` is the sequence number as an integer; the full version also includes " +
            "`epoch`.",
          parameters: [DATABASE_IN_QUERY, ...(ofWorker?.parameters ?? [])],
          answers: { 200: DUMPED },
          errors: ["invalid_request", "recovering", ...notMember],
        }),
      },
    );
}

const PARTITION_IN_QUERY = {
  name: "partition",
  in: "query",
  description:
    "Use only this worker's replica of the given partition. Default: all of its replicas.",
  example: 7,
  schema: { type: "integer", minimum: 0 },
} as const;

const DUMPED = {
  description: "All live keys.",
  schema: {
    type: "object",
    additionalProperties: {
      type: "object",
      required: ["version", "epoch"],
      properties: {
        ...STORED_OR_COLLECTION,
        version: { type: "integer" },
        epoch: { type: "integer" },
      },
    },
  },
  example: { greeting: { value: "hello", version: 42, epoch: 1 } },
};

/** Returns undefined if the query has no partition. The worker checks that it has the replica. */
export function partitionOfQuery(query: ReadonlyMap<string, string>): number | undefined {
  const text = query.get("partition");
  if (text === undefined) return undefined;
  const partition = wholeNumberOf(text);
  if (partition !== undefined && partition >= 0) return partition;
  throw invalidRequest("The partition must be a whole number of at least 0.", {
    field: "partition",
  });
}

function dumped(entry: ReadEntry): string {
  const { key, sequence, epoch } = entry;
  const valueText = `${valueField(entry)},"version":${sequence},"epoch":${generationOf(epoch)}`;
  return `${quote(clientKey(key))}:{${valueText}${ttlField(entry)}}`;
}
