/** Runs the checks and the assignment's experiment, in one round for each quorum. */
import { CommandError } from "#base/exit-code.ts";
import { printNote } from "../../cli/io/output.ts";
import { awaitNode, delaysInMs, findRoutes } from "./discovery.ts";
import { checkCatchUp, checkConcurrency, checkEarlyAnswer, checkQuorum } from "./fault-checks.ts";
import {
  checkConvergence,
  checkDelivery,
  checkKeys,
  checkLeaderOnly,
  checkWrites,
} from "./healthy-checks.ts";
import { measureLatency, noteOnLatency } from "./latency.ts";
import type { Probe } from "./probe.ts";
import { type System, untestable } from "./system.ts";

const LOWEST_QUORUM = 1;
/** A majority of the assignment's five followers. */
const MIDDLE_QUORUM = 3;

/** How many writes the check of delivery follows in a thorough round, and in any other. */
const THOROUGH_DELIVERY_WRITES = 8;
const QUICK_DELIVERY_WRITES = 3;

const OUT_OF_TIME = "The grader reached its time limit. Raise it, as in --time-limit 10m.";
const ONLY_FULL_QUORUM = "A quorum of all followers hides dropped sends. Test a lower one too.";

export async function runRounds(probe: Probe): Promise<void> {
  const { system, findings, signal } = probe;
  for (const [index, quorum] of system.quorums.entries()) {
    probe.quorum = quorum;
    findings.quorum = quorum;
    try {
      await startNodes(probe);
      await runRound(probe);
    } catch (error) {
      if (signal.reason?.name === "TimeoutError") {
        const untested = system.quorums.slice(index);
        const isEssential = untested.some((each) => isThorough(system, each));
        interrupt(probe, untested, OUT_OF_TIME, isEssential);
        break;
      }
      // A stop by the user, or a bug in the grader, says nothing about the solution.
      if (signal.aborted || !(error instanceof CommandError)) throw error;
      interrupt(probe, [quorum], error.message, true);
    }
  }
  addNotes(probe);
}

/** Only a thorough round pauses followers. */
function isThorough(system: System, quorum: number): boolean {
  return [system.quorums[0], LOWEST_QUORUM, MIDDLE_QUORUM].includes(quorum);
}

/** Throws if no routes have been found, because then nothing at all was tested. */
function interrupt(probe: Probe, quorums: number[], reason: string, isEssential: boolean): void {
  if (!probe.routes.read) throw untestable(reason);
  probe.findings.interrupt(quorums, reason, isEssential);
}

function addNotes({ system, findings }: Probe): void {
  if (system.quorums.every((quorum) => quorum === system.followers.length)) {
    findings.notes.push(ONLY_FULL_QUORUM);
  }
  const latencyNote = noteOnLatency(findings.latency, system.delayMs);
  if (latencyNote !== undefined) findings.notes.push(latencyNote);
}

async function startNodes(probe: Probe): Promise<void> {
  const { system, quorum, signal } = probe;
  signal.throwIfAborted();
  printNote(`Quorum ${quorum}: waiting for the nodes.`);
  probe.paceMs = system.delayMs;
  await system.start(quorum, signal);

  const apiDocuments: string[] = [];
  for (const node of [system.leader, ...system.followers]) {
    apiDocuments.push(await awaitNode(probe, node));
  }
  if (!probe.routes.read) await findRoutes(probe, apiDocuments);

  if (system.delayUnit === "unknown") {
    // These nodes run with a trial delay. Once its unit is known, they get the real one.
    system.delayUnit = (await delaysInMs(probe)) ? "ms" : "s";
    await startNodes(probe);
  }
}

async function runRound(probe: Probe): Promise<void> {
  const { system, findings, quorum } = probe;
  const thorough = isThorough(system, quorum);

  printNote(`Quorum ${quorum}: writing, and comparing the replicas.`);
  const writesSucceed = await checkWrites(probe);
  await checkDelivery(probe, thorough ? THOROUGH_DELIVERY_WRITES : QUICK_DELIVERY_WRITES);
  if (probe.canReadFollowers) {
    if (!findings.resultOf("leader-only")) await checkLeaderOnly(probe);
    if (needsConvergenceCheck(probe)) await checkConvergence(probe);
  }
  if (!writesSucceed) return;

  await measureLatency(probe);
  if (thorough && system.faults.includes("freeze")) await runPauseChecks(probe);

  // These come last, because a system may never recover from them.
  const canTestRestart = probe.canReadFollowers && system.faults.includes("kill");
  if (canTestRestart && !findings.resultOf("catch-up")) await checkCatchUp(probe);
  if (!findings.resultOf("keys")) await checkKeys(probe);
}

function needsConvergenceCheck({ system, findings, quorum }: Probe): boolean {
  if (findings.blames("convergence")) return false;
  // At the full quorum no send can be dropped, which tells the two causes of divergence apart.
  const fullQuorum = system.followers.length;
  return [system.quorums[0], MIDDLE_QUORUM, fullQuorum].includes(quorum);
}

async function runPauseChecks(probe: Probe): Promise<void> {
  printNote(`Quorum ${probe.quorum}: pausing followers.`);
  await probe.recover();
  if (!probe.findings.resultOf("concurrency")) await checkConcurrency(probe);
  await checkQuorum(probe);
  await checkEarlyAnswer(probe);
}
