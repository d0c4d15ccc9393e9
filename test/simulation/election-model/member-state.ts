/** The state of a model member, with or without a disk: its record and its entries. */
import { blankRecord, type GroupRecord } from "../../../src/api/group-record.ts";
import type { VoteState } from "../../../src/api/replica-state.ts";
import { QUORUM_KEY, type QuorumState, quorumOf } from "../../../src/entries/quorum-entry.ts";
import { compareVersions } from "../../../src/entries/version.ts";
import { Watermark } from "../../../src/replication/follower/watermark.ts";
import { withIncarnationRecords } from "../../../src/replication/votes.ts";
import type { Inherited } from "./campaign.ts";
import type { Item, SyncMessage } from "./messages.ts";

export class MemberState {
  record: GroupRecord;
  items = new Map<string, Item>();
  readonly #firstQuorum: number;
  #watermark = new Watermark();
  /** The highest sequence number that it has seen. */
  #sequence = 0;

  constructor(incarnation: string, firstQuorum: number) {
    this.record = blankRecord(incarnation);
    this.#firstQuorum = firstQuorum;
  }

  get blank(): boolean {
    return this.record.synced === 0;
  }

  get quorum(): QuorumState {
    const item = this.items.get(QUORUM_KEY);
    return quorumOf(
      item === undefined ? undefined : { ...item, value: item.value },
      this.#firstQuorum,
    );
  }

  /** The vote state that it sends with a vote. */
  get answer(): VoteState {
    const {
      incarnation,
      before,
      led,
      synced,
      watermark,
      commitWatermark,
      incarnationRecords,
      forcedEpoch,
    } = this.record;
    const { blank, quorum } = this;
    const sequence = this.#sequence;
    const told = {
      incarnation,
      before,
      led,
      synced,
      watermark,
      commitWatermark,
      incarnationRecords,
    };
    return { ...told, blank, quorum, sequence, forcedEpoch };
  }

  /** Called on a restart. Entries above a gap have to be sent again. */
  restart(): void {
    this.#watermark = new Watermark(this.#watermark.value);
  }

  /** Applies one entry from its current leader, or one of its own. */
  take(item: Item, commitWatermark: number): void {
    this.#apply(item);
    this.#watermark.add(item.sequence);
    this.#keepWatermarks(commitWatermark);
  }

  /** Applies a leader's full state. */
  sync({ epoch, state, sequence, commitWatermark, incarnationRecords }: SyncMessage): void {
    const same = this.record.synced === epoch;
    const above = same ? this.#watermark.above() : [];
    if (same) {
      for (const item of state.values()) {
        this.#apply(item);
      }
    } else {
      this.items = new Map(state);
    }
    this.#watermark = new Watermark(same ? Math.max(this.#watermark.value, sequence) : sequence);
    for (const held of above) {
      this.#watermark.add(held);
    }
    this.#sequence = Math.max(this.#sequence, sequence);
    // Only a node that is not empty stores incarnation records.
    this.record = withIncarnationRecords(
      { ...this.record, synced: epoch, commitWatermark: 0 },
      incarnationRecords,
    );
    this.#keepWatermarks(commitWatermark);
  }

  /** Adopts the merged state as leader of this epoch. Returns the last sequence number. */
  inherit(epoch: number, inherited: Inherited): number {
    const { items, commitWatermark, incarnationRecords } = inherited;
    let { sequence } = inherited;
    const uncommitted = [...items.values()]
      .filter((item) => item.sequence > commitWatermark)
      .sort(compareVersions);
    for (const item of uncommitted) {
      sequence += 1;
      items.set(item.key, { ...item, epoch, sequence });
    }
    this.items = items;
    this.#sequence = sequence;
    this.#watermark = new Watermark(sequence);
    const led = { ...this.record, synced: epoch, led: epoch };
    this.record = withIncarnationRecords(
      { ...led, watermark: sequence, commitWatermark },
      incarnationRecords,
    );
    return sequence;
  }

  #apply(item: Item): void {
    const known = this.items.get(item.key);
    this.#sequence = Math.max(this.#sequence, item.sequence);
    if (known === undefined || compareVersions(known, item) < 0) {
      this.items.set(item.key, item);
    }
  }

  #keepWatermarks(told: number): void {
    const watermark = this.#watermark.value;
    const commitWatermark = Math.max(this.record.commitWatermark, Math.min(watermark, told));
    this.record = { ...this.record, watermark, commitWatermark };
  }
}
