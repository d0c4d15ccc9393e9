/**
 * The warnings that acknowledged writes may be lost, as `/status` and the metrics show them.
 *
 * Most last as long as the process. The exception is a group that was founded while members were
 * absent, as happens whenever nodes are installed one after the other: that warning is *pending*.
 * It is withdrawn once each absent member has joined empty, and becomes permanent if one of them
 * turns out to hold the data of another group.
 */
import type { IncarnationRecord } from "../api/group-record.ts";

/** How many warnings are kept; the log has all of them. */
const WARNINGS_KEPT = 20;

interface Bootstrap {
  readonly warning: string;
  /** The slots of the members that did not answer. */
  readonly absent: readonly number[];
  state: "pending" | "withdrawn" | "confirmed";
}

export class PossibleLosses {
  #permanent: readonly string[] = [];
  #bootstrap: Bootstrap | undefined;
  #raised = 0;

  /** The current warnings, oldest first. */
  get warnings(): readonly string[] {
    const bootstrap = this.#bootstrap;
    if (bootstrap === undefined || bootstrap.state === "withdrawn") return this.#permanent;
    return [bootstrap.warning, ...this.#permanent];
  }

  /** How many of the current warnings may still be withdrawn. */
  get pending(): number {
    return this.#bootstrap?.state === "pending" ? 1 : 0;
  }

  /** How many warnings were ever raised. Only grows. */
  get raised(): number {
    return this.#raised;
  }

  /** With `absent`, the warning is pending until the members in those slots have joined. */
  raise(warning: string, absent?: readonly number[]): void {
    this.#raised += 1;
    if (absent !== undefined && this.#bootstrap?.state !== "confirmed") {
      this.#bootstrap = { warning, absent, state: "pending" };
    } else {
      this.#permanent = [...this.#permanent, warning].slice(-WARNINGS_KEPT);
    }
  }

  /**
   * Takes the node's current notes. A note is only made of an empty node, and is sent to every
   * member, so this also works after another node has become the leader.
   */
  onIncarnationRecords(incarnationRecords: readonly IncarnationRecord[]): void {
    const bootstrap = this.#bootstrap;
    if (bootstrap?.state !== "pending") return;
    // A node that answers under two members' names says nothing about the second member.
    const isUnique = (incarnationRecord: IncarnationRecord) =>
      incarnationRecords.every(
        (one) => one === incarnationRecord || one.incarnation !== incarnationRecord.incarnation,
      );
    const hasJoined = (slot: number) =>
      incarnationRecords.some(
        (incarnationRecord) => incarnationRecord.slot === slot && isUnique(incarnationRecord),
      );
    if (bootstrap.absent.every(hasJoined)) bootstrap.state = "withdrawn";
  }

  /** The member in this slot holds the data of another group. Emptying it later undoes nothing. */
  onForeignData(slot: number): void {
    if (this.#bootstrap?.absent.includes(slot)) this.#bootstrap.state = "confirmed";
  }
}
