/** `GET /overview`: all nodes of the group or cluster, as one of them sees them. */
import { Elysia } from "elysia";
import type { Overview } from "../../api/overview.ts";
import { describeRoute } from "../openapi/openapi.ts";
import { strictQuery } from "../request/query.ts";
import { jsonOf } from "../response/answers.ts";

/** Looks at all nodes, with the token of this request. */
export type Look = (request: Request) => Promise<Overview>;

export function overview(look: Look) {
  return new Elysia({ name: "overview" }).get(
    "/overview",
    async ({ request }) => {
      strictQuery(request.url, []);
      return jsonOf(await look(request));
    },
    { detail: DOC },
  );
}

const EXAMPLE: Overview = {
  partitioned: false,
  leader: "db1",
  writeQuorum: 1,
  headline: {
    tone: "warn",
    title: "db2 is not connected.",
    sentence: "A write waits for 1 of 2 followers.",
  },
  warnings: [
    { message: "Start db2. Replace or remove a member that is permanently lost.", commands: [] },
  ],
  nodes: [
    {
      name: "db1",
      address: "http://db1:5000",
      role: "leader",
      state: "up",
      epoch: 1,
      lagEntries: 0,
      keys: 100,
      memory: { usedBytes: 52_000_000, limitBytes: 268_435_456 },
      partitions: null,
      traffic: { requests: 1_200, writes: 400, writeMs: 212.5 },
    },
  ],
  links: [{ from: "db1", to: "db2", up: false }],
};

const DOC = describeRoute({
  tag: "cluster",
  summary: "Get an overview of all nodes",
  description:
    "Asks every node for its status, and returns the roles, lag, memory and links that the " +
    "console shows, with the warnings of `kvnode status`. A node that takes longer than 0.8 s " +
    "counts as silent. Fields are null if they do not apply or the node did not respond.",
  answers: {
    200: { description: "The overview.", schema: { type: "object" }, example: EXAMPLE },
  },
  errors: ["invalid_request"],
});
