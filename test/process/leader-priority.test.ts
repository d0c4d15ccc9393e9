/** LEADER_PRIORITY with real nodes. test/simulation/schedules/handovers.ts has the faults. */
import { describe, expect, test } from "bun:test";
import type { Overview } from "#core/contracts/api/overview.ts";
import { call } from "../support/http/call.ts";
import { type GroupNode, runKvnode } from "../support/processes/kvnode-process.ts";
import type { Three } from "../support/processes/nodes.ts";
import { processFleet } from "../support/processes/process-fleet.ts";
import { waitUntil } from "../support/runner/wait-until.ts";

const fleet = processFleet();

function startWithPriorities(...priorities: [string, string, string]): Promise<Three> {
  const envOf = (at: number) => ({ FAILOVER_TIMEOUT: "5s", LEADER_PRIORITY: `${priorities[at]}` });
  return fleet.startThree(["group", "memory"], envOf);
}

function untilLeads({ url, id }: GroupNode): Promise<unknown> {
  const leads = async () => (await call("GET", `${url}/status?data=false`)).body.role === "leader";
  return waitUntil(leads, { what: `${id} to lead` });
}

describe("a preferred node", () => {
  test("takes over, refuses to be replaced, and names the next best when it stops", async () => {
    const [first, second, preferred] = await startWithPriorities("0", "1", "10");
    expect((await call("PUT", `${first.url}/kv/greeting`, { value: "hello" })).status).toBe(200);
    await untilLeads(preferred);
    await first.untilPrinted('"leader.prefers"');

    const { stdout } = await runKvnode(["status", "--node", first.url]);
    expect(stdout).toMatch(/ROLE +PRIORITY.*node3 +\S+ +leader +10 /s);
    const { nodes } = (await call("GET", `${first.url}/overview`)).body as Overview;
    expect(nodes.map(({ leaderPriority }) => leaderPriority)).toEqual([0, 1, 10]);

    const refused = await runKvnode(["promote", "--node", second.url]);
    expect(refused.code).toBe(1);
    expect(refused.stderr).toContain("its LEADER_PRIORITY is 10 and this node's is 1");

    await preferred.stop();
    await untilLeads(second);
    expect((await call("GET", `${first.url}/kv/greeting`)).body.value).toBe("hello");
    expect((await call("POST", `${first.url}/admin/promote`, { force: true })).status).toBe(200);
  });
});
