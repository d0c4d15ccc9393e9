/**
 * The rules by which a leader lets blank nodes in. A node that lost its memory may have forgotten a
 * promise: its old word would still serve a candidate, while it already acknowledges to this
 * leader. So before it may acknowledge, others note the id of its new memory (DESIGN.md, "Blank
 * nodes").
 *
 * C nodes that are not blank must have noted it, the leader among them. Together with the R of any
 * candidate, with the forgetful node left out on both sides, they are more than N − 1, so one of
 * them speaks to the candidate. Or every node must have answered: one that has not noted it then is
 * blank, counts for nobody, and takes its own notes from whoever admits it.
 *
 * Notes are not needed in two cases:
 * - The founder of a group, as long as it leads the epoch in which it founded it, meets a node for
 *   the first time, at whatever address: to have promised anything that counts, that node must have
 *   remembered something of this group, and so have been admitted: by this leader, which would know
 *   it, or by one that took over from this one. But then R nodes have promised, R of those that
 *   this leader knows, and of the other C − 1 the newcomer is one: nothing can be acknowledged here
 *   any more.
 * - W + 1 nodes are blank at once: more than the promise covers. What is lost is lost, nobody
 *   should wait for what can't come, and the log is to say so. "At once" takes proof, since a node
 *   that said that it is blank may follow another leader by now. When one comes, the nodes that
 *   came before it and answer its note that they are *still* blank were blank when it came.
 *
 * Admissions end with their leader. Until then only the number of memories and of notes grows.
 */
import type { IncarnationRecord } from "../../api/group-record.ts";
import { INJECTED_BUG } from "../../api/injected-bug.ts";

/** A node that may be brought up to date and then acknowledge. */
export interface Admitted {
  readonly slot: number;
  readonly incarnation: string;
  /** `loss`: more nodes are blank than the promise covers, and the log is to say so. */
  readonly because: "noted" | "first" | "loss";
  /** The slots of the nodes that have not answered. */
  readonly unanswered: readonly number[];
}

/** What a node answers when it is asked to note a memory. */
export interface RecordReply {
  /** The slot of the node that answers. */
  readonly by: number;
  /** The slot of the node whose memory it was asked to note. */
  readonly slot: number;
  readonly incarnation: string;
  /** The node that answers is blank itself and has noted nothing. */
  readonly blank: boolean;
}

interface Newcomer {
  readonly incarnation: string;
  readonly incarnationRecord: IncarnationRecord;
  /** The slots of the nodes that have noted it, the leader's first. */
  readonly recordedBy: Set<number>;
  /** The slots of the nodes that have answered that they are blank. */
  readonly blank: Set<number>;
  connected: boolean;
  /** It has a complete replica by now, and remembers what it promises. */
  synced: boolean;
  because: Admitted["because"] | undefined;
  /** `take` has returned it since it came. */
  reported: boolean;
}

export class Admissions {
  readonly #slot: number;
  readonly #members: readonly number[];
  readonly #epoch: number;
  readonly #bootstrapped: boolean;
  /** By slot, and only the newest memory of each. */
  readonly #newcomers = new Map<number, Newcomer>();
  #begun = 0;

  constructor(options: {
    /** The leader's own. */
    readonly slot: number;
    /** Slots of all members. */
    readonly members: readonly number[];
    readonly epoch: number;
    /** The leader founded the group with this epoch, in this life of its process. */
    readonly bootstrapped: boolean;
  }) {
    this.#slot = options.slot;
    this.#members = options.members;
    this.#epoch = options.epoch;
    this.#bootstrapped = options.bootstrapped;
  }

