/** The OpenAPI description of a page of a collection's members. */
import { closedObject, type ParameterDoc } from "./openapi.ts";

export const PAGE_IN_QUERY: readonly ParameterDoc[] = [
  {
    name: "limit",
    in: "query",
    description: "For a collection: the maximum number of members. A page also ends at 1 MiB.",
    example: 100,
    schema: { type: "integer", minimum: 1, maximum: 1000, default: 100 },
  },
  {
    name: "after",
    in: "query",
    description: "For a collection: the `next` of the previous page.",
    example: "0.",
  },
];

const BYTES = {
  description: "A string if the bytes are UTF-8, and otherwise an object with `base64`.",
  oneOf: [
    { type: "string" },
    closedObject(["base64"], { base64: { type: "string", format: "byte" } }),
  ],
};

const MEMBER = {
  type: "object",
  description:
    "`field` and `value` in a hash, `member` in a set, `member` and `score` in a sorted set, " +
    "`value` in a list, and `id` and `fields` in a stream.",
  properties: {
    field: BYTES,
    value: BYTES,
    member: BYTES,
    score: { oneOf: [{ type: "number" }, { type: "string", enum: ["inf", "-inf"] }] },
    id: { type: "string", example: "1700000000000-0" },
    fields: { type: "array", items: BYTES, description: "Names and values, in turn." },
  },
};

export const PAGE_FIELDS = {
  lastId: { type: "string", description: "For a stream: new entries must have a greater ID." },
  offset: { type: "integer", description: "How many members come before this page." },
  members: {
    type: "array",
    items: MEMBER,
    description: "A page of a collection. Hashes and sets have no meaningful order.",
    example: [
      { field: "name", value: "Ada" },
      { field: "avatar", value: { base64: "/9j/" } },
    ],
  },
  next: {
    type: "string",
    nullable: true,
    description: "The `after` of the next page of a collection, or null on the last one.",
  },
};
