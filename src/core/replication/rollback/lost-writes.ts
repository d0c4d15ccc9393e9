/**
 * Runs before a node replaces its state with a newer leader's. If the old state has committed
 * writes that the new state lacks, the node first saves them to a file and warns the operator. If
 * it has reason to suspect a loss, but can't tell which writes are affected, it saves all its data.
 */

import { sha256Prefix } from "#base/encoding/hash.ts";
import { kvnodeAtNode } from "#base/text/terms.ts";
import { count, shellWord } from "#base/text/words.ts";
import { INJECTED_BUG } from "../../contracts/injected-bug.ts";
import { type OperatorFile, StorageError } from "../../contracts/interfaces/storage.ts";
import type { Entry } from "../../entries/formats/entry.ts";
import { generationOf } from "../../entries/formats/epoch.ts";
import { hasMetadata } from "../../entries/formats/value.ts";
import { isLibraryKey } from "../../entries/keys/internal-keys.ts";
import type { GroupOptions } from "../options.ts";
import type { ReplicaContents } from "../replica-contents.ts";
import {
  areForcedApart,
  areRelated,
  canDetectLosses,
  derivesFrom,
  type Fork,
  forkOf,
  hasRunApart,
  type Lineage,
} from "./history.ts";
import { type Lookup, lineOf, lostFlushIn, toSave } from "./missing-writes.ts";

/** How much is examined or saved in one turn, in UTF-16 code units. */
const PAGE_BUDGET = 256 * 1024;
/**
 * A failed save is repeated after ten times as long as it ran, within these limits. Each attempt
 * fills the disk again.
 */
const RETRY_MS_MIN = 1_000;
const RETRY_MS_MAX = 30_000;
/** A fork before the first write, which puts every write in doubt. */
const NOTHING_SHARED: Fork = { shared: 0, last: 0 };

/** The state that is about to replace this node's. */
export interface Successor extends Lineage {
  /**
   * Looks up the new state's entries. If undefined, only the history tells which writes are lost.
   */
  readonly lookup?: Lookup | undefined;
}

/** What LostWrites needs from the group that hosts it. GroupState provides it. */
export interface LostWritesHost {
  readonly kept: ReplicaContents;
  readonly lineage: Lineage;
  readonly rolledBack: boolean;
  readonly roster: { readonly removed: boolean };
  readonly options: GroupOptions;
  readonly clock: { read(): number; readonly storedOriginMs: number | undefined };
  schedule(): void;
  possibleLoss(sentence: string): void;
}

interface Rescue {
  /**
   * Identifies the old epoch and the fork, so that a new leader with the same fork causes no second
   * check.
   */
  readonly id: string;
  readonly old: ReplicaContents;
  readonly fork: Fork;
  readonly lookup: Lookup | undefined;
  /** Whether writes that are not known to be committed may have been acknowledged and lost. */
  readonly doubtsUncommitted: boolean;
  done: boolean;
  failure?: string | undefined;
}

/** What a rescue has to save. */
interface Contents {
  /** The end of the file's name, with a hash of the keys, values and versions of the writes. */
  readonly ending: string;
  readonly keys: number;
  readonly libraries: number;
}

/** A task that runs in steps, and yields the time in ms to wait before its next step. */
type Steps<Result = void> = Generator<number, Result>;

export class LostWrites {
  readonly #state: LostWritesHost;
  #rescue: Rescue | undefined;
  /**
   * The tasks that wait for their next step. They may have a file open, which `stop` must close.
   */
  readonly #paused = new Set<Steps>();

  constructor(state: LostWritesHost) {
    this.#state = state;
  }

  /** Why the file can't be written, while this node keeps its state for that reason. */
  get failure(): string | undefined {
    const rescue = this.#rescue;
    return rescue?.old.epoch === this.#state.kept.epoch ? rescue.failure : undefined;
  }

