/** What the clients asked and saw, and the order that leaders gave their writes. */
import type { Proposer } from "#core/contracts/interfaces/proposer.ts";
import { compareVersions, type Version } from "#core/entries/formats/version.ts";
import type { OperationOutcome } from "#tools/lab/linearizability/history.ts";
import { isClientKey } from "./phrasebook.ts";
import type { Lane } from "./timeline.ts";

export type Level = "local" | "atleast" | "linearizable";

/** The text that an append adds to a value. Every other write stores a number. */
export const APPENDED = "a";

/**
 * One read, write or delete by a client. Its times come from the counter `History.stamp`, which
 * also orders events that happen at the same simulated time.
 */
export interface ClientOperation {
  /** The number of the request. All operations of a batch have the same number. */
  readonly request: number;
  readonly client: Lane;
  readonly node: Lane;
  readonly kind: "write" | "delete" | "read";
  readonly level?: Level;
  readonly key: string;
  /**
   * The value written or read. Each write of a key has a unique value, which identifies the write.
   * For an append, this is only the appended text.
   */
  value?: string | undefined;
  readonly invokedAt: number;
  /** Infinity until the client has a reply or gives up. */
  returnedAt: number;
  outcome?: OperationOutcome;
  /** The version in the reply. */
  version?: Version | undefined;
  /** Whether the node that got the request still acted as leader after a newer one was elected. */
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

  /** The latest leader's epoch in partition 0, the only partition of an unpartitioned group. */
  get epoch(): number {
    return this.epochs[0] ?? 0;
  }

  get pending(): ClientOperation[] {
    return this.operations.filter(({ outcome }) => outcome === undefined);
  }

  stamp(): number {
    return ++this.#stamps;
  }

  /**
   * Records the leader's epoch and every client write that it proposes. Call it once per leader.
   */
  observe(leader: Proposer): void {
    const { epoch, partition = 0 } = leader;
    const propose = leader.propose.bind(leader);
    this.epochs[partition] = Math.max(this.epochs[partition] ?? 0, epoch);
    leader.propose = (writes, waiter) => {
      const sequence = propose(writes, waiter);
      for (const { key, value } of writes) {
        if (!isClientKey(key)) continue;
        this.applied.push({
          key,
          value: value?.toString(),
          partition,
          epoch,
          sequence,
          at: this.stamp(),
        });
      }
      return sequence;
    };
  }

  /**
   * Returns the writes that could have given the key this value, oldest first. For an absent key
   * there may be several: the initial state and each delete.
   */
  sourcesOf(key: string, value: string | undefined, before = Number.POSITIVE_INFINITY): Applied[] {
    const initial = { key, value: undefined, partition: -1, epoch: 0, sequence: 0, at: 0 };
    return [initial, ...this.applied]
      .filter((it) => it.key === key && it.value === value && it.at < before)
      .sort(compareVersions);
  }

  /** Returns the value for the key's next write. Successive writes store 1, 2, 3 … */
  nextValueOf(key: string): string {
    return `${this.operations.filter((it) => it.kind === "write" && it.key === key).length + 1}`;
  }

  /**
   * Returns the number that the page shows for a version: its rank (1, 2, 3 …) among the clients'
   * writes to the partition. The nodes' internal writes are not counted.
   */
  numberOf(version: Version, partition = 0): number {
    const writes = this.applied.filter((write) => write.partition === partition);
    return writes.filter((write) => compareVersions(write, version) <= 0).length;
  }

  succeeded(...kinds: ClientOperation["kind"][]): ClientOperation[] {
    return this.operations.filter(({ kind, outcome }) => outcome === "ok" && kinds.includes(kind));
  }
}
