/** A firewall that lets the leader dial its followers, but not them the leader. */
import { expect, test } from "bun:test";
import { dial, redisNodes } from "../redis/nodes.ts";
import { OK } from "../redis/wire.ts";
import { CuttingProxy } from "../support/faults/cutting-proxy.ts";
import { freePort } from "../support/processes/free-port.ts";
import { runKvnode } from "../support/processes/kvnode-process.ts";
import { logged } from "../support/processes/nodes.ts";
import { waitUntil } from "../support/runner/wait-until.ts";

const { nodes } = redisNodes();
nodes.endWith("each test");

test("a follower that can't dial its leader sends clients away, until it can", async () => {
  using gate = new CuttingProxy();
  const port = freePort();
  const address = (await gate.listen(port)).replace("http:", "https:");
  const { tls, access, authority } = nodes.credentials;
  const secure = { ...tls, PEER_SECRET: access.PEER_SECRET };
  const follower = nodes.start({ ...secure, ROLE: "follower", NODE_ID: "db2" });
  const own = { ...secure, PORT: String(port), ADDRESS: address, NODE_ID: "db1" };
  const leader = nodes.start({ ...own, FOLLOWERS: follower.url, WRITE_QUORUM: "1" });
  await nodes.ready(leader, follower);

  gate.bytesLeft = 0;
  gate.cut();
  const isReady = async () => (await nodes.ask(follower, "GET /ready")).status === 200;
  await waitUntil(async () => !(await isReady()), { what: "it to be unready", timeoutMs: 30_000 });
  using wire = dial(follower, { ca: authority.cert });
  expect(await wire.ask("SENTINEL GET-MASTER-ADDR-BY-NAME mymaster")).toStartWith("-IDONTKNOW");
  const { stderr } = await runKvnode(["status", "--node", leader.url, "--ca", tls.TLS_CA]);
  expect(stderr).toContain(`db2 can't connect to db1 at ${address}`);
  expect(await wire.ask("SET key 1")).toStartWith("-");
  expect(await wire.ask("PING")).toBe("");

  gate.bytesLeft = Number.POSITIVE_INFINITY;
  await waitUntil(isReady, { what: "it to recover" });
  using again = dial(follower, { ca: authority.cert });
  expect(await again.ask("SET key 1")).toBe(OK);
  expect(logged(follower, "forward.failed")).toHaveLength(1);
});
