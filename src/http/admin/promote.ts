/** `POST /admin/promote`: makes this node the leader of its group. */

import { Elysia } from "elysia";
import { generationOf } from "../../entries/epoch.ts";
import { noteAudited } from "../access/audit.ts";
import { describeRoute, schemaOf } from "../openapi/openapi.ts";
import type { HttpParts } from "../parts.ts";
import { onlyFields, parseFields, readBody } from "../request/body.ts";
import { strictQuery } from "../request/query.ts";
import { jsonOf } from "../response/answers.ts";
import { readForce } from "./config.ts";

/** The endpoint behind `kvnode promote`. It responds once the node is the leader. */
export function promote(parts: HttpParts) {
  const { service } = parts;
  return new Elysia({ name: "promote" }).post(
    "/admin/promote",
    async ({ request }) => {
      strictQuery(request.url, []);
      const force = readForced(await readBody(request, parts));
      await service.promote(noteAudited(request, { force }));
      const { node, role, epoch, leader } = service.status();
      return jsonOf({ node, role, epoch: generationOf(epoch), leader });
    },
    { parse: "none", detail: DOC },
  );
}

function readForced(text: string): boolean {
  if (text.trim() === "") return false;
  const fields = parseFields(text);
  onlyFields(fields, ["force"]);
  return readForce(fields);
}

const EXAMPLE = {
  node: "follower1",
  role: "leader",
  epoch: 2,
  leader: "http://127.0.0.1:5001",
};

const DOC = describeRoute({
  tag: "cluster",
  summary: "Make this node the leader",
  description:
    "The node collects votes from the other members, merges their newest state and becomes " +
    "leader in a new epoch. If the old leader is still running, it becomes a follower. 409 " +
    "`unsafe` means that nothing changed; `missing` lists the nodes whose votes are needed " +
    "to rule out losing acknowledged writes. With `force` the election proceeds without " +
    "them and is logged as possible data loss. A node that is already the leader responds " +
    "immediately.",
  body: {
    required: false,
    schema: {
      type: "object",
      additionalProperties: false,
      properties: { force: { type: "boolean" } },
    },
    example: { force: false },
  },
  answers: {
    200: {
      description: "This node is the leader.",
      schema: schemaOf(EXAMPLE, Object.keys(EXAMPLE), {
        role: { enum: ["leader"] },
        leader: { description: "This node's own address." },
      }),
      example: EXAMPLE,
    },
  },
  errors: ["invalid_request", "unsafe", "too_large", "recovering", "storage_failed", "stopping"],
});
