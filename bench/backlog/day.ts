/** Runs a library's day with a backlog on a new store, for the benchmark and the tests. */
import { join } from "node:path";
import { freePorts, HOST } from "../../test/support/processes/free-port.ts";
import { succeeds } from "../../test/support/runner/needs.ts";
import { Group } from "../cluster/group.ts";
import { PYTHON } from "../queue/application.ts";
import { BenchError } from "../runner/bench-error.ts";
import { bullmq } from "./bullmq.ts";
import type { Scenario, Step } from "./step.ts";

const QUIET_MS = 1_000;

export const LIBRARIES = {
  bullmq: { title: "BullMQ", needs: "bullmq", isInstalled: () => true, scenario: bullmq },
  rq: {
    title: "RQ",
    needs: "redis-py and RQ, in python3 or TEST_PYTHON",
    isInstalled: () => succeeds(PYTHON, "-c", "import redis, rq"),
    scenario: program(PYTHON, "rq_backlog.py"),
  },
  sidekiq: {
    title: "Sidekiq",
    needs: "ruby-sidekiq",
    isInstalled: () => succeeds("ruby", "-e", "gem 'sidekiq'"),
    scenario: program("ruby", "sidekiq_backlog.rb"),
  },
};

function program(interpreter: string, file: string): Scenario {
  return async function* (port, jobs) {
    const words = [join(import.meta.dir, file), `redis://${HOST}:${port}`, String(jobs)];
    await using child = Bun.spawn([interpreter, ...words], { stderr: "pipe" });
    const [output, errors] = await Promise.all([child.stdout.text(), child.stderr.text()]);
    for (const line of output.match(/^\{.*/gm) ?? []) yield JSON.parse(line) as Step;
    if ((await child.exited) !== 0) throw new BenchError(errors);
  };
}

/** Runs at the leader of three nodes. Throws BenchError after an election, or if they differ. */
export async function* onKvnode(scenario: Scenario, jobs: number, logDirectory: string) {
  const ports = freePorts(3);
  await using group = await Group.start({
    followers: 2,
    writeQuorum: 1,
    numbered: true,
    logDirectory,
    failoverTimeout: "2s",
    settingsOf: (slot) => ({ REDIS_PORT: String(ports[slot]) }),
  });
  await group.upgraded();
  const { slot, epoch } = await group.findLeader();
  yield* scenario(ports[slot] ?? 0, jobs);
  // The members of the deleted jobs are removed in the background, which leaves tombstones.
  let busyAt = performance.now();
  await group.until("the cleanup to end", async () => {
    if ((await group.statusOf(slot))?.tombstones !== 0) busyAt = performance.now();
    return performance.now() - busyAt > QUIET_MS;
  });
  await group.equal();
  if ((await group.findLeader()).epoch !== epoch) {
    throw new BenchError(`The backlog caused an election; see the logs in ${logDirectory}.`);
  }
}