  /**
   * A blank node is connected, with this memory. Returns the note that the leader puts into its own
   * record and asks the others for (`wanted` says whom). `mayBeKnown`: perhaps that node has been
   * here before, for another slot.
   */
  begin(slot: number, incarnation: string, mayBeKnown = false): IncarnationRecord {
    const known = this.#newcomers.get(slot);
    if (known?.incarnation === incarnation) {
      known.connected = true;
      known.reported = false;
      known.blank.add(slot);
      return known.incarnationRecord;
    }
    this.#begun += 1;
    const incarnationRecord = { slot, incarnation, epoch: this.#epoch, sequence: this.#begun };
    this.#newcomers.set(slot, {
      incarnation,
      incarnationRecord,
      recordedBy: new Set([this.#slot]),
      blank: new Set([slot]),
      connected: true,
      synced: false,
      because: this.#bootstrapped && known === undefined && !mayBeKnown ? "first" : undefined,
      reported: false,
    });
    return incarnationRecord;
  }

  /** A node has answered. One that was blank when it was asked before may have noted it now. */
  onReply({ by, slot, incarnation, blank }: RecordReply): void {
    const newcomer = this.#newcomers.get(slot);
    if (newcomer?.incarnation !== incarnation || by === slot) {
      return;
    }
    if (!blank) {
      newcomer.recordedBy.add(by);
      newcomer.blank.delete(by);
    } else if (!newcomer.recordedBy.has(by)) {
      newcomer.blank.add(by);
    }
  }

  /** The node with this memory has a complete replica now: it may be asked for notes. */
  synced(slot: number, incarnation: string): void {
    const newcomer = this.#newcomers.get(slot);
    if (newcomer?.incarnation === incarnation) {
      newcomer.synced = true;
    }
  }

  /** The connection to this node is gone. */
  left(slot: number): void {
    const newcomer = this.#newcomers.get(slot);
    if (newcomer !== undefined) {
      newcomer.connected = false;
    }
  }

  /** Another memory answers for this slot than before, and has to be asked itself. */
  forget(slot: number): void {
    for (const { recordedBy, blank } of this.#newcomers.values()) {
      recordedBy.delete(slot);
      blank.delete(slot);
    }
  }

  /** The notes that this node should be asked to keep, now or again. */
  wanted(by: number): IncarnationRecord[] {
    if (INJECTED_BUG === "no-notes") {
      return [];
    }
    return [...this.#newcomers]
      .filter(([slot, { because, recordedBy }]) => {
        return slot !== by && because === undefined && !recordedBy.has(by);
      })
      .map(([, { incarnationRecord }]) => incarnationRecord);
  }

  /** The node with this memory has been admitted. */
  has(slot: number, incarnation: string): boolean {
    const newcomer = this.#newcomers.get(slot);
    return newcomer?.incarnation === incarnation && newcomer.because !== undefined;
  }

  /** The connected nodes that may be brought up to date from now on; each once while it stays. */
  take(
    /** How many followers must acknowledge a write; while that changes, the higher number. */
    writes: number,
  ): Admitted[] {
    const admitted: Admitted[] = [];
    this.#countLost(writes);
    for (const [slot, newcomer] of this.#newcomers) {
      if (newcomer.reported || !newcomer.connected) {
        continue;
      }
      newcomer.because ??= this.#isRecorded(newcomer, writes + 1) ? "noted" : undefined;
      const { because, incarnation } = newcomer;
      if (because !== undefined) {
        newcomer.reported = true;
        admitted.push({ slot, incarnation, because, unanswered: this.#unanswered(newcomer) });
      }
    }
    return admitted;
  }

  #isRecorded({ recordedBy, blank }: Newcomer, copies: number): boolean {
    const all = recordedBy.size + blank.size === this.#members.length;
    return recordedBy.size >= copies || all || INJECTED_BUG === "no-notes";
  }

  /** Admits nodes without notes where more were blank at once than the promise covers. */
  #countLost(writes: number): void {
    const waiting = [...this.#newcomers.values()].filter(
      ({ because, connected, synced }) => because === undefined && connected && !synced,
    );
    for (const last of waiting) {
      const blank = [...last.blank].flatMap((slot) => this.#newcomers.get(slot) ?? []);
      const atOnce = blank.filter(({ connected, synced, incarnationRecord }) => {
        return (
          connected && !synced && incarnationRecord.sequence <= last.incarnationRecord.sequence
        );
      });
      if (atOnce.length > writes) {
        for (const newcomer of atOnce) {
          newcomer.because ??= "loss";
        }
      }
    }
  }

  #unanswered({ recordedBy, blank }: Newcomer): number[] {
    return this.#members.filter((slot) => !recordedBy.has(slot) && !blank.has(slot));
  }
}
