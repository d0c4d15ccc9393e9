/**
 * One write under the microscope: when each copy of it left, when it was confirmed, and what
 * released its answer.
 *
 * Only a write that somebody asked for is looked at: the first that a client makes after `arm`.
 * Every other one pays for a look at `armed`, and each message for one at `sequence`.
 *
 * Followers' clocks can't be compared with the leader's, so when a copy arrived is estimated: half
 * of the link's round trip after it left. What is left between the two ways is the follower's own
 * time: it takes the write in, stores it, and ends its turn.
 */
import type { ReplicaTrace, WriteTrace } from "../../api/write-trace.ts";
import type { Entry } from "../../entries/entry.ts";
import type { PendingWrite } from "./pending-writes.ts";
import type { Acknowledgement } from "./progress.ts";

/** What a leader sees of one copy, in ms on its clock. */
interface Copy {
  delayMs?: number;
  leftAtMs?: number;
  confirmedAtMs?: number;
}

/** The write that is looked at. */
interface TracedWrite {
  readonly entry: Entry;
  readonly required: number;
  readonly minDelayMs: number;
  readonly maxDelayMs: number;
  readonly takenAtMs: number;
  /** By the follower's index. */
  readonly copies: Copy[];
  storedAtMs?: number;
  answeredAtMs?: number;
  /** The index of the follower that released the answer; -1 the leader's own storage. */
  releasedBy?: number;
}

/** What is known of a follower when somebody looks. */
export interface TracedFollower {
  readonly node: string;
  /** The quickest round trip of its link lately; undefined where none was measured. */
  readonly roundTripMs: number | undefined;
}

/** The index that stands for the leader's own storage. */
const OWN_STORAGE = -1;

export class WriteTracer {
  #armed = false;
  #sequence = 0;
  #traced: TracedWrite | undefined;

  /** The next write of a client is to be looked at. */
  get armed(): boolean {
    return this.#armed;
  }

  /** That of the write that is looked at; 0 where there is nothing more to see. */
  get sequence(): number {
    return this.#sequence;
  }

  /** Looks at the next write of a client, instead of the one before. */
  arm(): void {
    this.#armed = true;
  }

  /** The leader has taken this write, and its copies have not left. */
  begin(traced: Omit<TracedWrite, "copies">, followers: number): void {
    this.#armed = false;
    this.#sequence = traced.entry.sequence;
    const copies = Array.from({ length: followers }, () => ({}));
    this.#traced = { ...traced, copies };
  }

  /** The write is one of these. */
  isAmong(entries: readonly Entry[]): boolean {
    return this.#sequence !== 0 && entries.some(({ sequence }) => sequence === this.#sequence);
  }

  /** The simulated network holds the copy for this follower back for so long. */
  delayed(follower: number, delayMs: number): void {
    this.#see(follower, { delayMs });
  }

  /** The copy for this follower was sent. */
  left(follower: number, nowMs: number): void {
    this.#see(follower, { leftAtMs: nowMs });
  }

  /** A follower says what it holds, which has committed these writes. */
  confirmed(
    follower: number,
    ack: Acknowledgement,
    committed: readonly PendingWrite<unknown>[],
    nowMs: number,
  ): void {
    const holds = ack.watermark >= this.#sequence || ack.above.includes(this.#sequence);
    if (ack.synced && holds && this.#traced?.copies[follower]?.confirmedAtMs === undefined) {
      this.#see(follower, { confirmedAtMs: nowMs });
    }
    this.#released(follower, committed, nowMs);
  }

  /** The leader's own storage has all that was given out, which has committed these writes. */
  stored(givenOut: number, committed: readonly PendingWrite<unknown>[], nowMs: number): void {
    const traced = this.#traced;
    if (traced !== undefined && givenOut >= this.#sequence) {
      traced.storedAtMs ??= nowMs;
    }
    this.#released(OWN_STORAGE, committed, nowMs);
  }

  /** What was seen so far; `lenses` has each follower by its index. */
  look(leader: string, followers: readonly TracedFollower[]): WriteTrace | undefined {
    const traced = this.#traced;
    if (traced === undefined) {
      return undefined;
    }
    const { entry, required, minDelayMs, maxDelayMs, takenAtMs, releasedBy } = traced;
    const since = (atMs: number | undefined) => (atMs === undefined ? undefined : atMs - takenAtMs);
    const releaser =
      releasedBy === OWN_STORAGE ? leader : followers[releasedBy ?? followers.length]?.node;
    return {
      ...{ entry, required, minDelayMs, maxDelayMs },
      storedMs: since(traced.storedAtMs),
      answeredMs: since(traced.answeredAtMs),
      releasedBy: releaser,
      copies: followers.map((follower, index) => {
        const { delayMs, leftAtMs, confirmedAtMs } = traced.copies[index] ?? {};
        const seen = { leftMs: since(leftAtMs), confirmedMs: since(confirmedAtMs) };
        return { node: follower.node, delayMs, ...seen, ...estimate(seen, follower.roundTripMs) };
      }),
    };
  }

  #see(follower: number, seen: Copy): void {
    const copy = this.#traced?.copies[follower];
    if (copy !== undefined) {
      Object.assign(copy, seen);
    }
  }

  /** The answer leaves, if the write is among those and its client still waits. */
  #released(by: number, committed: readonly PendingWrite<unknown>[], nowMs: number): void {
    const traced = this.#traced;
    if (traced === undefined) {
      return;
    }
    const write = committed.find(({ sequence }) => sequence === this.#sequence);
    if (write?.waiter !== undefined) {
      traced.answeredAtMs = nowMs;
      traced.releasedBy = by;
    }
    const { copies, storedAtMs } = traced;
    if (storedAtMs !== undefined && copies.every((copy) => copy.confirmedAtMs !== undefined)) {
      this.#sequence = 0;
    }
  }
}

/** When the copy arrived, and when the follower held it. */
function estimate(
  { leftMs, confirmedMs }: Pick<ReplicaTrace, "leftMs" | "confirmedMs">,
  roundTripMs: number | undefined,
): Pick<ReplicaTrace, "arrivedMs" | "heldMs"> {
  if (leftMs === undefined || confirmedMs === undefined || roundTripMs === undefined) {
    return { arrivedMs: undefined, heldMs: undefined };
  }
  // The round trip was another one, so this one may have been quicker.
  const oneWayMs = Math.min(roundTripMs, confirmedMs - leftMs) / 2;
  return { arrivedMs: leftMs + oneWayMs, heldMs: confirmedMs - oneWayMs };
}
