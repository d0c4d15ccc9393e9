/**
 * A simple model of a disk's contents: two maps and a record, as described in
 * src/core/contracts/interfaces/storage.ts. A replica must always equal this model.
 */

import type { GroupChange } from "#core/contracts/interfaces/storage.ts";
import type { GroupRecord } from "#core/contracts/protocol/group-record.ts";
import type { Entry } from "#core/entries/formats/entry.ts";
import { compareVersions } from "#core/entries/formats/version.ts";
import type { Replica } from "#core/entries/replica.ts";

export class DiskModel {
  current = new Map<string, Entry>();
  incoming = new Map<string, Entry>();
  record: GroupRecord | undefined;

  commit(changes: readonly GroupChange[]): void {
    for (const change of changes) {
      this.#apply(change);
    }
  }

  /** Simulates a restart, which discards a staging snapshot that was never adopted. */
  reopen(): void {
    this.incoming = new Map();
  }

  /**
   * Describes how the replica differs from the live snapshot, or returns undefined if it does not.
   */
  differenceFrom(replica: Replica): string | undefined {
    const inMemory = new Map([...replica.all()].map((entry) => [entry.key, entry]));
    for (const key of new Set([...inMemory.keys(), ...this.current.keys()])) {
      const incarnation = text(inMemory.get(key));
      const disk = text(this.current.get(key));
      if (incarnation !== disk) {
        return `"${key}" is ${incarnation} in memory and ${disk} on disk`;
      }
    }
    return undefined;
  }

  #apply({ clearIncoming, incoming, adopt, forgotten, entries, record }: GroupChange): void {
    if (clearIncoming === true) {
      this.incoming = new Map();
    }
    for (const entry of incoming ?? []) {
      const stored = this.incoming.get(entry.key);
      if (stored === undefined || compareVersions(entry, stored) >= 0) {
        this.incoming.set(entry.key, entry);
      }
    }
    if (adopt === true) {
      this.current = this.incoming;
      this.incoming = new Map();
    }
    for (const key of forgotten ?? []) {
      this.current.delete(key);
    }
    for (const entry of entries ?? []) {
      this.current.set(entry.key, entry);
    }
    this.record = record ?? this.record;
  }
}

function text(entry: Entry | undefined): string {
  return entry === undefined ? "absent" : `${entry.epoch}.${entry.sequence}=${entry.value}`;
}
