/**
 * A model of one leader and its followers, connected only by queues that the test advances step by
 * step. It can produce every order of events that the real nodes can, and some more.
 *
 * These checks run after every step, and a failure names its check:
 *
 * - `covers`: for every sequence number up to its watermark, a synced follower has that entry or a
 *   newer one of the same key. This catches a watermark that advances too early or skips gaps,
 *   and a page that omits an entry.
 * - `acknowledges`: a follower holds what it acknowledges at that moment. This catches
 *   acknowledgments of an earlier state, and those from a follower that is not synced.
 * - `counts`: every follower that the leader counted for a committed write acknowledged it in its
 *   current incarnation while holding it. This catches a leader that counts too wide a range, or
 *   a lost incarnation.
 * - `rises`: a reader of one key at one follower never sees an older version than before, or a
 *   deleted key come back. This catches old entries applied late, and tombstones purged early.
 * - `commits`: the commit watermark has no gaps below it. This catches using the highest commit.
 */
import type { Entry } from "../../../src/entries/entry.ts";
import { stableQuorum } from "../../../src/entries/quorum-entry.ts";
import { Replica } from "../../../src/entries/replica.ts";
import { Follower } from "../../../src/replication/follower/follower.ts";
import { Leader } from "../../../src/replication/leader/leader.ts";
import type { PendingWrite } from "../../../src/replication/leader/pending-writes.ts";
import type { Acknowledgement, CatchUpPage } from "../../../src/replication/leader/progress.ts";

const EPOCH = 1;
/** Two or three small entries. */
const PAGE_BUDGET = 60;

interface News {
  readonly epoch: number;
  readonly sequence: number;
  readonly commitWatermark: number;
  readonly stableWatermark: number;
  readonly round: number;
}

type Down =
  | { readonly type: "entries"; readonly entries: readonly Entry[] }
  | { readonly type: "page"; readonly page: CatchUpPage }
  | { readonly type: "heartbeat"; readonly news: News };

/** Injected bugs, which show that the checks can detect them. */
export interface Sabotage {
  page?(page: CatchUpPage): CatchUpPage;
  ack?(ack: Acknowledgement): Acknowledgement;
  news?(news: News, leader: Leader<string>): News;
  /** Entries from a lost connection still arrive on the next one. */
  readonly keepsOldCopies?: boolean;
}

/** A follower, its link to the leader, and the history that the checks keep for it. */
class Seat {
  follower = new Follower(() => new Replica());
  state: "away" | "greeting" | "connected" = "away";
  /** Its answer to the leader's greeting. */
  summary = this.follower.summary;
  /** Entries that the network delays. */
  held: Entry[] = [];
  down: Down[] = [];
  up: Acknowledgement[] = [];
  /** What its current incarnation actually held when it last sent an acknowledgment. */
  spokenFor = new Set<number>();
  /** The newest version of each key that a reader has seen here. */
  seen = new Map<string, Entry>();
}

export class GroupWorld {
  readonly leader: Leader<string>;
  readonly seats: readonly Seat[];
  readonly #replica = new Replica();
  readonly #sabotage: Sabotage;
  /** Every entry ever written. Sequence number s is at index s − 1. */
  readonly #history: Entry[] = [];
  readonly #committed = new Set<number>();
  /** Tombstones up to this sequence number may have been purged. */
  #stable = 0;
  #turn: Entry[] = [];
  #round = 0;

  constructor(options: { followers: number; writeQuorum: number; sabotage?: Sabotage }) {
    this.#sabotage = options.sabotage ?? {};
    this.seats = Array.from({ length: options.followers }, () => new Seat());
    this.leader = new Leader({
      epoch: EPOCH,
      replica: this.#replica,
      sequence: 0,
      inherited: 0,
      followerCount: options.followers,
      quorum: stableQuorum(options.writeQuorum),
      pageBudget: PAGE_BUDGET,
    });
  }

  write(key: string, value: string | undefined): void {
    const entry = this.leader.accept({ key, value, nowMs: 0, waiter: key });
    this.#history.push(entry);
    this.#turn.push(entry);
  }

  /** Ends the leader's turn: its entries are sent and stored locally. */
  endTurn(): void {
    const entries = this.#turn;
    this.#turn = [];
    this.seats.forEach((seat, index) => {
      const progress = this.leader.followers[index];
      if (progress?.connected === true && !progress.behind) {
        seat.held.push(...entries);
      }
    });
    this.#settled(this.leader.persisted(this.leader.sequence));
  }

