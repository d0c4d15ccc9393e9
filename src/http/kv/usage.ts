/** `GET /usage?prefix=&delimiter=&limit=`: how many keys and bytes each prefix has. */
import { Elysia } from "elysia";
import { USAGE_DOC } from "../openapi/prefix-docs.ts";
import { type HttpParts, rangesFor } from "../parts.ts";
import { clientGone } from "../request/client-gone.ts";
import { strictQuery } from "../request/query.ts";
import { jsonOf } from "../response/answers.ts";
import { readDelimiters, readLimit } from "./range-query.ts";

export function usage(parts: HttpParts) {
  return new Elysia({ name: "usage" }).get(
    "/usage",
    async ({ request }) => {
      const query = strictQuery(request.url, ["prefix", "delimiter", "limit", "db"], "delimiter");
      const options = {
        prefix: query.get("prefix") ?? "",
        delimiters: readDelimiters(request.url) ?? ["/"],
        limit: readLimit(query.get("limit")),
        signal: clientGone(request),
      };
      parts.connections?.disableTimeout(request);
      return jsonOf(await rangesFor(request, parts).service.usage(options));
    },
    { detail: USAGE_DOC },
  );
}
