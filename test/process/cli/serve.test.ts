/** `kvnode serve` as a real process. */
import { describe, expect, test } from "bun:test";
import { expectExit, REFUSED } from "../../support/checks/expect-outcome.ts";
import { freePort, freePorts } from "../../support/processes/free-port.ts";
import {
  runKvnode,
  startNode,
  stopAll,
  waitUntilReady,
} from "../../support/processes/kvnode-process.ts";
import { logged } from "../../support/processes/nodes.ts";

describe("kvnode serve", () => {
  test("logs the parsed value of every setting", async () => {
    const port = String(freePort());
    const node = startNode({ PORT: port, NODE_ID: "a", LOG_FORMAT: "json", REPL_TIMEOUT: "1.5" });
    await waitUntilReady(node);
    expect(logged(node, "node.started")[0]).toMatchObject({
      PORT: port,
      REPLICATION_TIMEOUT: "1.5s",
      DATA_DIR: "none: in memory",
    });
    await node.stop();
  });

  test("reports a wrong ADDRESS in the follower's log and to the writing client", async () => {
    const [port = 0, leaderPort = 0] = freePorts(2);
    const follower = startNode({ ROLE: "follower", NODE_ID: "f1", PORT: String(port) });
    const leader = startNode({
      PORT: String(leaderPort),
      NODE_ID: "leader",
      FOLLOWERS: `localhost:${port}`,
      ADDRESS: follower.url,
    });
    await waitUntilReady(leader);
    const put = await runKvnode(["put", "k", "1", "--node", follower.url]);
    expectExit(put, 1, "set ADDRESS on the leader");
    expect(follower.stdout()).toContain("address.misleading");
    await stopAll([leader, follower]);
  });

  test("does not share its port with another node", async () => {
    const port = String(freePort());
    const first = startNode({ NODE_ID: "first", PORT: port, WRITE_QUORUM: "0" });
    await waitUntilReady(first);
    const finished = await runKvnode(["serve", "--port", port]);
    await first.stop();
    expectExit(finished, 2, REFUSED, port);
  });
});