  stop(): void {
    for (const steps of this.#paused) steps.return();
  }

  /**
   * Whether the current state may be dropped now. If not, this class schedules a turn when it has
   * finished checking and saving, and the caller must then ask again.
   */
  mayDrop(successor: Successor): boolean {
    const { kept: old } = this.#state;
    if (old.epoch === 0 || old.epoch === successor.epoch || INJECTED_BUG === "lost-unsaved") {
      return true;
    }
    const plan = this.#planFor(successor);
    const id = `${old.epoch} ${plan.fork.shared} ${plan.fork.last} ${plan.doubtsUncommitted}`;
    if (this.#rescue?.id !== id) {
      this.#rescue = { id, old, ...plan, done: false };
      this.#continue(this.#rescue, this.#steps(this.#rescue));
    }
    const { done } = this.#rescue;
    // Drop the reference to the old replica, so that its memory can be freed.
    if (done) this.#rescue = undefined;
    return done;
  }

  /**
   * Whether this node's data may hold acknowledged writes that the successor lacks, although no
   * history shows that. An ordinary election keeps all of them, so a node that only lags has none.
   */
  suspectsLoss(successor: Lineage): boolean {
    const { rolledBack, roster, lineage, options } = this.#state;
    if (!options.durable || options.copy > 0 || INJECTED_BUG === "doubt-unsaved") return false;
    const areApart = areForcedApart(lineage, successor) || hasRunApart(lineage, successor);
    return rolledBack || roster.removed || areApart;
  }

  #planFor(successor: Successor): Pick<Rescue, "fork" | "lookup" | "doubtsUncommitted"> {
    const { lineage, kept } = this.#state;
    const { lookup } = successor;
    const fork = forkOf(lineage, successor);
    if (!this.suspectsLoss(successor)) return { fork, lookup, doubtsUncommitted: false };
    const own = { ...lineage, commitWatermark: kept.commitWatermark };
    const canTell = lookup ? areRelated(own, successor) : canDetectLosses(own, successor);
    if (!canTell) return { fork: NOTHING_SHARED, lookup: undefined, doubtsUncommitted: true };
    const hasDiverged = areForcedApart(lineage, successor) || !derivesFrom(successor, kept.epoch);
    return { fork, lookup, doubtsUncommitted: hasDiverged };
  }

  #continue(rescue: Rescue, steps: Steps): void {
    const step = steps.next();
    if (step.done) {
      rescue.done = true;
      return;
    }
    this.#paused.add(steps);
    this.#state.options.clock.after(step.value, () => {
      this.#paused.delete(steps);
      if (this.#rescue !== rescue || this.#state.kept.epoch !== rescue.old.epoch) {
        steps.return();
        return;
      }
      this.#continue(rescue, steps);
      if (rescue.done) this.#state.schedule();
    });
  }

  *#steps(rescue: Rescue): Steps {
    const { old, fork } = rescue;
    if (yield* this.#lacksCommitted(rescue)) yield* this.#saveOrGiveUp(rescue);
    rescue.failure = undefined;
    if (fork !== NOTHING_SHARED && Math.min(old.replica.horizon, old.commitWatermark) > fork.last) {
      this.#warn(rescue, "deletes", "They can't be saved, because their tombstones were purged.");
    }
  }

  *#saveOrGiveUp(rescue: Rescue): Steps {
    const { durable, createFile, logger, clock } = this.#state.options;
    const contents = yield* survey(rescue);
    for (;;) {
      const startedMs = clock.nowMs();
      try {
        return yield* this.#save(rescue, contents);
      } catch (error) {
        if (!(error instanceof StorageError)) throw error;
        // Without a disk, retrying would protect nothing, because a restart loses the writes too.
        if (!durable || createFile === undefined) {
          this.#warn(rescue, "writes", `They could not be saved: ${error.message}`);
          return;
        }
        if (rescue.failure === undefined) {
          logger.error("lost_writes.unsaved", { reason: error.message });
          this.#state.schedule();
        }
        rescue.failure = error.message;
        yield Math.min(RETRY_MS_MAX, Math.max(RETRY_MS_MIN, 10 * (clock.nowMs() - startedMs)));
      }
    }
  }

  /**
   * Whether the new state lacks a committed write of the old state. Uncommitted writes usually
   * prove no loss, because any election may drop them.
   */
  *#lacksCommitted(rescue: Rescue): Steps<boolean> {
    const { old, fork, lookup, doubtsUncommitted } = rescue;
    const isProven = old.commitWatermark > fork.last || doubtsUncommitted;
    if (!isProven && lookup === undefined) return false;
    // If the history proves a loss, check uncommitted entries too, because one of them may have
    // overwritten the lost committed write on this node.
    const upTo = isProven ? Number.POSITIVE_INFINITY : old.commitWatermark;
    let isFirst = true;
    const above = lookup === undefined && !doubtsUncommitted ? fork.last : fork.shared;
    for (const page of pagesOf(rescue, above, upTo)) {
      if (!isFirst) yield 0;
      isFirst = false;
      if (page.some((entry) => toSave(entry, rescue))) return true;
    }
    return false;
  }

  /**
   * Saves the missing writes to a file and warns the operator. Writes above the commit watermark
   * are saved too, because they may have been acknowledged.
   */
  *#save(rescue: Rescue, { ending, keys, libraries }: Contents): Steps {
    // A node that was killed before it dropped its state has saved the same writes already.
    const earlier = this.#state.options.savedFiles?.().find((path) => path.endsWith(ending));
    const path = earlier ?? (yield* this.#write(rescue, ending));
    const command = kvnodeAtNode("import", shellWord(path));
    const advice = `They are saved in ${path}; review them, then run: ${command}`;
    if (rescue.fork === NOTHING_SHARED) this.#state.possibleLoss(allSaved(path));
    else this.#warn(rescue, describe(keys, libraries), advice);
  }

  *#write(rescue: Rescue, ending: string): Steps<string> {
    const file = this.#createFile(ending);
    try {
      for (const { missing } of pagesToSave(rescue)) yield* this.#append(file, missing, rescue.old);
      return file.finish();
    } finally {
      file.close();
    }
  }

  *#append(file: OperatorFile, entries: readonly Entry[], { replica }: ReplicaContents): Steps {
    const { clock, options } = this.#state;
    const clockMs = clock.read();
    const originMs = clock.storedOriginMs ?? options.clock.timeOfDayMs() - clockMs;
    let text = "";
    for (const entry of entries) {
      for (const part of lineOf(entry, replica, { clockMs, originMs })) {
        text += part;
        if (text.length < PAGE_BUDGET || !hasMetadata(entry.type)) continue;
        file.append(text);
        text = "";
        yield 0;
      }
    }
    file.append(text);
    yield 0;
  }

  #createFile(ending: string): OperatorFile {
    const { createFile, copy, group, clock } = this.#state.options;
    if (createFile === undefined) throw new StorageError("this node can't write files.");
    const time = Math.floor(clock.timeOfDayMs());
    return createFile(`lost-writes-${copy > 0 ? `partition-${group}-` : ""}${time}${ending}`);
  }

  #warn({ old }: Rescue, what: string, advice: string): void {
    this.#state.possibleLoss(
      `The group elected a leader without ${what} that this node held in epoch ` +
        `${generationOf(old.epoch)} and that may have been acknowledged. ${advice}`,
    );
  }
}

