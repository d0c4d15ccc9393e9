/** A group that release 0.1 or 0.2 has created changes its members once all nodes are upgraded. */
import { expect } from "bun:test";
import { call } from "../support/call.ts";
import { freePort } from "../support/free-port.ts";
import { KVNODE_COMMAND, runKvnode, startNode } from "../support/kvnode-process.ts";
import { waitUntil } from "../support/wait-until.ts";
import { newDirectory } from "./deployments.ts";
import type { Fleet, Place } from "./fleet.ts";
import { httpWrite, Writer } from "./writer.ts";

/** The fleet must not set WRITE_QUORUM, so that its quorum would follow its size if it were new. */
export async function changeMembers(fleet: Fleet, old: readonly string[]): Promise<void> {
  await fleet.startAll(old);
  const first = await fleet.leader();
  const { writeQuorum } = (await call("GET", `${first.url}/config`)).body;
  const writer = new Writer(httpWrite(() => first.url));
  await writer.reaches(100);
  await writer.stop();

  const { HOST = "", FAILOVER_TIMEOUT } = first.env;
  const added = startNode({
    HOST,
    PORT: String(freePort()),
    NODE_ID: "added",
    DATA_DIR: newDirectory(),
    ROLE: "follower",
    ...(FAILOVER_TIMEOUT && { FAILOVER_TIMEOUT }),
  });
  await waitUntil(() => fetch(`${added.url}/health`), { what: "the new node to listen" });
  const [follower, last] = fleet.places.filter((place) => place !== first) as [Place, Place];
  const member = (...args: string[]) => runKvnode(["member", ...args, "--node", follower.url]);

  for (const { id } of [follower, first]) {
    await fleet.restart(id, KVNODE_COMMAND);
    for (const args of [
      ["add", added.url],
      ["remove", last.url],
    ]) {
      const { code, stderr } = await member(...args);
      expect([code, stderr]).toEqual([1, expect.stringMatching(/upgrade/i)]);
    }
    const early = await call("POST", `${follower.url}/members`, { address: added.url });
    expect([early.status, early.body.error]).toEqual([409, "upgrade_first"]);
  }

  await fleet.restart(last.id, KVNODE_COMMAND);
  await fleet.untilUpgraded();
  expect(await member("add", added.url)).toMatchObject({ code: 0 });
  const grown = (await call("GET", `${follower.url}/members`)).body;
  expect(grown).toMatchObject({ writeQuorum, defaultQuorum: false, members: { length: 4 } });
  expect(await member("remove", first.id)).toMatchObject({ code: 0 });
  await writer.verify([follower.url, last.url, added.url]);
  added.kill("SIGTERM");
  await Promise.all([added.finished, fleet.stop()]);
}
