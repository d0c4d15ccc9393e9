/** `GET /members`, `POST /members` and `DELETE /members/{node}`: the members of a group. */

import { Elysia } from "elysia";
import type { MemberService } from "../../api/members.ts";
import { parseAddress, parseMember } from "../../config/address.ts";
import { NotAllowed } from "../../config/setting.ts";
import { noteAudited } from "../access/audit.ts";
import { createMemberForwarding } from "../forwarding/member-forwarding.ts";
import { pathOf } from "../metrics/requests.ts";
import { ADD_DOC, LIST_DOC, REMOVE_DOC } from "../openapi/member-docs.ts";
import type { HttpParts } from "../parts.ts";
import { invalidRequest, onlyFields, parseFields, readBody } from "../request/body.ts";
import { decodeEscapes, strictQuery } from "../request/query.ts";
import type { Elsewhere } from "../server/not-found.ts";

const PREFIX = "/members/";

/** What workers and controllers answer instead. */
export const MEMBERS_ELSEWHERE: Elsewhere = {
  paths: ["/members", `${PREFIX}*`],
  message:
    "A partitioned cluster has workers instead of members; start a worker with CONTROLLER to " +
    "add it, and run kvnode drain to remove one.",
  details: { partitioned: true },
};

/** The routes behind `kvnode member`. They work at any member. */
export function members(parts: HttpParts, service: MemberService) {
  const atLeader = createMemberForwarding(parts);
  return new Elysia({ name: "members" })
    .get(
      "/members",
      ({ request }) => {
        strictQuery(request.url, []);
        return atLeader.list(request, service.list());
      },
      { detail: LIST_DOC },
    )
    .post(
      "/members",
      async ({ request }) => {
        strictQuery(request.url, []);
        const asked = noteAudited(request, readAddition(await readBody(request, parts)));
        return atLeader.change(request, () => service.add(asked.address, asked), asked);
      },
      { parse: "none", detail: ADD_DOC },
    )
    .delete(
      `${PREFIX}*`,
      ({ request }) => {
        strictQuery(request.url, []);
        const text = decodeEscapes(pathOf(request.url).slice(PREFIX.length), "node");
        const { node } = noteAudited(request, { node: parsed("node", text, parseMember) });
        return atLeader.change(request, () => service.remove(node));
      },
      { parse: "none", detail: REMOVE_DOC },
    );
}

function readAddition(text: string): { address: string; readOnly: boolean } {
  const fields = parseFields(text);
  onlyFields(fields, ["address", "readOnly"]);
  const address: unknown = JSON.parse(fields.get("address") ?? "null");
  const readOnly: unknown = JSON.parse(fields.get("readOnly") ?? "false");
  if (typeof address !== "string") {
    const advice = 'send the URL of the new node, as in {"address": "http://node4:5000"}.';
    throw invalidRequest(`address must be a string; ${advice}`, { field: "address" });
  }
  if (typeof readOnly !== "boolean") {
    throw invalidRequest("readOnly must be true or false.", { field: "readOnly" });
  }
  return { address: parsed("address", address, parseAddress), readOnly };
}

function parsed(field: string, text: string, parse: (text: string) => string): string {
  try {
    return parse(text.trim());
  } catch (error) {
    if (!(error instanceof NotAllowed)) throw error;
    throw invalidRequest(`The ${field} is invalid: ${error.message}.`, { field });
  }
}