/** Reads without writing, so that a restart needs no room to find that its data is saved. */
function* survey(rescue: Rescue): Steps<Contents> {
  // The order of the entries of one batch may differ after a restart, so it must not count.
  let hash = 0n;
  let total = 0;
  let libraries = 0;
  let isFirst = true;
  for (const { writes, missing } of pagesToSave(rescue)) {
    if (!isFirst) yield 0;
    isFirst = false;
    // A group that is restored or created anew uses the same versions again, so values count too.
    for (const { key, value, epoch, sequence } of writes) {
      hash ^= BigInt(sha256Prefix(`${epoch} ${sequence} ${key.length} ${key} ${value}`));
    }
    total += missing.length;
    libraries += missing.filter(({ key }) => isLibraryKey(key)).length;
  }
  return {
    ending: `-${hash.toString(16).padStart(12, "0")}.jsonl`,
    keys: total - libraries,
    libraries,
  };
}

/** Yields the lost `writes`, and the entries that restore them. A collection comes only once. */
function* pagesToSave(rescue: Rescue): Generator<Record<"writes" | "missing", Entry[]>> {
  const collections = new Set<string>();
  for (const page of pagesOf(rescue, rescue.fork.shared, Number.POSITIVE_INFINITY)) {
    const writes: Entry[] = [];
    const missing: Entry[] = [];
    for (const entry of page) {
      const lost = toSave(entry, rescue);
      if (lost === undefined) continue;
      writes.push(entry);
      if (collections.has(lost.key)) continue;
      if (hasMetadata(lost.type)) collections.add(lost.key);
      missing.push(lost);
    }
    yield { writes, missing };
  }
}

function allSaved(path: string): string {
  return (
    "This node can't tell whether the group has lost any of its writes, so it has saved all its " +
    `old data in ${path}. That data may be older than the group's, so never import it into the ` +
    "group. To look at it, import it into a separate, empty node."
  );
}

function describe(keys: number, libraries: number): string {
  const parts = libraries > 0 ? [count(libraries, "function library", "function libraries")] : [];
  if (keys > 0 || libraries === 0) parts.unshift(count(keys, "key"));
  return `${keys + libraries === 1 ? "a write" : "writes"} to ${parts.join(" and ")}`;
}

/**
 * Yields the entries with above < sequence ≤ upTo, except those that a later leader has sent. If
 * the range has a lost flush, each key that it still hides is yielded as a delete, however old.
 */
function* pagesOf({ old, fork }: Rescue, above: number, upTo: number): Generator<Entry[]> {
  const { replica, epoch } = old;
  const deleteOf = lostFlushIn(old, fork.last, upTo);
  for (let from = deleteOf === undefined ? above : 0; from < upTo;) {
    const page = replica.above(from, upTo, PAGE_BUDGET);
    const last = page.at(-1);
    if (last === undefined) return;
    yield page
      .map((entry) => deleteOf?.(entry) ?? entry)
      .filter((entry) => entry.sequence > above && entry.epoch <= epoch);
    from = last.sequence;
  }
}
