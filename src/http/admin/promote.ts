/** `POST /admin/promote`: makes this node the leader of its group. */

import { choice, closed, flag, object, optional, text, whole } from "../../api/schema.ts";
import { generationOf } from "../../entries/epoch.ts";
import { noteAudited } from "../access/audit.ts";
import type { RouteDoc } from "../openapi/openapi.ts";
import type { HttpParts } from "../parts.ts";
import { readBody } from "../request/body.ts";
import { parseBody } from "../request/json-body.ts";
import { jsonOf } from "../response/answers.ts";
import { route } from "../route.ts";

const OPTIONS = closed({ force: optional(flag(false)) });

/** The endpoint behind `kvnode promote`. It responds once the node is the leader. */
export function promote(parts: HttpParts) {
  const { service } = parts;
  return route("POST /admin/promote", DOC, async (request) => {
    const { force = false } = parseBody((await readBody(request, parts)).trim() || "{}", OPTIONS);
    await service.promote(noteAudited(request, { force }));
    const { node, role, epoch, leader } = service.status();
    return jsonOf({ node, role, epoch: generationOf(epoch), leader });
  });
}

const DOC: RouteDoc = {
  tag: "cluster",
  summary: "Make this node the leader",
  description:
    "The node collects votes from the other members, merges their newest state and becomes " +
    "leader in a new epoch. If the old leader is still running, it becomes a follower. 409 " +
    "`unsafe` means that nothing changed; `missing` lists the nodes whose votes are needed " +
    "to rule out losing acknowledged writes. With `force` the election proceeds without " +
    "them and is logged as possible data loss. A node that is already the leader responds " +
    "immediately.",
  body: { required: false, schema: OPTIONS },
  answer: {
    description: "This node is the leader.",
    schema: object({
      node: text("follower1"),
      role: choice(["leader"]),
      epoch: whole(2),
      leader: text("http://127.0.0.1:5001", "This node's own address."),
    }),
  },
  errors: ["invalid_request", "unsafe", "too_large", "recovering", "storage_failed", "stopping"],
};
