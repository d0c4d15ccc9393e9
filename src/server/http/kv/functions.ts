/** `/functions`: the libraries of Redis functions, for restores, imports and `kvnode check`. */
import type { ErrorCode } from "#base/errors.ts";
import { closed, list, object, optional, rare, text, whole } from "#core/contracts/schema.ts";
import { bytesFromJson } from "#core/entries/collections/member-json.ts";
import { noteAudited } from "../access/audit.ts";
import { EXAMPLE_LIBRARY, inQuery, type RouteDoc } from "../openapi/openapi.ts";
import type { HttpParts } from "../parts.ts";
import { invalidField, onlyFields, parseFields, readBody, valueLimits } from "../request/body.ts";
import { countOf } from "../request/query.ts";
import { jsonOf } from "../response/answers.ts";
import { route } from "../route.ts";

export interface LibraryService {
  list(partition: number): Promise<readonly { name: string; sha: string }[]>;
  /** `text` is the source to load, as a byte string, or the name to delete. Returns the name. */
  change(change: { do: "replace" | "delete"; text: string }): Promise<string>;
}

export function functions(parts: HttpParts, libraries: LibraryService) {
  return [
    route("GET /functions", LIST_DOC, async (_, query) => {
      const partition = countOf(query, "partition") ?? 0;
      const limit = parts.service.partitioned?.countPartitions() ?? 1;
      if (partition >= limit) throw invalidField("partition", `Use a partition below ${limit}.`);
      const all = await libraries.list(partition);
      return jsonOf({ libraries: all.map(({ name, sha }) => ({ name, sha1: sha })) });
    }),
    route("POST /functions", LOAD_DOC, async (request) => {
      const source = sourceIn(await readBody(request, valueLimits(parts)));
      const name = await libraries.change({ do: "replace", text: source });
      noteAudited(request, { library: name });
      return jsonOf({ name });
    }),
    route("DELETE /functions", DELETE_DOC, async (request, query) => {
      const name = query.get("name") ?? "";
      if (!/^\w+$/.test(name)) throw invalidField("name", "Give the library's name in ?name=.");
      noteAudited(request, { library: name });
      return jsonOf({ name: await libraries.change({ do: "delete", text: name }) });
    }),
  ];
}

/**
 * Returns the library's source from the body. Only a string is parsed, because other JSON of this
 * size could take far more memory.
 */
function sourceIn(body: string): string {
  const fields = parseFields(body);
  onlyFields(fields, ["source", "base64"]);
  const [json] = fields.values();
  const given: unknown = fields.size === 1 && json?.startsWith('"') && JSON.parse(json);
  const source = bytesFromJson(fields.has("base64") ? { base64: given } : given);
  if (source !== undefined) return source;
  throw invalidField("source", 'Send the library either as text in "source", or in "base64".');
}

const NAME = text("greetings", "The library's name.");
const ERRORS: ErrorCode[] = ["recovering", "quorum_timeout"];

const LIST_DOC: RouteDoc = {
  tag: "cluster",
  summary: "List the libraries of Redis functions",
  parameters: [inQuery("partition", whole(0, "Whose copy to read. Partition 0 decides changes."))],
  answer: {
    description: "The libraries, each with the checksum of its source.",
    schema: object({ libraries: list(object({ name: NAME, sha1: text("9c1f04d2…") })) }),
  },
  errors: ERRORS,
};

const LOAD_DOC: RouteDoc = {
  tag: "cluster",
  summary: "Load or replace a library of Redis functions",
  description: "Like `FUNCTION LOAD REPLACE`. If the outcome is indeterminate, repeat the request.",
  body: {
    schema: closed({
      source: optional(text(EXAMPLE_LIBRARY)),
      base64: rare(text(btoa(EXAMPLE_LIBRARY), "Replaces `source`, for bytes that are not UTF-8.")),
    }),
  },
  answer: { description: "Every partition has the library.", schema: object({ name: NAME }) },
  errors: [...ERRORS, "too_large", "out_of_memory"],
};

const DELETE_DOC: RouteDoc = {
  tag: "cluster",
  summary: "Delete a library of Redis functions",
  parameters: [{ ...inQuery("name", NAME), required: true }],
  answer: { description: "No partition has the library.", schema: object({ name: NAME }) },
  errors: ERRORS,
};
