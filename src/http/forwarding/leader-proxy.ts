/**
 * `/via/leader/kv/{key}`: passes a person's write on to the leader, for the page of a follower: a
 * browser lets it ask no other node, and may not reach the leader's address at all.
 */

import { Elysia } from "elysia";
import { refusal } from "../../base/errors.ts";
import { checkScope } from "../../security/scope.ts";
import { tokenOf } from "../access/caller.ts";
import { keyOfPath } from "../kv/keys.ts";
import { INDETERMINATE, PUT_BODY, UNAVAILABLE } from "../openapi/kv-docs.ts";
import { describeRoute } from "../openapi/openapi.ts";
import type { HttpParts } from "../parts.ts";
import { createProxy } from "./proxy.ts";

const PREFIX = "/via/leader/";
const ROUTE = `${PREFIX}kv/*`;

/** Writing and removing a key at the leader, at any node of a group. */
export function leaderProxy({ service, forwardTimeoutMs }: HttpParts) {
  const proxy = createProxy(forwardTimeoutMs);
  const pass = ({ request }: { request: Request }) => {
    const token = tokenOf(request);
    if (token !== undefined) checkScope(token, keyOfPath(request.url, `${PREFIX}kv/`));
    const { leader } = service.status();
    if (leader === null) {
      throw refusal("recovering", "No leader is known here at the moment; try again soon.");
    }
    const target = {
      address: leader,
      name: "The leader",
      details: { leader },
      unreachable: "leader_unreachable",
    } as const;
    // Byte for byte as it was sent: a key's escapes must stay.
    const { url } = request;
    return proxy(request, target, url.slice(url.indexOf(PREFIX) + PREFIX.length));
  };
  return new Elysia({ name: "leader-proxy" })
    .put(ROUTE, pass, { parse: "none", detail: docOf("Write at the leader", PUT_BODY) })
    .delete(ROUTE, pass, { parse: "none", detail: docOf("Remove at the leader") });
}

function docOf(summary: string, body?: typeof PUT_BODY) {
  return describeRoute({
    tag: "keys",
    summary,
    description:
      "The call is passed on to the leader that this node knows, and so is its answer, errors " +
      "too: for a follower's page, whose browser may not ask the leader.",
    parameters: [
      { name: "key", in: "path", required: true, description: "The key.", example: "greeting" },
    ],
    ...(body && { body }),
    answers: { 200: { description: "Whatever the leader answers.", example: {} } },
    errors: [
      "invalid_request",
      "not_leader",
      "too_large",
      "leader_unreachable",
      ...UNAVAILABLE,
      ...INDETERMINATE,
    ],
  });
}
