/**
 * `POST /pull`: updates this worker's replicas with the keys that another worker has newer.
 *
 * Replicated entries are never copied outside the protocol. An entry that no primary has sent here
 * may have been discarded by an election, and copying it would resurrect a dead value. Replicas
 * catch up on their own, so this only finds what the source has newer and waits for it to arrive.
 * Only entries that were injected into the source are copied directly.
 */

import type { ForwardPort, Sent } from "../api/forward-port.ts";
import { partitionIn } from "../api/placement.ts";
import type { Clock } from "../base/clock.ts";
import { KvError, refusal } from "../base/errors.ts";
import { withoutHttps } from "../base/loopback.ts";
import type { Entry } from "../entries/entry.ts";
import { generationOf } from "../entries/epoch.ts";
import { toJson } from "../entries/value.ts";
import type { Version } from "../entries/version.ts";
import type { Node } from "../replication/node.ts";

const POLL_INTERVAL_MS = 20;

/** Which workers hold which partitions. */
export interface PullMap {
  readonly cluster: Parameters<typeof partitionIn>[0] | undefined;
  readonly assignments: ReadonlyMap<number, Record<"members" | "learners" | "retained", Places>>;
}

type Places = readonly { readonly worker: string; readonly address: string }[];

export interface PullOptions {
  readonly node: Node;
  readonly map: PullMap;
  readonly forward: ForwardPort;
  readonly clock: Clock;
  /** How long to wait for the newer entries to arrive. */
  readonly timeoutMs: number;
}

/** Resolves to the number of keys that were updated here. */
export async function pull(
  options: PullOptions,
  asked: { readonly source: string; readonly keys: readonly string[] | undefined },
): Promise<number> {
  const { node, clock, timeoutMs } = options;
  const to = addressOf(options, asked.source);
  const newer: Entry[] = [];
  for await (const entries of fetchEntries(options, to, asked.keys)) {
    for (const entry of entries) {
      const group = copyFor(options, entry.key);
      // A primary already has everything, and accepts no injected entries.
      const isWanted = group !== undefined && group.leader === undefined;
      if (isWanted && isNewer(entry, group.replica.get(entry.key))) {
        newer.push(entry);
      }
    }
  }
  await Promise.all(newer.filter(({ epoch }) => epoch === 0).map((entry) => put(options, entry)));
  const deadlineMs = clock.nowMs() + timeoutMs;
  const arrived = () =>
    newer.filter((entry) => !isNewer(entry, copyFor(options, entry.key)?.replica.get(entry.key)));
  while (arrived().length < newer.length && clock.nowMs() < deadlineMs && !node.stopping) {
    await new Promise<void>((resolve) => clock.after(POLL_INTERVAL_MS, resolve));
  }
  return arrived().length;
}

function copyFor({ node, map }: PullOptions, key: string) {
  const { cluster } = map;
  return cluster === undefined ? undefined : node.groups.get(partitionIn(cluster, key));
}

/** The source must be in this cluster. Otherwise a client could make this node request any URL. */
function addressOf({ map, node }: PullOptions, source: string): string {
  const wanted = withoutHttps(source).replace(/\/+$/, "");
  for (const { members, learners, retained } of map.assignments.values()) {
    for (const { worker, address } of [...members, ...learners, ...retained]) {
      if ((worker === wanted || address === wanted) && worker !== node.settings.nodeId) {
        return address;
      }
    }
  }
  throw refusal(
    "not_member",
    `${JSON.stringify(source.slice(0, 200))} is not another worker that holds replicas in ` +
      "this cluster; give the URL or the ID of one.",
    { source: source.slice(0, 200) },
  );
}

/** Fetches one partition at a time, so that at most one is duplicated in memory. */
async function* fetchEntries(
  options: PullOptions,
  to: string,
  keys: readonly string[] | undefined,
): AsyncGenerator<readonly Entry[]> {
  const { forward, node } = options;
  if (keys === undefined) {
    for (const partition of [...node.groups.keys()]) {
      yield answerOf(await forward.dump(to, partition), to) ?? [];
    }
    return;
  }
  for (const key of keys) {
    if (copyFor(options, key) !== undefined) {
      const entry = answerOf(await forward.read(to, key, "local"), to);
      yield entry === undefined ? [] : [entry];
    }
  }
}

/** Returns undefined if the source does not have the data. */
function answerOf<T>(sent: Sent<T>, to: string): T | undefined {
  if (sent.kind === "answer") {
    return sent.answer;
  }
  if (sent.kind === "error") {
    if (sent.error.code === "not_member" || sent.error.code === "recovering") {
      return undefined;
    }
    throw sent.error;
  }
  throw new KvError({
    code: "worker_unreachable",
    message: `The worker at ${to} is not responding; check that it is running.`,
    details: { source: to },
  });
}

async function put(options: PullOptions, entry: Entry): Promise<void> {
  const group = copyFor(options, entry.key);
  if (group !== undefined && group.leader === undefined && entry.value !== undefined) {
    await group.putManually({
      key: entry.key,
      value: toJson(entry).value,
      version: entry.sequence,
    });
  }
}

/** Compares generations, because the HTTP API does not expose the fractional part of an epoch. */
function isNewer(one: Version, other: Version | undefined): boolean {
  if (other === undefined) {
    return true;
  }
  const difference = generationOf(one.epoch) - generationOf(other.epoch);
  return difference > 0 || (difference === 0 && one.sequence > other.sequence);
}
