/** Kills many leaders in a row with the shipped settings, and measures how long writes pause. */
import { max, median, sum } from "simple-statistics";
import { Group } from "../cluster/group.ts";
import { inPart } from "../runner/figures.ts";
import { toRows } from "../runner/samples.ts";
import type { Session } from "../runner/session.ts";
import { FOUR_WORKERS, PartitionedCluster } from "./cluster.ts";
import { longestGapMs } from "./failover.ts";
import { startPartitionWriters, unacknowledgedIn } from "./partition-writers.ts";

interface Target {
  readonly name: string;
  readonly addresses: readonly string[];
  readonly partitions: number;
  /** Between two writes to a partition. A measured pause includes it. */
  readonly pauseMs: number;
  /** Returns an index into `addresses`. */
  victim(round: number): Promise<number>;
  kill(victim: number): Promise<void>;
  /** Resolves when the node has caught up. */
  restart(victim: number): Promise<void>;
  until(what: string, condition: () => Promise<boolean>): Promise<unknown>;
}

export async function measureGroupPauses(session: Session, directory: string, kills: number) {
  await using group = await Group.start({
    followers: 2,
    writeQuorum: 1,
    numbered: true,
    failoverTimeout: "2s",
    dataDirectory: directory,
    logDirectory: session.bench.logDirectory,
  });
  await group.upgraded();
  await measurePauses(session, kills, {
    name: "group-pauses",
    addresses: group.addresses,
    partitions: 1,
    pauseMs: 5,
    victim: async () => (await group.findLeader()).slot,
    kill: (slot) => group.kill([slot]),
    async restart(slot) {
      await group.run([slot]);
      await group.ready(slot);
      await group.synced();
    },
    until: (what, condition) => group.until(what, condition),
  });
}

export async function measureClusterPauses(session: Session, directory: string, kills: number) {
  const options = { ...FOUR_WORKERS, directory, durable: true };
  await using cluster = await PartitionedCluster.start(options);
  await measurePauses(session, kills, {
    name: "cluster-pauses",
    addresses: cluster.addresses,
    partitions: options.partitions,
    pauseMs: 100,
    victim: async (round) => round % options.workers,
    kill: (worker) => cluster.kill(worker),
    async restart(worker) {
      cluster.launch(worker);
      await cluster.waitUntilBalanced();
    },
    until: (what, condition) => cluster.until(what, condition),
  });
}

async function measurePauses({ results }: Session, kills: number, target: Target): Promise<void> {
  const rounds = [];
  for (let round = 1; round <= kills; round++) {
    const victim = await target.victim(round);
    const addresses = target.addresses.toSpliced(victim, 1);
    const { logs, end } = startPartitionWriters({ ...target, addresses, prefix: `kill-${round}` });
    // The first acknowledgment may have been under way already.
    const untilWritten = (sinceMs = performance.now()) =>
      target.until("every partition to accept writes", async () =>
        logs.every(({ atMs }) => (atMs.at(-2) ?? 0) > sinceMs),
      );
    await using _ = { [Symbol.asyncDispose]: async () => void (await end()) };
    await untilWritten();
    const killedAtMs = performance.now();
    await target.kill(victim);
    await untilWritten();
    const gapsMs = logs.map(({ atMs }) => longestGapMs(atMs, killedAtMs, performance.now()));
    const pauseMs = Math.round(max(gapsMs));
    const failed = unacknowledgedIn(await end());
    rounds.push({ round, pauseMs, failed });
    console.error(`${target.name}, kill ${round}: ${pauseMs} ms, ${failed} failed writes`);
    await target.restart(victim);
  }
  const figure = inPart(target.name);
  const seconds = rounds.map(({ pauseMs }) => pauseMs / 1000);
  results.csv[target.name] = toRows(rounds);
  results.figures.push(
    figure("pause, median", median(seconds), "s", { digits: 2 }),
    figure("pause, maximum", max(seconds), "s", { digits: 2 }),
    figure("failed writes", sum(rounds.map(({ failed }) => failed))),
  );
}
