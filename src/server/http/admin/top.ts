/** `GET /top`: samples this node's requests, for `kvnode top`. */

import { USUAL_DELIMITERS } from "#base/keyspace/delimiters.ts";
import { text } from "#core/contracts/schema.ts";
import { RANKED_ROWS, SAMPLE, SAMPLE_MS_MAX, type Sample } from "../../contracts/top/sample.ts";
import { checkScope } from "../../security/scope.ts";
import { tokenOf } from "../access/caller.ts";
import { inQuery, type RouteDoc } from "../openapi/openapi.ts";
import type { HttpParts } from "../parts.ts";
import { invalidField } from "../request/body.ts";
import { readDelimiters } from "../request/query.ts";
import { ttlOf } from "../request/ttl.ts";
import { jsonOf } from "../response/answers.ts";
import { route } from "../route.ts";

export function top({ service, sampler, clock, connections }: HttpParts) {
  return route("GET /top", DOC, async (request, query) => {
    const ms = ttlOf(query.get("for") ?? "1s", "for");
    if (ms > SAMPLE_MS_MAX) throw invalidField("for", "A sample takes at most 1m; shorten it.");
    const prefix = query.get("prefix") ?? "";
    const delimiters = readDelimiters(request.url) ?? USUAL_DELIMITERS;
    connections?.disableTimeout(request);
    const { signal } = request;
    const sample = await sampler.sample(clock, { ms, prefix, delimiters, signal });
    // The token may have been revoked during the sample.
    const token = tokenOf(request);
    if (token !== undefined) checkScope(token, prefix);
    return jsonOf({ node: service.nodeId, ...sample } satisfies Sample);
  });
}

const DOC: RouteDoc = {
  tag: "operation",
  summary: "Sample the busiest keys, prefixes, commands and clients",
  description:
    "Counts the requests of this node's Redis and HTTP clients for a while, and then responds. " +
    `Each list has at least the ${RANKED_ROWS} rows with the most requests, and those with the ` +
    "most bytes. A forwarded request counts only at the node that its client uses. The response " +
    "contains no values.",
  parameters: [
    inQuery("for", text("100ms", { default: "1s", description: "How long to sample, up to 1m." })),
    inQuery("prefix", text("user:", "Count only the requests on keys with this prefix.")),
    inQuery(
      "delimiter",
      text(":", "What ends a prefix; may be repeated. The default is `/` and `:`."),
    ),
  ],
  repeatable: "delimiter",
  errors: ["overloaded"],
  answer: { description: "The sample.", schema: SAMPLE },
};
