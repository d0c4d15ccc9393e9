/**
 * Sends a leader's messages at the end of a turn: new entries, and heartbeats that carry its
 * watermarks and a round number for the followers to acknowledge.
 *
 * The entries of a turn form one message, which is encoded once for all followers unless a delay is
 * simulated (simulated-delay.ts).
 *
 * Under load, followers that the quorum does not need receive several turns at once (thrift.ts).
 *
 * The data in flight to a follower is limited. A follower over the limit is sent nothing new until
 * most of it has arrived ("behind" in progress.ts).
 */

import type { Cancel } from "#base/clock.ts";
import { pushAll } from "#base/structures/arrays.ts";
import { INJECTED_BUG } from "../../contracts/injected-bug.ts";
import type { GroupChange } from "../../contracts/interfaces/storage.ts";
import type { HeartbeatMessage } from "../../contracts/protocol/messages.ts";
import type { Entry } from "../../entries/formats/entry.ts";
import { QUORUM_KEY } from "../../entries/group/quorum-entry.ts";
import { assertRule } from "../assert-rule.ts";
import { areCommitted } from "../bug-effects.ts";
import { LagClock } from "./lag.ts";
import type { LeaderParts } from "./leadership.ts";
import { sizeOfAll, split } from "./message-batches.ts";
import { Purge } from "./purge.ts";
import { SimulatedDelay } from "./simulated-delay.ts";
import { Thrift } from "./thrift.ts";
import { WriteTracer } from "./write-tracer.ts";

/**
 * After this long without a write, the commit watermark is sent to the followers so that their
 * watchers see the last writes. Otherwise it travels with the next entries.
 */
const ANNOUNCE_COMMIT_MS = 10;

/** The dependencies of the components that send messages. */
export interface SendingParts extends LeaderParts {
  readonly sender: Readonly<Sender>;
}

export class Sender {
  readonly tracer = new WriteTracer();
  readonly thrift: Thrift;
  readonly purge: Purge;
  /** Entries up to this sequence number have been handed to storage. */
  handedToStorage: number;
  /** Whether a requested heartbeat has yet to be sent. */
  heartbeatWanted = false;
  readonly #parts: LeaderParts;
  readonly #delay: SimulatedDelay;
  readonly #lag: LagClock;
  /** The changes of this turn. */
  #entries: Entry[] = [];
  /** The sequence number of the last write that has no entries (discards.ts). */
  #discardedAt = 0;
  #commitWatermark = 0;
  /**
   * The last heartbeat that asked the followers for an acknowledgement, with a new round number.
   */
  #ack: HeartbeatMessage | undefined;
  #cancelAnnounce: Cancel | undefined;
  #cancelSparing: Cancel | undefined;

