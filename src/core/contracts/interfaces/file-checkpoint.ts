/**
 * How a commit log checkpoints a span into block files instead of rows; see
 * src/core/storage/FILE-CHECKPOINTS.md.
 */
import type { GroupRecord } from "../protocol/group-record.ts";

/** What a span of the log has changed in one group's entries. */
export interface SpanChanges {
  /** The lowest sequence number that it has stored. Infinite if it has only removed keys. */
  firstSequence: number;
  removals: number;
}

/** The change that stores the list of block files. */
export interface Naming {
  readonly group: number;
  readonly record: GroupRecord;
}

export interface LoggedSpan {
  readonly changes: ReadonlyMap<number, SpanChanges>;
  /** False if the node has been calm since the previous span ended. */
  readonly isSustained: boolean;
  /** Called in a later turn, whenever one of the checkpoint's files has been synced. */
  onSynced(): void;
}

export interface CheckpointPlanner {
  /** Called at the end of a span. Returns undefined if the span is to be written as rows. */
  begin(span: LoggedSpan): FileCheckpoint | undefined;
}

/** One block file for each group that a span has changed. No method throws a disk error. */
export interface FileCheckpoint {
  readonly groups: readonly number[];
  /** An estimate of the files' total size. */
  readonly bytes: number;
  /** A checkpoint that has `failed` must be canceled. */
  readonly state: "writing" | "syncing" | "durable" | "failed";
  /**
   * Adds about this many bytes to the files. Call it right after a commit was appended, because the
   * files may then have any change up to that commit.
   */
  write(bytes: number): void;
  /** Whether the durable files are still those that a start would find. */
  isInPlace(): boolean;
  /**
   * The change that names the files. Store it once the log is synced past the last `write`, in the
   * transaction that empties the groups' rows and moves the start of the log past the span.
   */
  naming(): Naming;
  /** Call it once that transaction is durable. It removes the files that these have replaced. */
  adopted(): void;
  /** Removes the files. Never call it once that transaction has been attempted. */
  cancel(): void;
}
