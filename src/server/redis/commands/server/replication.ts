/** The commands of Redis's replication that work without a replica. */
import type { Args } from "../../resp/parser.ts";
import { fail, OK } from "../../resp/reply.ts";
import type { Client } from "../../session/client.ts";
import { atNode, inGroup } from "../toolkit/shapes.ts";

const REPLICA_OF = {
  summary: "Accepts only NO ONE on a single node, where it has no effect.",
  syntax: "<host port | NO ONE>",
  level: 7,
  ...atNode(3, () => OK, { needs: "admin", check: checkFollowsNobody }),
};

export const REPLICATION = inGroup("server", {
  replicaof: { ...REPLICA_OF, since: "5.0.0" },
  slaveof: { ...REPLICA_OF, since: "1.0.0" },
});

function checkFollowsNobody([, host, port]: Args, { server: { peers, service } }: Client): void {
  if (!/^no one$/i.test(`${host} ${port}`)) {
    fail(
      "A node can't be a replica of Redis; manage replicas with `kvnode member`, or follow a " +
        "Redis with `kvnode import --follow`.",
    );
  }
  if (service.partitioned !== undefined) {
    fail("The controller chooses the primaries of a partitioned cluster; omit this command.");
  }
  if (peers.count > 0 || service.status().role !== "leader") {
    fail(
      "This node belongs to a group; choose its leader with `kvnode promote`, or change its " +
        "members with `kvnode member`.",
    );
  }
}
