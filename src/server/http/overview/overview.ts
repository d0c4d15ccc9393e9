/** `GET /overview`: all nodes of the group or cluster, as one of them sees them. */
import { OVERVIEW, type Overview } from "#core/contracts/overview.ts";
import type { RouteDoc } from "../openapi/openapi.ts";
import { jsonOf } from "../response/answers.ts";
import { route } from "../route.ts";

/** Looks at all nodes, with the token of this request. */
export type Look = (request: Request) => Promise<Overview>;

export function overview(look: Look) {
  return route("GET /overview", DOC, async (request) => jsonOf(await look(request)));
}

const DOC: RouteDoc = {
  tag: "cluster",
  summary: "Get an overview of all nodes",
  description:
    "Asks every node for its status, and returns the roles, lag, memory and links that the " +
    "console shows, with the warnings of `kvnode status`. A node that takes longer than 0.8 s " +
    "counts as silent. Fields are null if they do not apply or the node did not respond.",
  answer: { description: "The overview.", schema: OVERVIEW },
  errors: ["invalid_request"],
};