  constructor(parts: LeaderParts) {
    this.#parts = parts;
    this.thrift = new Thrift(parts.linkQueueBytes, parts.thriftAfterTurns);
    this.purge = new Purge(parts);
    this.#delay = new SimulatedDelay({
      ...parts,
      tracer: this.tracer,
      deliver: (entries, follower) => {
        if (INJECTED_BUG === "cancel-at-quorum" && areCommitted(entries, parts.leader)) return;
        this.#sendNow(entries, [follower]);
      },
    });
    this.#lag = new LagClock(parts.clock.nowMs());
    this.handedToStorage = parts.leader.sequence;
  }

  get lastRound(): number {
    return this.#ack?.round ?? 0;
  }

  /** Returns how many bytes sent to this follower are unconfirmed. */
  queueBytes(follower: number): number {
    return (
      (this.#parts.links.peers[follower]?.outstandingBytes ?? 0) + this.#delay.heldBytes(follower)
    );
  }

  /** Whether the unconfirmed bytes exceed the limit, apart from one large message. */
  isQueueFull(follower: number): boolean {
    const { links, linkQueueBytes } = this.#parts;
    const excessBytes = this.queueBytes(follower) - linkQueueBytes;
    if (excessBytes <= 0) return false;
    const sent = links.peers[follower]?.exemptBytes ?? 0;
    return excessBytes > Math.max(sent, this.#delay.exemptBytes(follower));
  }

  /** Returns the age in ms of the oldest entry above this watermark. */
  lagMs(watermark: number): number {
    const { leader, clock } = this.#parts;
    return this.#lag.lagMs(watermark, leader.sequence, clock.nowMs());
  }

  connectionLost(follower: number): void {
    this.#sendHeld();
    this.#delay.connectionLost(follower);
  }

  /** Sends the entries that are held back for any reason, so that no later message passes them. */
  flush(): void {
    this.#sendHeld();
    this.#delay.flush();
  }

  stop(): void {
    this.#sendHeld();
    this.#cancelAnnounce?.();
    this.#delay.stop();
  }

  /** Starts tracing the client write that is about to be sent, if a trace was requested. */
  trace(entry: Entry, takenAtMs: number): void {
    if (this.tracer.armed) {
      const { leader, lab } = this.#parts;
      const traced = { entry, takenAtMs, required: leader.writeQuorum, ...lab };
      this.tracer.begin(traced, leader.followers.length);
    }
  }

  /** Queues the entries of a new batch to be sent and stored at the end of the turn. */
  send(entries: readonly Entry[], nowMs: number): void {
    this.#lag.record((entries[0] as Entry).sequence, nowMs);
    pushAll(this.#entries, entries);
    const { host, lab } = this.#parts;
    if (lab.maxDelayMs === 0) {
      host.gather();
    } else {
      // With a simulated delay each entry is sent separately, so do not extend the turn to collect
      // more entries.
      host.schedule();
    }
  }

  /** Stores the newest write, which has discarded these keys, with the turn that is ending. */
  discarded(keys: readonly string[]): void {
    this.purge.add(keys);
    this.#discardedAt = this.#parts.leader.sequence;
  }

  committed(): void {
    const handedToStorage = this.handedToStorage;
    this.#cancelAnnounce ??= this.#parts.clock.after(ANNOUNCE_COMMIT_MS, () => {
      this.#cancelAnnounce = undefined;
      if (this.handedToStorage > handedToStorage) {
        this.committed();
      } else {
        this.#announceCommit();
      }
    });
  }

  #announceCommit(): void {
    const { leader } = this.#parts;
    const announced = Math.max(this.#commitWatermark, this.#ack?.commitWatermark ?? 0);
    if (leader.commitWatermark > announced) {
      this.#commitWatermark = leader.commitWatermark;
      this.#sendToAll(this.#heartbeat(0));
    }
  }

  /** Requests a heartbeat at the end of the turn and returns its round number. */
  requestHeartbeat(): number {
    this.heartbeatWanted = true;
    this.#parts.host.schedule();
    return this.lastRound + 1;
  }

  /**
   * Whether every connected follower has answered the last heartbeat and nothing has changed since.
   */
  get quiet(): boolean {
    const ack = this.#ack;
    const { sequence, commitWatermark, followers } = this.#parts.leader;
    return (
      ack?.sequence === sequence &&
      ack.commitWatermark === commitWatermark &&
      ack.stableWatermark === this.purge.stableWatermark &&
      !this.purge.awaitsReports &&
      followers.every(
        ({ connected, synced, behind, round }) =>
          !connected || (synced && !behind && round >= ack.round),
      )
    );
  }

  /** Sends the watermarks to the followers, and drops the tombstones that are no longer needed. */
  sendHeartbeat(): void {
    this.heartbeatWanted = false;
    const heartbeat = this.#heartbeat(this.lastRound + 1);
    this.#ack = heartbeat;
    this.#sendToAll(heartbeat);
    if (this.#parts.leadership.replica.tombstones > 0) this.purge.dropper.allow(heartbeat);
  }

  #heartbeat(round: number): HeartbeatMessage {
    const { group, leader } = this.#parts;
    const { epoch, sequence, commitWatermark } = leader;
    const { stableWatermark, raisesHorizon } = this.purge;
    assertRule(stableWatermark <= commitWatermark, "only committed tombstones are dropped");
    const watermarks = { sequence, commitWatermark, stableWatermark, raisesHorizon };
    return { type: "heartbeat", group, epoch, ...watermarks, round };
  }

  #sendToAll(heartbeat: HeartbeatMessage): void {
    this.#sendHeld();
    this.#parts.links.peers.forEach((peer, index) => {
      // The limit also applies to heartbeats. A follower that stays silent is disconnected.
      if (!this.isQueueFull(index)) {
        peer.send(heartbeat);
      }
    });
  }

  /** Sends this turn's entries and returns the changes to store, if any. */
  endTurn(): Pick<GroupChange, "entries" | "forgotten"> | undefined {
    const { leader } = this.#parts;
    const entries = this.#entries;
    const forgotten = this.purge.takeDropped();
    this.#entries = [];
    const last = entries[entries.length - 1];
    const upTo = Math.max(last?.sequence ?? this.handedToStorage, this.#discardedAt);
    assertRule(upTo === leader.sequence, "each write is sent and stored in its turn");
    if (last !== undefined) this.#sendEntries(entries);
    this.handedToStorage = upTo;
    return last === undefined && forgotten.length === 0 ? undefined : { entries, forgotten };
  }

  /** Sends one turn's entries, now or slightly later, to every follower that can take them. */
  #sendEntries(entries: readonly Entry[]): void {
    const { leader, clock } = this.#parts;
    const { commitWatermark } = leader;
    assertRule(commitWatermark >= this.#commitWatermark, "the commit watermark never decreases");
    this.#commitWatermark = commitWatermark;
    let waitMs = 0;
    if (this.#maySpare(entries)) {
      const turn = { entries, units: sizeOfAll(entries), nowMs: clock.nowMs() };
      waitMs = this.thrift.take(turn, leader);
    } else {
      this.#sendHeld();
    }
    this.#sendTo(entries, (follower) => !this.thrift.spares(follower));
    if (waitMs === 0) {
      this.#sendHeld();
    } else {
      this.#cancelSparing ??= clock.after(Math.ceil(waitMs), () => this.#sendHeld());
    }
  }

  #maySpare(entries: readonly Entry[]): boolean {
    const { lab, leader } = this.#parts;
    const isObserved = lab.maxDelayMs > 0 || this.tracer.isAmong(entries);
    return (
      !isObserved &&
      // With a quorum of 0, all followers would be held back, so a write would be acknowledged
      // before it is sent to any of them.
      leader.writeQuorum > 0 &&
      // Hold nothing back in a partitioned cluster. Partitions share their links, so it would not
      // reduce the number of messages that a worker gets.
      !leader.assigned &&
      // Never hold back a quorum entry. If a follower misses a lowered quorum, the next election
      // may use the old quorum.
      entries.every(({ key }) => key !== QUORUM_KEY)
    );
  }

  /** Sends the entries that are held back from this follower, because its reads wait for them. */
  stopSparing(follower: number): void {
    if (this.thrift.spares(follower)) {
      this.#sendHeld();
    }
  }

  /** Sends the entries that were held back from the followers that the quorum does not need. */
  #sendHeld(): void {
    const held = this.thrift.release();
    if (held !== undefined) {
      this.#cancelSparing?.();
      this.#cancelSparing = undefined;
      this.#sendTo(held.entries, (follower) => held.followers.includes(follower));
    }
  }

  #sendTo(entries: readonly Entry[], isMeant: (follower: number) => boolean): void {
    const { leader, links } = this.#parts;
    const { followers } = leader;
    const recipients: number[] = [];
    const direct: number[] = [];
    for (let follower = 0; follower < links.peers.length; follower++) {
      const progress = followers[follower];
      if (!progress?.connected || progress.behind || !isMeant(follower)) continue;
      recipients.push(follower);
      if (this.#delay.applies(follower)) {
        this.#delay.hold(entries, follower);
      } else {
        direct.push(follower);
      }
    }
    if (direct.length > 0) this.#sendNow(entries, direct);
    for (const follower of recipients) {
      if (this.isQueueFull(follower)) {
        const queueBytes = this.queueBytes(follower);
        leader.fellBehind(follower);
        const { node } = links.peers[follower]?.peer ?? {};
        this.#parts.logger.warn("follower.behind", { follower: node, queueBytes });
      }
    }
  }

  /**
   * Sends each message to all followers before building the next, so that it is encoded only once.
   */
  #sendNow(entries: readonly Entry[], followers: readonly number[]): void {
    const { group, leader, links } = this.#parts;
    const { epoch } = leader;
    const commitWatermark = this.#commitWatermark;
    for (const part of split(entries)) {
      const message = { type: "entries", group, epoch, commitWatermark, entries: part } as const;
      for (const follower of followers) links.peers[follower]?.send(message);
    }
    if (this.tracer.isAmong(entries)) {
      for (const follower of followers) {
        this.tracer.observe(follower, { leftAtMs: this.#parts.clock.nowMs() });
      }
    }
  }
}
