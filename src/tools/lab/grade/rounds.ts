/** Runs the checks and the assignment's experiment, in one round for each quorum. */
import { CommandError } from "#base/exit-code.ts";
import { meanOfKth } from "#base/order-statistic.ts";
import { duration } from "#base/words.ts";
import { printNote } from "../../cli/io/output.ts";
import { awaitNode, delaysInMs, findRoutes } from "./discovery.ts";
import { isOk } from "./exchange.ts";
import * as faults from "./fault-checks.ts";
import type { Grade } from "./findings.ts";
import * as healthy from "./healthy-checks.ts";
import { fresh, type Probe } from "./probe.ts";
import { untestable } from "./system.ts";

const TOO_SLOW =
  "Sends may be queuing for a pool of threads or connections, or the machine is busy. Both " +
  "flatten the plot and can hide bugs: use a larger pool, an idle machine, or a longer delay.";
const TOO_FAST = "Such fast writes can hide bugs: check that each send is delayed, or delay more.";

export async function runRounds(probe: Probe): Promise<void> {
  const { system, findings, signal } = probe;
  const isThorough = (quorum: number) => [system.quorums[0], 1, 3].includes(quorum);
  for (const [at, quorum] of system.quorums.entries()) {
    try {
      probe.quorum = findings.quorum = quorum;
      await start(probe);
      await runRound(probe, isThorough(quorum));
    } catch (error) {
      const isLate = signal.reason?.name === "TimeoutError";
      if (!isLate && (signal.aborted || !(error instanceof CommandError))) throw error;
      const late = "The grader reached its time limit. Raise it, as in --time-limit 10m.";
      const reason = isLate ? late : (error as Error).message;
      if (!probe.routes.read) throw untestable(reason);
      const left = isLate ? system.quorums.slice(at) : [quorum];
      findings.interrupt(left, reason, !isLate || left.some(isThorough));
      if (isLate) break;
    }
  }
  const isFull = system.quorums.every((quorum) => quorum === system.followers.length);
  if (isFull) findings.notes.push("A full quorum hides dropped sends. Test a lower one too.");
  const note = noteOnLatency(findings.latency, system.delayMs);
  if (note !== undefined) findings.notes.push(note);
}

/** Explains the first mean that is far from the theory. */
export function noteOnLatency(latency: Grade["latency"], delayMs: number): string | undefined {
  for (const { quorum, meanMs, theoryMs } of latency) {
    const took = `At quorum ${quorum}, writes took ${duration(meanMs)} on average`;
    const facts = `${took}, but the delay (--delay) predicts ${duration(theoryMs)}.`;
    if (meanMs > theoryMs + delayMs / 2) return `${facts} ${TOO_SLOW}`;
    if (meanMs < Math.max(delayMs / 20, 10)) return `${facts} ${TOO_FAST}`;
  }
  return undefined;
}

async function start(probe: Probe): Promise<void> {
  const { system, quorum, signal } = probe;
  signal.throwIfAborted();
  printNote(`Quorum ${quorum}: waiting for the nodes.`);
  probe.paceMs = system.delayMs;
  await system.start(quorum, signal);
  const nodes = [system.leader, ...system.followers];
  const replies = await Array.fromAsync(nodes, (node) => awaitNode(probe, node));
  if (!probe.routes.read) await findRoutes(probe, replies);
  if (system.delayUnit !== "unknown") return;
  system.delayUnit = (await delaysInMs(probe)) ? "ms" : "s";
  await start(probe);
}

async function runRound(probe: Probe, isThorough: boolean): Promise<void> {
  const { system, findings, quorum } = probe;
  const canRead = probe.routes.followerRead !== "";
  printNote(`Quorum ${quorum}: writing, and comparing the replicas.`);
  const succeeds = await healthy.checkWrites(probe);
  await healthy.checkDelivery(probe, isThorough ? 8 : 3);
  if (canRead && !findings.resultOf("leader-only")) await healthy.checkLeaderOnly(probe);
  // At the full quorum no send can be dropped, which tells the two causes of divergence apart.
  const isTelling = [system.quorums[0], 3, system.followers.length].includes(quorum) && canRead;
  if (isTelling && !findings.blames("convergence")) await healthy.checkConvergence(probe);
  if (!succeeds) return;
  await measureLatency(probe);
  if (system.faults.includes("freeze") && isThorough) {
    printNote(`Quorum ${quorum}: pausing followers.`);
    await probe.recover();
    if (!findings.resultOf("concurrency")) await faults.checkConcurrency(probe);
    await faults.checkQuorum(probe);
    await faults.checkEarlyAnswer(probe);
  }
  // These come last, because a system may never recover from them.
  const canRestart = canRead && system.faults.includes("kill");
  if (canRestart && !findings.resultOf("catch-up")) await faults.checkCatchUp(probe);
  if (!findings.resultOf("keys")) await healthy.checkKeys(probe);
}

/** 100 writes, ten at once, over ten keys. A system that queues them gets fewer. */
async function measureLatency(probe: Probe): Promise<void> {
  const { system, quorum } = probe;
  const untilMs = performance.now() + 2_000 + 10 * system.delayMs;
  let [writes, totalMs] = [0, 0];
  const client = async (key = fresh().key) => {
    for (let sent = 0; sent < 10 && performance.now() < untilMs; sent++) {
      const write = await probe.write(fresh(key));
      if (isOk(write)) [writes, totalMs] = [writes + 1, totalMs + write.tookMs];
    }
  };
  await Promise.all(Array.from({ length: 10 }, () => client()));
  const delays = { count: system.followers.length, from: 0, to: system.delayMs };
  const theoryMs = meanOfKth(delays, quorum);
  if (writes) probe.findings.latency.push({ quorum, writes, meanMs: totalMs / writes, theoryMs });
}
