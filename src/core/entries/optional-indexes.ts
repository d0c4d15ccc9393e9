/**
 * The two indexes that a replica updates only while something reads them, and the readers that wait
 * for one to be built; see DESIGN.md.
 */
import type { Step, Task, TaskRunner } from "#base/work/tasks.ts";
import type { IndexedStore } from "./indexed-store.ts";

export type OptionalIndex = "keyOrder" | "versions";

/** A build ends by itself, and needs nothing but its replica. */
const UNOWNED = { hasEnded: false };

export class OptionalIndexes {
  readonly #data: () => IndexedStore;
  /** The indexes that are being built, in order of request, and their waiting readers. */
  readonly #waiting = new Map<OptionalIndex, Set<() => void>>();
  #task: Task | undefined;

  constructor(data: () => IndexedStore) {
    this.#data = data;
  }

  /** Whether client keys can be read in order now, without a long pause. */
  get hasKeyOrder(): boolean {
    return this.#data().store.unordered.size === 0;
  }

  /** Whether the entries above this sequence number can be read now, without a long pause. */
  hasVersionsAbove(sequence: number): boolean {
    return this.#data().byVersion.floor <= sequence;
  }

  /** Builds the index in the pacer's steps, and then calls `ready`, never within this call. */
  whenBuilt(index: OptionalIndex, pacer: TaskRunner, ready?: () => void): void {
    const readers = this.#waiting.getOrInsert(index, new Set());
    if (ready !== undefined) readers.add(ready);
    this.#task ??= pacer.task(UNOWNED, "bulk", (step) => this.#work(step, pacer));
    this.#task.wake();
  }

  /** Returns undefined if the keys are in order already. */
  untilKeyOrder(pacer: TaskRunner): Promise<void> | undefined {
    if (this.hasKeyOrder) return undefined;
    return new Promise((resolve) => this.whenBuilt("keyOrder", pacer, resolve));
  }

  /** Reads the key order without keeping it in use. Returns undefined if the order is missing. */
  glance<T>(read: () => T): T | undefined {
    return this.hasKeyOrder ? this.#data().store.unordered.demand.ignore(read) : undefined;
  }

  /**
   * Yields the items of a walk in key order. Whenever the order is missing, it first builds that,
   * and yields undefined after each step, so that the caller can pause.
   */
  *inKeyOrder<T>(walk: Iterable<T>): Generator<T | undefined> {
    while (!this.hasKeyOrder && this.#step("keyOrder")) yield undefined;
    for (const item of walk) {
      yield item;
      while (!this.hasKeyOrder && this.#step("keyOrder")) yield undefined;
    }
  }

  /**
   * Says what the replica may leave out while nothing reads it: up to `keysMax` keys from the key
   * order, and the entries up to `versionsUpTo` from the version index. Call it at the end of each
   * turn.
   */
  spare(keysMax: number, versionsUpTo: number | undefined): void {
    const { store, byVersion, live, recent } = this.#data();
    store.unordered.limit = keysMax;
    // A watcher that disconnects is likely to resume.
    if (recent !== undefined) byVersion.demand.keep();
    // The keys that were written since a flush are found by version.
    const isNeeded = live.flushes !== undefined || store.loadOrder !== undefined;
    if (versionsUpTo === undefined || isNeeded) byVersion.settle();
    else byVersion.dropIfIdle(versionsUpTo);
  }

  /** Builds what the replica may no longer leave out, and what a reader has left half built. */
  complete(pacer: TaskRunner, needsVersions: boolean): void {
    const { unordered } = this.#data().store;
    if (unordered.size > unordered.limit || unordered.isBuilding) this.whenBuilt("keyOrder", pacer);
    if (needsVersions && !this.hasVersionsAbove(0)) this.whenBuilt("versions", pacer);
  }

  /** Stops keeping each index that nothing has read since the last call. */
  review(): void {
    const { store, byVersion } = this.#data();
    for (const { demand } of [store.unordered, byVersion]) demand.review();
  }

  #work(step: Step, pacer: TaskRunner): boolean {
    for (const [index, readers] of this.#waiting) {
      if (readers.size > 0) pacer.shortenPauses("bulk");
      while (this.#step(index)) if (step.over) return true;
      this.#waiting.delete(index);
      for (const ready of readers) ready();
      break;
    }
    return this.#waiting.size > 0;
  }

  #step(index: OptionalIndex): boolean {
    const { store, byVersion } = this.#data();
    // A bulk load builds the whole key index itself, and the old one must not be searched.
    if (index === "keyOrder" && store.loadOrder !== undefined) store.unordered.clear();
    const part = index === "keyOrder" ? store.unordered : byVersion;
    part.demand.keep();
    return part.step();
  }
}
