/**
 * A node's simulated disk and its storage. Committed data is durable, and uncommitted data is lost
 * with the process. The disk can be full, slow or lost. A process can crash just before or during a
 * commit (which loses the transaction), or just after it.
 */

import {
  type CreateFile,
  type GroupChange,
  type Storage,
  StorageError,
  type StoredGroup,
} from "#core/contracts/interfaces/storage.ts";
import type { GroupRecord } from "#core/contracts/protocol/group-record.ts";
import { type Entry, keep } from "#core/entries/formats/entry.ts";
import { compareVersions } from "#core/entries/formats/version.ts";
import { type ProcessGate, ProcessKilled } from "./process-gate.ts";

/** Whether the process crashes before or after its next commit takes effect. */
export type CommitCrash = "before" | "after";

/** The current faults of a disk. Fault injectors change these fields. */
export interface DiskConditions {
  full: boolean;
  /** How long a commit takes. */
  syncMs: number;
  crash: CommitCrash | undefined;
}

/** The process that uses the storage. */
export interface DiskUser {
  readonly alive: boolean;
  spend(ms: number): void;
  /** Kills the process immediately. */
  kill(): void;
}

interface KeptGroup {
  record: GroupRecord | undefined;
  current: Map<string, Entry>;
  incoming: Map<string, Entry>;
}

export class Disk {
  readonly conditions: DiskConditions = { full: false, syncMs: 0, crash: undefined };
  protected readonly groups = new Map<number, KeptGroup>();

  /** Discards the files that a node writes for its operator. */
  readonly createFile: CreateFile = (name) => ({ append() {}, finish: () => name, close() {} });

  /** Whether a node started on this disk would be empty, because it was never synced. */
  get empty(): boolean {
    return ![...this.groups.values()].some(({ record }) => (record?.syncedEpoch ?? 0) > 0);
  }

  /** The stored entry of a key in this group. */
  read(key: string, group = 0): Entry | undefined {
    return this.groups.get(group)?.current.get(key);
  }

  /** Opens the storage for one process. The disk outlives the process. */
  open(user: DiskUser): Storage {
    return {
      durable: true,
      load: () => this.#load(),
      commit: (changes) => commitUnder(this.conditions, user, () => this.keep(changes)),
      staged: (group) => [...this.#group(group).incoming.values()],
      close() {},
    };
  }

  #load(): StoredGroup[] {
    return [...this.groups].flatMap(([group, { record, current, incoming }]) => {
      incoming.clear();
      return record === undefined ? [] : [{ group, record, entries: [...current.values()] }];
    });
  }

  keep(changes: readonly GroupChange[]): void {
    for (const change of changes) {
      const kept = this.#group(change.group);
      if (change.clearIncoming === true) {
        kept.incoming.clear();
      }
      for (const entry of change.incoming ?? []) {
        const standing = kept.incoming.get(entry.key);
        if (standing === undefined || compareVersions(standing, entry) <= 0) {
          kept.incoming.set(entry.key, entry);
        }
      }
      if (change.adopt === true) {
        kept.current = kept.incoming;
        kept.incoming = new Map();
      }
      for (const key of change.forgotten ?? []) {
        kept.current.delete(key);
      }
      for (const entry of change.entries ?? []) {
        keep(entry);
        kept.current.set(entry.key, entry);
      }
      kept.record = change.record ?? kept.record;
    }
  }

  #group(group: number): KeptGroup {
    const empty = () => ({ record: undefined, current: new Map(), incoming: new Map() });
    return this.groups.getOrInsertComputed(group, empty);
  }
}

/** Runs one commit with the disk's current faults. `keep` makes its changes durable. */
export function commitUnder(conditions: DiskConditions, user: DiskUser, keep: () => void): void {
  if (!user.alive) {
    throw new ProcessKilled();
  }
  if (conditions.full) {
    throw new StorageError("the disk is full; free some space and writes will resume");
  }
  const { crash } = conditions;
  conditions.crash = undefined;
  if (crash !== "before") {
    keep();
  }
  if (crash !== undefined) {
    user.kill();
    throw new ProcessKilled();
  }
  if (conditions.syncMs > 0) {
    user.spend(conditions.syncMs);
  }
}

export function diskUserOf(gate: ProcessGate, kill: () => void): DiskUser {
  return {
    get alive() {
      return gate.alive;
    },
    spend: (ms) => gate.spend(ms),
    kill,
  };
}
