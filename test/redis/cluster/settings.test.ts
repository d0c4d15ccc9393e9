/** The values of REDIS_DISCOVERY: wrong ones, `none`, and those that differ within a group. */
import { describe, expect, test } from "bun:test";
import { refusalOf } from "../../support/processes/beside-files.ts";
import { freePort, freePorts, HOST } from "../../support/processes/free-port.ts";
import { runKvnode } from "../../support/processes/kvnode-process.ts";
import { startLocalCluster } from "../../support/processes/local-cluster.ts";
import { portOf, redisNodes } from "../nodes.ts";
import { ask, bulk, OK } from "../wire.ts";
import { AS_CLUSTER, untilListed } from "./shards.ts";

const { nodes, directory } = redisNodes();
nodes.endWith("each test");

describe("the start is refused", () => {
  test("for a misspelled value, with the three choices", async () => {
    const { code, stderr } = await nodes.start({ REDIS_DISCOVERY: "clustre" }).finished;
    expect(code).toBe(2);
    expect(stderr).toMatch(/\bREDIS_DISCOVERY.*sentinel.*cluster.*none/);
    const refusal = await refusalOf(directory(), [], { KVNODE_REDIS_DISCOVERY: "clustre" });
    expect(refusal).toMatch(/KVNODE_REDIS_DISCOVERY.*sentinel.*cluster.*none/);
  });

  test("for `cluster` with partitions", async () => {
    const env = { REDIS_DISCOVERY: "cluster", HOST };
    const worker = nodes.start({ ...env, ROLE: "worker", CONTROLLER: `${HOST}:${freePort()}` });
    const ports = ["--port", `${freePorts(8)[0]}`, "--redis-port", `${freePorts(8)[0]}`];
    const lab = runKvnode(["cluster", "--partitioned", ...ports], { env });
    for (const { code, stderr } of await Promise.all([worker.finished, lab])) {
      expect(stderr).toMatch(/REDIS_DISCOVERY.*a partitioned cluster has no hash slots/);
      expect(code).toBe(2);
    }
  });

  test("for cluster-enabled, with the setting to use", async () => {
    const refusal = await refusalOf(directory(), ["--cluster-enabled", "yes"]);
    expect(refusal).toContain("KVNODE_REDIS_DISCOVERY=cluster");
  });
});

test("`kvnode cluster` gives the value to its nodes", async () => {
  const [port = 0] = freePorts(3);
  const flags = ["--auto-failover", "--followers", "2", "--redis-port", `${port}`];
  const lab = await startLocalCluster(flags, { env: { REDIS_DISCOVERY: "cluster" } });
  await using _ = { [Symbol.asyncDispose]: async () => void (await lab.stop("SIGINT")) };
  expect(lab.stdout()).toContain(`Cluster mode: nodes ${HOST}:${port},`);
  await untilListed([port]);
});

test("with `none`, a leader is no sentinel, and names no replica", async () => {
  const { leader } = await nodes.pair({ REDIS_DISCOVERY: "none" });
  await nodes.upgraded(leader);
  const lines = [
    "SENTINEL masters",
    "COMMAND INFO sentinel",
    "CLUSTER SLOTS",
    "SET a 1",
    "WAIT 1 0",
  ];
  expect(await ask(portOf(leader), ...lines)).toEqual([
    expect.stringMatching(/^-ERR unknown command 'SENTINEL'/),
    "*1\r\n$-1\r\n",
    "-ERR This instance has cluster support disabled\r\n",
    OK,
    ":1\r\n",
  ]);
  const [info] = await ask(portOf(leader), "INFO");
  expect(info).toMatch(/redis_mode:standalone.*connected_slaves:1\r\nmaster_repl_offset/s);
});

test("members with different values lose nothing, and status names them", async () => {
  const values = ["sentinel", "cluster", "none"];
  const group = await nodes.group((at) => ({ ...AS_CLUSTER, REDIS_DISCOVERY: `${values[at]}` }));
  // The leader is in another mode, so the member in cluster mode redirects nobody to it.
  for (const node of group) await ask(portOf(node), "INCR count");
  expect(`${await ask(portOf(group[1]), "ROLE")}`).toContain(bulk("master"));
  for (const node of group) expect(await ask(portOf(node), "GET count")).toEqual([bulk("3")]);
  const { stderr } = await runKvnode(["status", "--node", group[1].url]);
  expect(stderr).toContain("REDIS_DISCOVERY: sentinel at node1; cluster at node2; none at node3");
  expect(stderr).not.toContain("no Redis port");
});
