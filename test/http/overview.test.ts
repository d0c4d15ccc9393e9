/** `/overview` and `/via/{node}` in a group. */
import { afterAll, describe, expect, test } from "bun:test";
import type { Overview } from "#core/contracts/api/overview.ts";
import { call } from "../support/http/call.ts";
import { startHttpGroup } from "../support/in-process/http-group.ts";
import { waitUntil } from "../support/runner/wait-until.ts";

const group = await startHttpGroup({ followers: 2, writeQuorum: 1 });
const follower = group.followers[0]!;
afterAll(() => group.stop());

/** Waits for an overview at the first follower whose roles and states are these. */
function untilOverview(expected: string): Promise<Overview> {
  const look = async () => {
    const overview: Overview = (await call("GET", `${follower.url}/overview`)).body;
    const seen = overview.nodes.map(({ name, role, state }) => `${name}: ${role} ${state}`);
    expect(seen.join(", ")).toBe(expected);
    return overview;
  };
  return waitUntil(look, { what: "the overview" });
}

describe("/via/{node} at a follower", () => {
  test("reaches the leader, another follower and itself", async () => {
    const names = ["leader", "follower2", "id:leader", "follower1"];
    const answers = await Promise.all(
      names.map((name) => call("GET", `${follower.url}/via/${name}/status?data=false`)),
    );
    expect(answers.map(({ body }) => body.node)).toEqual([
      "leader",
      "follower2",
      "leader",
      "follower1",
    ]);
  });

  test("changes the leader's settings and deletes a prefix", async () => {
    const via = `${follower.url}/via/leader`;
    expect((await call("PATCH", `${via}/config`, { maxDelay: "1ms" })).body.maxDelay).toBe("1ms");
    await call("PUT", `${via}/kv/gone/1`, { value: 1 });
    expect((await call("DELETE", `${via}/kv?prefix=gone/`)).body).toEqual({ deleted: 1 });
  });

  test.each(["127.0.0.1:1/status", "nobody/status", "leader/peer", "follower1//other.example"])(
    "refuses %s",
    async (path) => {
      expect((await call("GET", `${follower.url}/via/${path}`)).body.error).toBe("not_found");
    },
  );
});

describe("/overview at a follower", () => {
  test("shows all members, their links and their traffic", async () => {
    const all = "leader: leader up, follower1: follower up, follower2: follower up";
    const writesOf = ({ nodes }: Overview) => nodes[0]?.traffic?.writes ?? 0;
    const before = await untilOverview(all);
    await call("PUT", `${group.leader.url}/kv/a`, { value: 1 });
    const after = await untilOverview(all);
    expect(writesOf(after) - writesOf(before)).toBe(1);
    expect(after).toMatchObject({
      partitioned: false,
      leader: "leader",
      writeQuorum: 1,
      headline: { tone: "ok" },
      links: [
        { from: "leader", to: "follower1", up: true },
        { from: "leader", to: "follower2", up: true },
      ],
    });
  });

  test("keeps the name and place of a leader that is gone, and advises a promotion", async () => {
    await group.leader.stop();
    const expected =
      "leader: null down, follower1: follower not ready, follower2: follower not ready";
    const { leader, headline, warnings } = await untilOverview(expected);
    expect([leader, headline.title]).toEqual([null, "There is no leader."]);
    expect(warnings.at(-1)?.commands).toEqual([expect.stringMatching(/^kvnode promote --node /)]);
  });
});