  /** Releases one delayed entry. With `twice`, the entry will be delivered again later. */
  letGo(index: number, pick: number, twice: boolean): void {
    const seat = this.#seat(index);
    const at = pick % Math.max(1, seat.held.length);
    const entry = seat.held[at];
    if (entry !== undefined && seat.state === "connected") {
      if (!twice) {
        seat.held.splice(at, 1);
      }
      seat.down.push({ type: "entries", entries: [entry] });
    }
  }

  /** The follower receives the next frame. */
  takeIn(index: number): void {
    const { follower, down } = this.#seat(index);
    const next = down.shift();
    if (next?.type === "entries") {
      follower.takeEntries(EPOCH, next.entries);
    } else if (next?.type === "page") {
      follower.takePage(EPOCH, next.page);
    } else if (next?.type === "heartbeat") {
      follower.takeHeartbeat(next.news);
    }
    this.#checkFollower(index);
  }

  /** Ends the follower's turn. */
  say(index: number): void {
    const seat = this.#seat(index);
    const ack = seat.follower.takeAcknowledgement();
    if (ack === undefined || seat.state === "away") {
      return;
    }
    const spoken = this.#sabotage.ack?.(ack) ?? ack;
    if (spoken.synced) {
      for (const { sequence } of this.#history) {
        if (this.#holds(seat, sequence)) {
          seat.spokenFor.add(sequence);
        } else {
          const says = sequence <= spoken.watermark || spoken.above.includes(sequence);
          check(!says, `acknowledges: follower ${index} says it holds ${sequence}`);
        }
      }
    }
    seat.up.push(spoken);
  }

  /**
   * The leader receives the follower's next message. A lagging follower's queue may have drained.
   */
  hear(index: number, breathes: boolean): void {
    const seat = this.#seat(index);
    const ack = seat.up.shift();
    if (ack === undefined || seat.state !== "connected") {
      return;
    }
    this.#settled(this.leader.acknowledged(index, ack));
    if (this.leader.followers[index]?.behind === true && breathes) {
      this.leader.resume(index);
    }
    this.#sendPage(index);
  }

  /** Sends heartbeats, which also say which tombstones may be purged. */
  round(): void {
    this.#round += 1;
    const news: News = {
      epoch: EPOCH,
      sequence: this.leader.sequence,
      commitWatermark: this.leader.commitWatermark,
      stableWatermark: this.leader.stableWatermark,
      round: this.#round,
    };
    const spoken = this.#sabotage.news?.(news, this.leader) ?? news;
    this.#stable = Math.max(this.#stable, spoken.stableWatermark);
    for (const seat of this.seats) {
      if (seat.state !== "away") {
        seat.down.push({ type: "heartbeat", news: spoken });
      }
    }
    this.#replica.dropTombstones(spoken.stableWatermark);
  }

  cut(index: number): void {
    const seat = this.#seat(index);
    seat.state = "away";
    seat.down = [];
    seat.up = [];
    if (this.#sabotage.keepsOldCopies !== true) {
      seat.held = [];
    }
    this.leader.left(index);
  }

  /** Restarts the follower without its data. */
  restartBlank(index: number): void {
    this.cut(index);
    const seat = this.#seat(index);
    seat.follower = new Follower(() => new Replica());
    seat.seen.clear();
  }

  /** First half of a handshake: the leader's greeting reaches the follower. */
  greet(index: number): void {
    const seat = this.#seat(index);
    if (seat.state === "away") {
      seat.state = "greeting";
      seat.summary = seat.follower.summary;
      seat.follower.ledBy(EPOCH);
    }
  }

  /** Second half of a handshake: the follower's answer reaches the leader. */
  join(index: number): void {
    const seat = this.#seat(index);
    if (seat.state !== "greeting") {
      return;
    }
    const { summary } = seat;
    const { synced, watermark, building } = summary;
    seat.state = "connected";
    if (synced === EPOCH) {
      const held = { usable: true, synced: true, watermark, pagedTo: watermark };
      this.leader.joined(index, held);
    } else if (building?.epoch === EPOCH) {
      this.leader.joined(index, { usable: true, synced: false, ...building });
    } else {
      seat.spokenFor.clear();
      this.leader.joined(index, { usable: false, synced: false, watermark: 0, pagedTo: 0 });
    }
    this.#sendPage(index);
  }

