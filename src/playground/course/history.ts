/** What the clients asked and saw, and the order that leaders gave their writes. */
import type { Proposer } from "#core/contracts/interfaces/proposer.ts";
import { compareVersions, type Version } from "#core/entries/formats/version.ts";
import type { OperationOutcome } from "#tools/lab/linearizability/history.ts";
import { isClientKey } from "./phrasebook.ts";
import type { Lane } from "./timeline.ts";

export type Level = "local" | "atleast" | "linearizable";

/** What an append adds to a value. Every other write is a number. */
export const APPENDED = "a";

/** Times are stamps of `History`, which also order what happens at the same simulated time. */
export interface ClientOperation {
  /** Shared by the operations of one batch. */
  readonly request: number;
  readonly client: Lane;
  readonly node: Lane;
  readonly kind: "write" | "delete" | "read";
  readonly level?: Level;
  readonly key: string;
  /** What was written or read. No two writes of a key have the same value. See `APPENDED`. */
  value?: string | undefined;
  readonly invokedAt: number;
  /** Infinity until the client has a reply or gives up. */
  returnedAt: number;
  outcome?: OperationOutcome;
  /** The version in the reply. */
  version?: Version | undefined;
  /** Whether its node still acted as leader although a later one had been elected. */
  atDeposedLeader?: boolean;
}

/** A write or delete that a leader has applied, whether or not it was committed. */
export interface Applied extends Version {
  /** Versions of different partitions cannot be compared. */
  readonly partition: number;
  readonly key: string;
  readonly value: string | undefined;
  readonly at: number;
}

export class History {
  readonly operations: ClientOperation[] = [];
  readonly applied: Applied[] = [];
  readonly keys = new Set<string>();
  /** For each partition, the epoch of its latest leader. */
  readonly epochs: number[] = [];
  #stamps = 0;

  /** Of a group, which has one partition. */
  get epoch(): number {
    return this.epochs[0] ?? 0;
  }

  get pending(): ClientOperation[] {
    return this.operations.filter(({ outcome }) => outcome === undefined);
  }

  stamp(): number {
    return ++this.#stamps;
  }

  /** Call it for each new leader. */
  observe(leader: Proposer): void {
    const { epoch, partition = 0 } = leader;
    const propose = leader.propose.bind(leader);
    this.epochs[partition] = Math.max(this.epochs[partition] ?? 0, epoch);
    leader.propose = (writes, waiter) => {
      const sequence = propose(writes, waiter);
      for (const { key, value } of writes) {
        if (!isClientKey(key)) continue;
        this.applied.push({ key, value, partition, epoch, sequence, at: this.stamp() });
      }
      return sequence;
    };
  }

  /** The writes that can explain this value, oldest first. An absent key may have several. */
  sourcesOf(key: string, value: string | undefined, before = Number.POSITIVE_INFINITY): Applied[] {
    const initial = { key, value: undefined, partition: -1, epoch: 0, sequence: 0, at: 0 };
    return [initial, ...this.applied]
      .filter((it) => it.key === key && it.value === value && it.at < before)
      .sort(compareVersions);
  }

  /** The values of a key are 1, 2, 3 … */
  nextValueOf(key: string): string {
    return `${this.operations.filter((it) => it.kind === "write" && it.key === key).length + 1}`;
  }

  /** Numbers the versions of a partition 1, 2, 3 …, leaving out the nodes' own writes. */
  numberOf(version: Version, partition = 0): number {
    const writes = this.applied.filter((write) => write.partition === partition);
    return writes.filter((write) => compareVersions(write, version) <= 0).length;
  }

  succeeded(...kinds: ClientOperation["kind"][]): ClientOperation[] {
    return this.operations.filter(({ kind, outcome }) => outcome === "ok" && kinds.includes(kind));
  }
}
