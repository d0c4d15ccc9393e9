/** A controller's store that keeps its records in memory. */
import type {
  ControllerStore,
  RecordChange,
  StoredRecord,
} from "#core/contracts/interfaces/controller-store.ts";

export class MemoryControllerStore implements ControllerStore {
  readonly #records = new Map<string, StoredRecord>();

  /** Returns deep copies, as a disk would. */
  load(): StoredRecord[] {
    return [...this.#records.values()].map((record) => structuredClone(record));
  }

  commit(changes: readonly RecordChange[]): void {
    for (const change of changes) {
      const name = `${change.kind} ${change.id}`;
      if (change.value === undefined) {
        this.#records.delete(name);
      } else {
        this.#records.set(name, structuredClone(change));
      }
    }
  }

  close(): void {}
}
