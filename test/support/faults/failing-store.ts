import type { RecordChange } from "#core/contracts/interfaces/controller-store.ts";
import { StorageError } from "#core/contracts/interfaces/storage.ts";
import { MemoryControllerStore } from "#playground/simulation/memory-controller-store.ts";

/** A controller's store that rejects all commits while it is broken. */
export class FailingStore extends MemoryControllerStore {
  broken = false;

  override commit(changes: readonly RecordChange[]): void {
    if (this.broken) throw new StorageError("The disk is full; make room on it.");
    super.commit(changes);
  }
}
