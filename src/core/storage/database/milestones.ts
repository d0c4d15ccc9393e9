/**
 * Passes a node's milestones, each of which makes every earlier hard-link copy fail to start. The
 * file is renamed, the directory synced, and only then the row written; see milestone-file.ts.
 */
import { syncDirectory, syncInBackground } from "#base/files/drive.ts";
import { hasCode, NO_ROOM, tolerating } from "#base/tolerate.ts";
import { throwIfBug } from "../disk/disk-error.ts";
import type { Failures } from "../disk/failures.ts";
import type { Milestone } from "../formats/milestone.ts";
import type { MilestoneFile } from "./milestone-file.ts";
import type { Tables } from "./tables.ts";

interface Parts {
  readonly directory: string;
  readonly failures: Failures;
  connected(): { readonly tables: Tables; readonly milestoneFile: MilestoneFile };
  /** Undefined while the connection is closed, or the log has yet to recover from a failure. */
  healthyTables(): Tables | undefined;
  /** Whether the storage is open, and its files are still in place. */
  ownsDirectory(): boolean;
}

export class Milestones {
  readonly #parts: Parts;
  /** A milestone whose name is durable, until the database has recorded it. */
  #due: Milestone | undefined;

  constructor(parts: Parts) {
    this.#parts = parts;
  }

  /** The directory changes before the call returns. If the disk fails, the next commit throws. */
  async pass(): Promise<void> {
    const milestone = this.#advance();
    if (milestone === undefined) return;
    try {
      await syncInBackground(this.#parts.directory);
      this.#due = milestone;
      if (this.#parts.ownsDirectory()) this.recordDue();
    } catch (error) {
      throwIfBug(error);
      if (!hasCode(error, NO_ROOM)) this.#parts.failures.note(error);
    }
  }

  /** Like `pass`, for a caller that syncs the directory anyway. `sync` always runs. */
  passAtOnce(sync: () => void): void {
    const milestone = this.#advance();
    sync();
    if (milestone === undefined) return;
    this.#due = milestone;
    this.#parts.failures.noting(() => this.recordDue());
  }

  /** Passes the milestone of a clean stop. Throws if the disk fails. */
  passLast(): void {
    const { milestoneFile, tables } = this.#parts.connected();
    this.#due = tolerating(NO_ROOM, () => milestoneFile.advance());
    syncDirectory(this.#parts.directory);
    tables.transactions.settle();
    this.recordDue();
  }

  /** Does nothing while it would have to wait for a background sync, so call it after each one. */
  recordDue(): void {
    const milestone = this.#due;
    const tables = this.#parts.healthyTables();
    if (!milestone || !tables || tables.transactions.awaitsSync) return;
    this.#due = undefined;
    // The syncs of two milestones may end in either order.
    if (milestone.count <= (tables.milestone?.count ?? 0)) return;
    const record = () => tables.putMilestone(milestone);
    tolerating(NO_ROOM, () => tables.transaction(record, { synced: false }));
  }

  #advance(): Milestone | undefined {
    const { ownsDirectory, failures, connected } = this.#parts;
    if (!ownsDirectory()) return undefined;
    return failures.noting(() => tolerating(NO_ROOM, () => connected().milestoneFile.advance()));
  }
}
