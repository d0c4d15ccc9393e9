/**
 * The warnings that acknowledged writes may be lost, as `/status` and the metrics show them.
 *
 * Most last as long as the process. The exception is a group that was founded while members were
 * absent, as happens whenever nodes are installed one after the other: that warning is *pending*.
 * It is withdrawn once each absent member has joined empty, and becomes permanent if one of them
 * turns out to hold the data of another group.
 */
import type { Note } from "../api/group-record.ts";

/** How many warnings are kept; the log has all of them. */
const WARNINGS_KEPT = 20;

interface Founding {
  readonly warning: string;
  /** The slots of the members that did not answer. */
  readonly absent: readonly number[];
  state: "pending" | "withdrawn" | "confirmed";
}

export class PossibleLosses {
  #permanent: readonly string[] = [];
  #founding: Founding | undefined;
  #raised = 0;

  /** The current warnings, oldest first. */
  get warnings(): readonly string[] {
    const founding = this.#founding;
    if (founding === undefined || founding.state === "withdrawn") return this.#permanent;
    return [founding.warning, ...this.#permanent];
  }

  /** How many of the current warnings may still be withdrawn. */
  get pending(): number {
    return this.#founding?.state === "pending" ? 1 : 0;
  }

  /** How many warnings were ever raised. Only grows. */
  get raised(): number {
    return this.#raised;
  }

  /** With `absent`, the warning is pending until the members in those slots have joined. */
  raise(warning: string, absent?: readonly number[]): void {
    this.#raised += 1;
    if (absent !== undefined && this.#founding?.state !== "confirmed") {
      this.#founding = { warning, absent, state: "pending" };
    } else {
      this.#permanent = [...this.#permanent, warning].slice(-WARNINGS_KEPT);
    }
  }

  /**
   * Takes the node's current notes. A note is only made of an empty node, and is sent to every
   * member, so this also works after another node has become the leader.
   */
  onNotes(notes: readonly Note[]): void {
    const founding = this.#founding;
    if (founding?.state !== "pending") return;
    // A node that answers under two members' names says nothing about the second member.
    const isUnique = (note: Note) =>
      notes.every((one) => one === note || one.incarnation !== note.incarnation);
    const hasJoined = (slot: number) => notes.some((note) => note.slot === slot && isUnique(note));
    if (founding.absent.every(hasJoined)) founding.state = "withdrawn";
  }

  /** The member in this slot holds the data of another group. Emptying it later undoes nothing. */
  onForeignData(slot: number): void {
    if (this.#founding?.absent.includes(slot)) this.#founding.state = "confirmed";
  }
}
