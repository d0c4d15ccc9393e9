/** `/members` lists, adds and removes the members of a group. `/admin/promote` picks its leader. */
import {
  MEMBER_CHANGE,
  MEMBER_LIST,
  type MemberChange,
  type MemberService,
} from "#core/contracts/api/members.ts";
import {
  choice,
  closed,
  exampleOf,
  flag,
  object,
  optional,
  rare,
  text,
  whole,
} from "#core/contracts/schema.ts";
import { generationOf } from "#core/entries/formats/epoch.ts";
import { parseAddress, parseMember } from "../../config/address.ts";
import { NotAllowed } from "../../config/setting.ts";
import { noteAudited } from "../access/audit.ts";
import { createMemberForwarding } from "../forwarding/member-forwarding.ts";
import { BODY_OF_NODE, PROXIED_HEADER } from "../forwarding/proxy.ts";
import { inPath, type RouteDoc } from "../openapi/openapi.ts";
import type { HttpParts } from "../parts.ts";
import { invalidField, readBody } from "../request/body.ts";
import { parseBody, parseNodeBody } from "../request/json-body.ts";
import { pathOf } from "../request/path.ts";
import { decodeEscapes } from "../request/query.ts";
import { jsonOf } from "../response/answers.ts";
import { route } from "../route.ts";
import type { Elsewhere } from "../server/not-found.ts";

const PREFIX = "/members/";

/** The error with which workers and controllers answer requests for `/members`. */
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
  return [
    route("GET /members", LIST_DOC, (request) => atLeader.list(request, service.list())),
    route("POST /members", ADD_DOC, async (request) => {
      const isFromNode = request.headers.get(PROXIED_HEADER) === BODY_OF_NODE;
      const parse = isFromNode ? parseNodeBody : parseBody;
      const { address, readOnly = false } = parse(await readBody(request, parts), ADDITION);
      const asked = { address: parsed("address", address, parseAddress), readOnly };
      noteAudited(request, asked);
      return atLeader.change(request, () => service.add(asked.address, asked), asked);
    }),
    route(`DELETE ${PREFIX}*`, REMOVE_DOC, (request) => {
      const given = decodeEscapes(pathOf(request.url).slice(PREFIX.length), "node");
      const { node } = noteAudited(request, { node: parsed("node", given, parseMember) });
      return atLeader.change(request, () => service.remove(node));
    }),
  ];
}

function parsed(field: string, text: string, parse: (text: string) => string): string {
  try {
    return parse(text.trim());
  } catch (error) {
    if (!(error instanceof NotAllowed)) throw error;
    throw invalidField(field, `The ${field} is invalid: ${error.message}.`);
  }
}

const ADDITION = closed({
  address: text("http://127.0.0.1:5001", "The node's URL or `host:port`."),
  readOnly: rare(flag(true, "It never votes, leads or counts for a quorum.")),
});

const CHANGE_ERRORS = [
  "not_leader",
  "unsafe",
  "change_in_progress",
  "not_enough_replicas",
  "recovering",
  "stopping",
  "quorum_timeout",
  "leader_changed",
  "leader_unreachable",
  "forward_lost",
] as const;

const LIST_DOC: RouteDoc = {
  tag: "cluster",
  summary: "List the members",
  description:
    "A follower returns its leader's list. Without a leader it returns its own, in which the " +
    "state of the others is `unknown`.",
  answer: { description: "The members.", schema: object(MEMBER_LIST) },
  errors: ["recovering"],
};

const ADD_DOC: RouteDoc = {
  tag: "cluster",
  summary: "Add a member",
  description:
    "Adds a running node that is empty or was removed, as a learner. Unless it is read-only, it " +
    "becomes a voter when it has caught up; `GET /members` shows its progress. Works at any " +
    "member, and is safe to repeat.",
  body: { schema: ADDITION },
  answer: { description: "The node is a member.", schema: MEMBER_CHANGE },
  errors: [...CHANGE_ERRORS, "cannot_join", "too_large"],
};

const REMOVED = { ...(exampleOf(MEMBER_CHANGE) as MemberChange), members: [], changing: null };

const REMOVE_DOC: RouteDoc = {
  tag: "cluster",
  summary: "Remove a member",
  description:
    "Responds when the member is gone. It need not be running, and if it leads, it hands over " +
    "first. Works at any member, and is safe to repeat.",
  parameters: [
    inPath("node", "node2", "The member's name, its `host:port`, or its percent-encoded URL."),
  ],
  answer: { description: "The node is not a member.", schema: MEMBER_CHANGE, example: REMOVED },
  errors: [...CHANGE_ERRORS, "unknown_member"],
};

const PROMOTION = closed({ force: optional(flag(false)) });

/** The endpoint behind `kvnode promote`. It responds once the node is the leader. */
export function promote(parts: HttpParts) {
  const { service } = parts;
  return route("POST /admin/promote", PROMOTE_DOC, async (request) => {
    const { force = false } = parseBody((await readBody(request, parts)).trim() || "{}", PROMOTION);
    // The election may have to copy any amount of data.
    parts.connections?.disableTimeout(request);
    await service.promote(noteAudited(request, { force }));
    const { node, role, epoch, leader } = service.status();
    return jsonOf({ node, role, epoch: generationOf(epoch), leader });
  });
}

const PROMOTE_DOC: RouteDoc = {
  tag: "cluster",
  summary: "Make this node the leader",
  description:
    "The node collects votes from the other members, merges their newest state and becomes " +
    "leader in a new epoch. If the old leader is still running, it becomes a follower. 409 " +
    "`unsafe` means that nothing changed; `missing` lists the nodes whose votes are needed " +
    "to rule out losing acknowledged writes. With `force` the election proceeds without " +
    "them and is logged as possible data loss. A node that is already the leader responds " +
    "immediately.",
  body: { required: false, schema: PROMOTION },
  answer: {
    description: "This node is the leader.",
    schema: object({
      node: text("follower1"),
      role: choice(["leader"]),
      epoch: whole(2),
      leader: text("http://127.0.0.1:5001", "This node's own address."),
    }),
  },
  errors: ["unsafe", "too_large", "recovering", "storage_failed", "stopping"],
};