  connect(index: number): void {
    this.greet(index);
    this.join(index);
  }

  fallBehind(index: number): void {
    if (this.#seat(index).state === "connected") {
      this.leader.fellBehind(index);
    }
  }

  /** Delivers everything in flight between the leader and this follower, in both directions. */
  settle(index: number): void {
    const seat = this.#seat(index);
    if (seat.state !== "connected") {
      return;
    }
    while (seat.held.length + seat.down.length + seat.up.length > 0) {
      this.letGo(index, 0, false);
      this.takeIn(index);
      this.say(index);
      this.hear(index, true);
    }
  }

  /** Reconnects all followers and delivers everything. All nodes must then be equal. */
  heal(): void {
    for (let round = 0; round < 10_000 && !this.#settledDown(); round++) {
      this.endTurn();
      this.round();
      for (let index = 0; index < this.seats.length; index++) {
        this.connect(index);
        this.settle(index);
      }
    }
    check(this.#settledDown(), "ends: all followers are synced and nothing is in flight");
    check(this.leader.commitWatermark === this.leader.sequence, "ends: everything is committed");
    const digest = this.#replica.digest().toHex();
    this.seats.forEach(({ follower }, index) => {
      check(follower.replica.digest().toHex() === digest, `ends: follower ${index} is equal`);
      check(follower.replica.tombstones === 0, `ends: follower ${index} purged its tombstones`);
    });
    check(this.#replica.tombstones === 0, "ends: the leader purged its tombstones");
  }

  #settledDown(): boolean {
    const { sequence } = this.leader;
    return (
      this.#replica.tombstones === 0 &&
      this.seats.every(({ follower, state }, index) => {
        const progress = this.leader.followers[index];
        const level = follower.summary.watermark === sequence && progress?.watermark === sequence;
        const told = follower.replica.tombstones === 0 && !progress?.behind;
        return state === "connected" && follower.synced && level && told;
      })
    );
  }

  #sendPage(index: number): void {
    const page = this.leader.nextPage(index);
    if (page !== undefined) {
      this.#seat(index).down.push({ type: "page", page: this.#sabotage.page?.(page) ?? page });
    }
  }

  #settled(writes: readonly PendingWrite<string>[]): void {
    for (const { sequence, required, acks, holders } of writes) {
      this.#committed.add(sequence);
      check(acks >= required, `counts: ${sequence} has its quorum`);
      let counted = 0;
      this.seats.forEach(({ spokenFor }, index) => {
        if ((holders & (2 << index)) !== 0) {
          counted += 1;
          check(spokenFor.has(sequence), `counts: follower ${index} has acknowledged ${sequence}`);
        }
      });
      check(counted === acks, `counts: each holder of ${sequence} once`);
    }
    for (let sequence = 1; sequence <= this.leader.commitWatermark; sequence++) {
      check(this.#committed.has(sequence), `commits: ${sequence} is below the commit watermark`);
    }
  }

  #checkFollower(index: number): void {
    const seat = this.#seat(index);
    const { follower, seen } = seat;
    if (follower.synced) {
      for (let sequence = 1; sequence <= follower.summary.watermark; sequence++) {
        check(this.#holds(seat, sequence), `covers: follower ${index} holds ${sequence}`);
      }
    }
    for (const key of new Set(this.#history.map((entry) => entry.key))) {
      const before = seen.get(key);
      const now = follower.replica.get(key);
      if (now === undefined) {
        check(before?.value === undefined, `rises: ${key} does not vanish from follower ${index}`);
      } else {
        const back = before !== undefined && now.sequence < before.sequence;
        check(!back, `rises: ${key} at follower ${index}`);
        seen.set(key, now);
      }
    }
  }

  /**
   * Whether the follower has this entry or a newer one of its key. A newer tombstone may be purged
   * already.
   */
  #holds({ follower }: Seat, sequence: number): boolean {
    const { key } = this.#history[sequence - 1] as Entry;
    const summary = follower.replica.get(key);
    if (summary !== undefined) {
      return summary.sequence >= sequence;
    }
    return this.#history
      .slice(sequence - 1, this.#stable)
      .some((entry) => entry.key === key && entry.value === undefined);
  }

  #seat(index: number): Seat {
    return this.seats[index] as Seat;
  }
}

function check(holds: boolean, what: string): void {
  if (!holds) {
    throw new Error(what);
  }
}
