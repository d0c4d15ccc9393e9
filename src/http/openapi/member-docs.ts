/** The OpenAPI descriptions of the routes under `/members`. */
import type { MemberChange, MemberList, MemberStatus } from "../../api/members.ts";
import { closedObject, describeRoute, type ParameterDoc, schemaOf } from "./openapi.ts";

const LEADER: MemberStatus = {
  name: "node1",
  address: "http://127.0.0.1:5000",
  role: "leader",
  state: "up",
  leaving: false,
  lagEntries: 0,
  lagMs: 0,
  progress: null,
};
const LEARNER: MemberStatus = {
  ...LEADER,
  name: "node2",
  address: "http://127.0.0.1:5001",
  role: "learner",
  state: "catching up",
  lagEntries: 1_200,
  lagMs: 800,
  progress: 0.4,
};
const LIST: MemberList = {
  members: [LEADER, LEARNER],
  writeQuorum: 0,
  defaultQuorum: true,
  changing: LEARNER.address,
};
const ADDED: MemberChange = { ...LIST, changed: true, address: LEARNER.address };
const REMOVED: MemberChange = { ...ADDED, members: [LEADER], changing: null };

const nullable = (type: string, description: string) => ({ type, nullable: true, description });

const MEMBER = schemaOf(LEARNER, Object.keys(LEARNER), {
  name: nullable("string", "Its NODE_ID, if known."),
  role: { enum: ["leader", "voter", "learner", "read-only"] },
  state: { enum: ["up", "catching up", "down", "unknown"] },
  leaving: { description: "Whether it is being removed." },
  lagEntries: nullable("integer", "How many writes it lacks."),
  lagMs: nullable("number", "The age of the oldest write that it lacks."),
  progress: nullable("number", "From 0 to 1 while it is catching up."),
});
const FIELDS = {
  members: { items: MEMBER },
  defaultQuorum: { description: "Whether the write quorum follows the number of voters." },
  changing: nullable("string", "The address of the member that is being added or removed."),
};
const CHANGE = schemaOf(ADDED, Object.keys(ADDED), {
  ...FIELDS,
  changed: { description: "False if the same request had been made before." },
  address: nullable("string", "The member's address. Null if it had already been removed."),
});
const CHANGE_ERRORS = [
  "invalid_request",
  "not_leader",
  "unsafe",
  "change_in_progress",
  "upgrade_first",
  "not_enough_replicas",
  "recovering",
  "stopping",
  "quorum_timeout",
  "leader_changed",
  "leader_unreachable",
  "forward_lost",
] as const;

/** The member in the path. */
const NODE_IN_PATH: ParameterDoc = {
  name: "node",
  in: "path",
  required: true,
  description: "The member's name, its `host:port`, or its percent-encoded URL.",
  example: "node2",
};

export const LIST_DOC = describeRoute({
  tag: "cluster",
  summary: "List the members",
  description:
    "A follower returns its leader's list. Without a leader it returns its own, in which the " +
    "state of the others is `unknown`.",
  answers: {
    200: {
      description: "The members.",
      schema: schemaOf(LIST, Object.keys(LIST), FIELDS),
      example: LIST,
    },
  },
  errors: ["invalid_request", "recovering"],
});

export const ADD_DOC = describeRoute({
  tag: "cluster",
  summary: "Add a member",
  description:
    "Adds a running, empty node as a learner. Unless it is read-only, it becomes a voter when " +
    "it has caught up; `GET /members` shows its progress. Works at any member, and is safe to " +
    "repeat.",
  body: {
    schema: closedObject(["address"], {
      address: { type: "string", description: "The node's URL or `host:port`." },
      readOnly: { type: "boolean", description: "It never votes, leads or counts for a quorum." },
    }),
    example: { address: LEARNER.address },
  },
  answers: { 200: { description: "The node is a member.", schema: CHANGE, example: ADDED } },
  errors: [...CHANGE_ERRORS, "cannot_join", "too_large"],
});

export const REMOVE_DOC = describeRoute({
  tag: "cluster",
  summary: "Remove a member",
  description:
    "Responds when the member is gone. It need not be running, and if it leads, it hands over " +
    "first. Works at any member, and is safe to repeat.",
  parameters: [NODE_IN_PATH],
  answers: { 200: { description: "The node is not a member.", schema: CHANGE, example: REMOVED } },
  errors: [...CHANGE_ERRORS, "unknown_member"],
});
