/** Forces the promotion of a real follower in the middle of its catch-up. */
import { expect, test } from "bun:test";
import { createSeededRandom } from "#playground/simulation/seeded-random.ts";
import { CuttingProxy } from "../../support/faults/cutting-proxy.ts";
import { freePorts } from "../../support/processes/free-port.ts";
import { type GroupNode, runKvnode } from "../../support/processes/kvnode-process.ts";
import { SEED } from "../../support/runner/seed.ts";
import { waitUntil } from "../../support/runner/wait-until.ts";
import { dial, hasRedis, redisNodes } from "../nodes.ts";
import { times, Wire } from "../wire.ts";
import { differences, Workload } from "./after-loss.ts";

/** Each is about a page of catch-up, so a page ends between any two steps of the workload. */
const [FILLERS, FILLER_BYTES] = [12, 300_000];

export function testForcedPromotions(rounds: number): void {
  const { nodes, directory } = redisNodes();
  const [redisPort = 0] = freePorts(1);
  let redis: Promise<void> | undefined;

  async function promoted(workload: Workload): Promise<GroupNode> {
    using proxy = new CuttingProxy();
    const [port = 0] = freePorts(1);
    const address = await proxy.listen(port);
    const follower = nodes.start({ ROLE: "follower", PORT: String(port), ADDRESS: address });
    const leader = nodes.start({ FOLLOWERS: address, WRITE_QUORUM: "0" });
    const isUpgraded = async () => (await nodes.ask(follower, "GET /status")).body.upgraded;
    await waitUntil(isUpgraded, { what: "the newest feature level" });
    using old = dial(leader);
    await old.pipelined([`RPUSH jobs ${times(200, String).join(" ")}`, ...workload.take(120)]);
    expect(await old.ask("WAIT 1 0")).toBe(":1\r\n");

    proxy.bytesLeft = 0;
    await old.ask(`RPUSH jobs ${times(800, (at) => 200 + at).join(" ")}`);
    for (let filler = 0; filler < FILLERS; filler++) {
      await old.pipelined([...workload.take(6), `SET filler${filler} ${"x".repeat(FILLER_BYTES)}`]);
    }
    await old.ask("RPUSH jobs last");
    proxy.cut();
    proxy.bytesLeft = 2 * FILLER_BYTES + workload.below((FILLERS - 2) * FILLER_BYTES);
    // Writes that go on during the catch-up overtake its pages.
    for (let left = workload.below(20); left > 0; left--) await old.pipelined(workload.take(1));
    await waitUntil(() => proxy.bytesLeft <= 0, { what: "the catch-up" });
    await leader.stop("SIGKILL");

    const refused = await runKvnode(["promote", "--node", follower.url]);
    expect(refused.stderr).toContain("in the middle of a catch-up");
    const forced = await runKvnode(["promote", "--node", follower.url, "--force-unclean"]);
    expect(forced.code).toBe(0);
    return follower;
  }

  test.if(hasRedis()).each(times(rounds, (at) => 1_000 * SEED + at))(
    "after a forced promotion, the contents behave like a copy in Redis (seed %d)",
    async (seed) => {
      redis ??= nodes.redisServer(redisPort, directory());
      await redis;
      const workload = new Workload(createSeededRandom(seed));
      const winner = await promoted(workload);
      using store = dial(winner);
      using copy = new Wire(redisPort);
      await copy.ask("FLUSHALL");
      expect(await store.ask(`EXISTS filler${FILLERS - 1}`)).toBe(":0\r\n");
      const [ours, theirs] = [store.ask.bind(store), copy.ask.bind(copy)];
      expect(await differences(ours, theirs, workload.take(200))).toEqual([]);

      await store.ask("RPUSH jobs new");
      const jobs: string[] = (await store.ask("LPOP jobs 2000")).match(/^\w+/gm) ?? [];
      expect(jobs).toEqual([...times(Math.max(200, jobs.length - 1), String), "new"]);
      const { stdout, stderr } = await runKvnode(["status", "--node", winner.url]);
      expect(stdout + stderr).toMatch(/The election repaired \d+ key/);
      expect(winner.stdout() + winner.stderr()).toMatch(/"key":"jobs".*key\.repaired/);
      await winner.stop();
    },
  );
}
