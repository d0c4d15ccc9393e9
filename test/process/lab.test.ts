/** The faults page of `kvnode cluster` injects faults into real processes. */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { isGone } from "../support/processes/kvnode-process.ts";
import { type LabCluster, startLabCluster } from "../support/processes/lab-cluster.ts";
import { hasLinux } from "../support/runner/needs.ts";
import { waitUntil } from "../support/runner/wait-until.ts";

let lab: LabCluster;

const act = (node: string, deed: string) => lab.post("/lab/node", { node, deed });
const write = (key: string, value: string) =>
  lab.post("/lab/write", { node: "leader", key, value });

/** Waits until all nodes have this value. */
async function allHold(key: string, value: string): Promise<void> {
  await waitUntil(
    async () => Object.values(await lab.see(key)).every(({ held }) => held?.value === value),
    { what: `every node to hold ${value}`, timeoutMs: 20_000 },
  );
}

/** Returns the leader's view of follower1. */
async function followerSeen(): Promise<Record<string, unknown> | undefined> {
  const { leader } = await lab.see();
  const followers = leader?.status?.followers as readonly Record<string, unknown>[];
  return followers.find(({ node }) => node === "follower1");
}

/** Whether the leader knows that follower1 has caught up. */
const leaderSeesCaughtUp = async () => (await followerSeen())?.lagEntries === 0;

describe("the faults page", () => {
  beforeAll(async () => {
    lab = await startLabCluster();
  });

  afterAll(() => lab.stop());

  test("cuts a link in one direction and leaves the other direction working", async () => {
    await write("way", "before");
    await allHold("way", "before");
    await waitUntil(leaderSeesCaughtUp, { what: "the leader to receive the acknowledgement" });
    const before = await followerSeen();
    await lab.post("/lab/link", { from: "follower1", to: "leader", cut: true });
    await write("way", "after");
    await allHold("way", "after");
    expect((await followerSeen())?.watermark).toBe(before?.watermark);
    await lab.post("/lab/heal");
    await waitUntil(leaderSeesCaughtUp, {
      what: "the leader to see that follower1 has caught up",
      timeoutMs: 20_000,
    });
  });

  test("holds back messages on a cut link until it is restored", async () => {
    await write("cut", "before");
    await allHold("cut", "before");
    await lab.post("/lab/link", { from: "leader", to: "follower1", cut: true });
    await write("cut", "after");
    await waitUntil(async () => (await lab.see("cut")).follower2?.held?.value === "after");
    // After the nodes drop the link, they cannot establish a new one.
    await waitUntil(async () => (await followerSeen())?.connected === false, {
      what: "the leader to lose follower1",
      timeoutMs: 20_000,
    });
    expect((await lab.see("cut")).follower1?.held?.value).toBe("before");
    await lab.post("/lab/heal");
    await allHold("cut", "after");
  });

  test("blocks a write that a follower forwards to a leader it cannot reach", async () => {
    const { leader, follower1 } = await lab.see();
    const forward = async (value: string) => {
      const answer = await fetch(`${follower1?.url}/via/leader/kv/passed`, {
        method: "PUT",
        body: JSON.stringify({ value }),
      });
      return ((await answer.json()) as { error?: string }).error ?? "done";
    };
    // After a failure, a node waits briefly before it reconnects.
    const passes = (value: string) => waitUntil(async () => (await forward(value)) === "done");
    for (const [from, to] of [
      ["leader", "follower1"],
      ["follower1", "leader"],
    ]) {
      await passes("before");
      await lab.post("/lab/link", { from, to, cut: true });
      expect(await forward("meanwhile")).toBe("leader_unreachable");
      await lab.post("/lab/heal");
    }
    const held = await (await fetch(`${leader?.url}/kv/passed`)).json();
    expect(held).toMatchObject({ value: "before" });
    await passes("after");
  });

  test("keeps a node isolated after it restarts", async () => {
    await lab.post("/lab/link", { from: "leader", to: "follower1", cut: true });
    await act("follower1", "kill");
    await act("follower1", "start");
    await write("anew", "there");
    await waitUntil(async () => (await lab.see("anew")).follower2?.held?.value === "there");
    expect((await followerSeen())?.connected).toBe(false);
    await lab.post("/lab/heal");
    await allHold("anew", "there");
  });

  test.if(hasLinux("/proc"))("freezes and resumes a process", async () => {
    const stateOf = (pid: number) =>
      / ([A-Z]) /.exec(readFileSync(`/proc/${pid}/stat`, "utf8"))?.[1];
    const pid = lab.pidOf("follower2");
    await act("follower2", "freeze");
    await waitUntil(() => stateOf(pid) === "T", { what: "the process to be frozen" });
    expect((await lab.see()).follower2?.state).toBe("frozen");
    await act("follower2", "thaw");
    expect(stateOf(pid)).not.toBe("T");
    expect((await lab.see()).follower2?.state).toBe("running");
  });

  test("stops and kills nodes, and keeps running without any until they restart", async () => {
    for (const [node, deed] of [
      ["leader", "kill"],
      ["follower1", "stop"],
      ["follower2", "stop"],
    ] as const) {
      await act(node, deed);
      expect((await lab.see())[node]?.state).toBe("stopped");
    }
    expect(isGone(lab.pidOf("leader"))).toBe(true);
    expect(isGone(lab.pidOf("follower2"))).toBe(true);
    await lab.post("/lab/heal");
    const states = Object.values(await lab.see()).map(({ state }) => state);
    expect(states).toEqual(["running", "running", "running"]);
  });

  test.each([
    ["a page from another site", { "sec-fetch-site": "cross-site" }],
    ["a page from another port", { "sec-fetch-site": "same-site" }],
    ["a cross-site page in an old browser", { origin: "http://other.example" }],
    ["a host name rebound to this address", { host: "other.example" }],
  ])("refuses %s", async (_name, headers) => {
    const body = '{"node":"follower1","deed":"kill"}';
    const answer = await fetch(`${lab.url}/lab/node`, { method: "POST", headers, body });
    expect(answer.status).toBe(403);
    expect((await lab.see()).follower1?.state).toBe("running");
  });

  test("also refuses reads with a foreign host name", async () => {
    const headers = { host: "other.example" };
    expect((await fetch(`${lab.url}/lab/state`, { headers })).status).toBe(403);
  });

  test.each([
    ["/lab/node", { node: "nobody", deed: "kill" }],
    ["/lab/node", { node: "leader", deed: "tickle" }],
    ["/lab/link", { from: "leader", to: "leader", cut: true }],
    ["/lab/link", { from: "leader", to: "follower1", delayMs: -1 }],
    ["/lab/write", { node: "nobody", key: "a", value: "b" }],
  ])("refuses an invalid request: %s %j", async (path, request) => {
    await expect(lab.post(path, request)).rejects.toThrow('"outcome":"refused"');
  });
});
