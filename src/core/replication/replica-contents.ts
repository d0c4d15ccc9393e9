/**
 * What a replica holds, and how it is loaded from storage. A Node loads its replicas in its
 * constructor, unless the process has loaded them in advance, in steps between which it can answer
 * health checks.
 */

import { invariant } from "#base/invariant.ts";
import { INJECTED_BUG } from "../contracts/injected-bug.ts";
import type { StoredGroup } from "../contracts/interfaces/storage.ts";
import type { Entry } from "../entries/formats/entry.ts";
import { entrySizeOf, isTombstone } from "../entries/formats/packed-entry.ts";
import { Replica } from "../entries/replica.ts";

/** The size of one loading step, which takes about a millisecond. */
const STEP = { entries: 256, bytes: 256 * 1024 };

export interface LoadStep {
  readonly entries: number;
  readonly bytes: number;
}

/** Stored entries that are already in a replica. */
export class LoadedEntries implements Iterable<Entry> {
  /** The highest sequence number among the entries. */
  readonly newest: number;
  #replica: Replica | undefined;

  constructor(replica: Replica) {
    this.newest = replica.newest;
    this.#replica = replica;
  }

  /**
   * Returns the replica, only once. This object stays in the group's options, and must not keep the
   * replica in memory after another one has replaced it.
   */
  take(): Replica {
    const replica = this.#replica;
    invariant(replica !== undefined, "stored entries are read once");
    this.#replica = undefined;
    return replica;
  }

  [Symbol.iterator](): Iterator<Entry> {
    return this.take().all();
  }
}

/** Loads the entries in steps, and returns them in a form that `contentsOf` need not load again. */
export function* loadInSteps(
  stored: Pick<StoredGroup, "entries" | "file" | "removed">,
): Generator<LoadStep, LoadedEntries> {
  const { entries, file, removed = [] } = stored;
  const replica = new Replica();
  replica.deferIndexes(file === undefined ? "key" : "none");
  // The files of release 1.0.0-rc.2 have their removals at their end.
  const put = (entry: Entry) =>
    entry.epoch === 0 && isTombstone(entry) ? replica.forget(entry.key) : replica.apply(entry);
  if (file !== undefined) {
    yield* loading(file, replica, put);
    if (INJECTED_BUG !== "file-revives") yield* loading(removed, replica, put);
  }
  yield* loading(entries, replica, (entry) => replica.replace(entry));
  for (const _ of replica.indexing()) yield { entries: 0, bytes: 0 };
  return new LoadedEntries(replica);
}

function* loading(stored: Iterable<Entry>, replica: Replica, put: (entry: Entry) => void) {
  const rest = stored[Symbol.iterator]();
  const next = () => loadStep(rest, replica, put);
  for (let step = next(); step.entries > 0; step = next()) yield step;
}

function loadStep(rest: Iterator<Entry>, replica: Replica, put: (entry: Entry) => void): LoadStep {
  const entries: Entry[] = [];
  let bytes = 0;
  while (entries.length < STEP.entries && bytes < STEP.bytes) {
    const next = rest.next();
    if (next.done) break;
    entries.push(next.value);
    bytes += entrySizeOf(next.value);
  }
  replica.prefetch(entries);
  for (const entry of entries) put(entry);
  return { entries: entries.length, bytes };
}

/** A replica's entries, their origin and how complete they are. */
export interface ReplicaContents {
  /** The epoch of the leader that the state comes from; 0 if the replica is empty. */
  readonly epoch: number;
  readonly replica: Replica;
  /** The replica has everything up to this sequence number. */
  readonly watermark: number;
  /** Everything up to this sequence number is known to be committed. */
  readonly commitWatermark: number;
  /** Set while a catch-up is partly applied, so that the replica may hold part of a batch. */
  readonly partlyApplied?: boolean;
}

export function loadAtOnce(stored: StoredGroup): LoadedEntries {
  if (stored.entries instanceof LoadedEntries) return stored.entries;
  const steps = loadInSteps(stored);
  let step = steps.next();
  while (!step.done) step = steps.next();
  return step.value;
}

export function contentsOf(stored: StoredGroup): ReplicaContents {
  const { record } = stored;
  const replica = loadAtOnce(stored).take();
  const { syncedEpoch: epoch, watermark, commitWatermark, partlyApplied = false } = record;
  replica.removals.keys.raise((record.rolledBack ?? record).watermark);
  replica.raiseHorizon(record.horizon ?? 0);
  // Loading marks the keys as changed, although no client wrote them. Undo that.
  replica.takeChangedKeys();
  return { epoch, replica, watermark, commitWatermark, partlyApplied };
}
