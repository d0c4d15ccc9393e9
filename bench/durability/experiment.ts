/**
 * One experiment: kill the leader and some followers under load, promote a survivor, and check that
 * it has every acknowledged write.
 */
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type Random, randomBelow } from "#base/random.ts";
import { Group } from "../cluster/group.ts";
import { BenchError } from "../runner/bench-error.ts";
import {
  keyFor,
  type PacedWrites,
  startPacedWrites,
  valueFor,
  type WriteOutcomes,
} from "./paced-writes.ts";
import type { LossModel } from "./theory.ts";

/**
 * What happens to a killed node: with `memory` and `disk-lost` its data is gone, and with
 * `disk-kept` it restarts with its data directory.
 */
export const MODES = ["memory", "disk-lost", "disk-kept"] as const;
export type Mode = (typeof MODES)[number];

export interface Case {
  readonly mode: Mode;
  readonly writeQuorum: number;
  /** How many nodes are killed, starting with the leader. */
  readonly nodesLost: number;
  /** Counts from 1. */
  readonly repeat: number;
}

export interface Outcome extends Case {
  readonly acknowledged: number;
  /** Acknowledged, but missing from the new leader. */
  readonly lost: number;
  readonly indeterminate: number;
  readonly indeterminateKept: number;
  readonly refused: number;
  /** Refused, but present at the new leader. */
  readonly refusedVisible: number;
  /** The election was refused as unsafe and then forced. */
  readonly forced: boolean;
}

export interface ExperimentOptions extends LossModel {
  readonly random: Random;
  readonly logDirectory: string;
}

/**
 * The leader is killed after two to three times the longest delay, so writes of every age exist.
 */
const DELAYS_BEFORE_LOSS = 2;
const CALL_MS_MAX = 20_000;
/** Responses arrive a little later than theory predicts. */
const LATENCY_EXTRA_MS = 60;

export async function runExperiment(which: Case, options: ExperimentOptions): Promise<Outcome> {
  const { mode, writeQuorum, nodesLost, repeat } = which;
  const { followers, minDelayMs, maxDelayMs } = options;
  const onDisk = mode !== "memory";
  const name = `${mode}-quorum${writeQuorum}-lost${nodesLost}-${repeat}`;
  await using ending = new AsyncDisposableStack();
  const dataDirectory = onDisk ? await mkdtemp(join(tmpdir(), "kvnode-durability-")) : undefined;
  ending.adopt(dataDirectory, async (made) => {
    if (made !== undefined) await rm(made, { recursive: true, force: true });
  });
  await using group = await Group.start({
    followers,
    numbered: true,
    writeQuorum,
    minDelayMs,
    maxDelayMs,
    dataDirectory,
    logDirectory: join(options.logDirectory, name),
  });
  const load = await startPacedWrites(group.leader, {
    writesPerSecond: options.writesPerSecond,
    connections: connectionsFor(writeQuorum, options),
  });
  await Bun.sleep(maxDelayMs * (DELAYS_BEFORE_LOSS + options.random.next()));
  const { outcomes, forced } = await loseAndPromote(group, load, which, options.random);
  return { ...which, ...outcomes, forced };
}

async function loseAndPromote(
  group: Group,
  load: PacedWrites,
  { mode, nodesLost }: Case,
  random: Random,
) {
  const slots = group.running;
  const killed = victims(slots, nodesLost, random);
  const gone = group.kill(killed);
  // If no node is killed, the election itself happens under load.
  const ended = killed.length > 0 ? load.end() : undefined;
  await gone;
  if (mode === "disk-lost") await group.removeDisks(killed);
  if (mode === "disk-kept") await group.run(killed);
  const candidates = group.running.filter((slot) => slot !== 0);
  const candidate = candidates[randomBelow(random, candidates.length)];
  if (candidate === undefined) throw new BenchError("No node is left to promote.");
  const { forced } = await promote(group.addressOf(candidate));
  const outcomes = await (ended ?? load.end());
  return { outcomes: await compare(group.addressOf(candidate), outcomes), forced };
}

/** The leader and some randomly chosen followers. */
function victims(slots: readonly number[], count: number, random: Random): number[] {
  if (count === 0) return [];
  const followers = slots.filter((slot) => slot !== 0);
  const drawn = Array.from({ length: count - 1 }, () =>
    followers.splice(randomBelow(random, followers.length), 1),
  );
  return [0, ...drawn.flat()];
}

function connectionsFor(writeQuorum: number, model: LossModel): number {
  const { minDelayMs, maxDelayMs, followers, writesPerSecond } = model;
  const spreadMs = maxDelayMs - minDelayMs;
  const latencyMs = minDelayMs + (spreadMs * writeQuorum) / (followers + 1) + LATENCY_EXTRA_MS;
  return Math.ceil((writesPerSecond * latencyMs) / 1000);
}

/** Compares the outcomes that the clients received with the new leader's data. */
async function compare(leader: string, outcomes: WriteOutcomes) {
  const response = await fetch(`${leader}/dump`, { signal: AbortSignal.timeout(CALL_MS_MAX) });
  const dump = (await response.json()) as Record<string, { value: unknown } | undefined>;
  const isThere = (write: number) => dump[keyFor(write)]?.value === valueFor(write);
  const kept = (writes: readonly number[]) => writes.filter(isThere).length;
  return {
    acknowledged: outcomes.acknowledged.length,
    lost: outcomes.acknowledged.length - kept(outcomes.acknowledged),
    indeterminate: outcomes.indeterminate.length,
    indeterminateKept: kept(outcomes.indeterminate),
    refused: outcomes.refused.length,
    refusedVisible: kept(outcomes.refused),
  };
}

const PROMOTE_MS_MAX = 15_000;
const PROMOTED_MS_MAX = 30_000;
const RETRY_MS = 100;

/** Works like `kvnode promote`, and uses force only if the election is refused as unsafe. */
async function promote(address: string): Promise<{ readonly forced: boolean }> {
  const deadline = performance.now() + PROMOTED_MS_MAX;
  let force = false;
  let reason = "no response";
  while (performance.now() < deadline) {
    const answer = await requestPromotion(address, force);
    if (answer.ok) return { forced: force };
    reason = answer.message;
    if (answer.missing > 0) force = true;
    else await Bun.sleep(RETRY_MS);
  }
  throw new BenchError(`${address} did not become the leader: ${reason}`);
}

interface Answer {
  readonly ok: boolean;
  readonly message: string;
  /** How many votes an unsafe election lacks; 0 for any other error. */
  readonly missing: number;
}

async function requestPromotion(address: string, force: boolean): Promise<Answer> {
  try {
    const response = await fetch(`${address}/admin/promote`, {
      method: "POST",
      body: JSON.stringify({ force }),
      signal: AbortSignal.timeout(PROMOTE_MS_MAX),
    });
    const { error, message, missing } = (await response.json()) as Record<string, unknown>;
    const unsafe = error === "unsafe" && Array.isArray(missing) ? missing.length : 0;
    return { ok: response.ok, message: String(message), missing: unsafe };
  } catch (error) {
    return { ok: false, message: String(error), missing: 0 };
  }
}
