/**
 * What a leader sends its followers at the end of a turn: new entries and *news*, which are its
 * watermarks with the number of a beat that every follower answers.
 *
 * The entries of a turn are one message that goes to every follower and is encoded once, unless a
 * delay is simulated (simulated-delay.ts).
 *
 * Under load the followers that the quorum does not need get several turns at once (thrift.ts).
 *
 * What is under way to a follower is bounded: one that has more is sent nothing new until it has
 * taken most of that in ("behind", see progress.ts).
 */

import type { GroupChange } from "../../api/storage.ts";
import { pushAll } from "../../base/arrays.ts";
import type { Cancel } from "../../base/clock.ts";
import type { Entry } from "../../entries/entry.ts";
import { QUORUM_KEY } from "../../entries/quorum-entry.ts";
import type { PeerLink } from "../links/peer-link.ts";
import type { EntriesMessage, HeartbeatMessage } from "../messages.ts";
import { LagClock } from "./lag.ts";
import type { LeaderParts } from "./leadership.ts";
import { sizeOfAll, split } from "./message-batches.ts";
import { SimulatedDelay } from "./simulated-delay.ts";
import { Thrift } from "./thrift.ts";
import { WriteTracer } from "./write-tracer.ts";

/**
 * After this time without a write the followers are told that the last ones are committed, so that
 * those who watch there hear of them; else the next entries say it.
 */
const ANNOUNCE_COMMIT_MS = 10;

/** What the parts of a leader work with that send something. */
export interface SendingParts extends LeaderParts {
  readonly sender: Sender;
}

export class Sender {
  readonly tracer = new WriteTracer();
  readonly thrift: Thrift;
  readonly #parts: LeaderParts;
  readonly #peers: PeerLink[];
  readonly #delay: SimulatedDelay;
  readonly #lag: LagClock;
  /** What this turn has brought. */
  #entries: Entry[] = [];
  #forgotten: string[] = [];
  /** Entries up to here were given out to be stored. */
  #givenOut: number;
  #commitWatermark = 0;
  #heartbeatWanted = false;
  /** What the last news said. */
  #ack: HeartbeatMessage | undefined;
  #cancelAnnounce: Cancel | undefined;
  #cancelSparing: Cancel | undefined;

  constructor(parts: LeaderParts) {
    this.#parts = parts;
    this.thrift = new Thrift(parts.linkQueueBytes, parts.thriftAfterTurns);
    this.#peers = [...parts.links.peers];
    this.#delay = new SimulatedDelay({
      ...parts,
      tracer: this.tracer,
      deliver: (entries, follower) => this.#sendNow(entries, [follower]),
    });
    this.#lag = new LagClock(parts.clock.nowMs());
    this.#givenOut = parts.leader.sequence;
  }

  /** Entries up to here were given out to be stored. */
  get givenOut(): number {
    return this.#givenOut;
  }

  /** The number of the last beat that was sent. */
  get lastRound(): number {
    return this.#ack?.round ?? 0;
  }

  /** The news that was asked for is still to be sent. */
  get heartbeatWanted(): boolean {
    return this.#heartbeatWanted;
  }

  /** How many bytes are under way to this follower that it has not confirmed. */
  queueBytes(follower: number): number {
    return (this.#peers[follower]?.outstandingBytes ?? 0) + this.#delay.heldBytes(follower);
  }

  /** How long ago the oldest entry above this watermark was written, in ms. */
  lagMs(watermark: number): number {
    const { leader, clock } = this.#parts;
    return this.#lag.lagMs(watermark, leader.sequence, clock.nowMs());
  }

  /** Sends entries to this peer too from now on; it gets the next index. */
  add(peer: PeerLink): void {
    this.#peers.push(peer);
  }

  connectionLost(follower: number): void {
    this.#sendHeld();
    this.#delay.connectionLost(follower);
  }

  stop(): void {
    this.#sendHeld();
    this.#cancelAnnounce?.();
    this.#delay.stop();
  }

  /** A client's write, which is sent next, is looked at, where somebody asked for that. */
  trace(entry: Entry, takenAtMs: number): void {
    if (this.tracer.armed) {
      const { leader, lab } = this.#parts;
      const traced = { entry, takenAtMs, required: leader.writeQuorum, ...lab };
      this.tracer.begin(traced, leader.followers.length);
    }
  }

  /** Sends this new entry at the end of the turn, and has it stored. */
  send(entry: Entry, nowMs: number): void {
    this.#lag.record(entry.sequence, nowMs);
    this.#entries.push(entry);
    this.#endTurnLater();
  }

  /** As `send`, with the entries of a batch, which travel together. */
  sendBatch(entries: readonly Entry[], nowMs: number): void {
    this.#lag.record(entries[0]?.sequence ?? 0, nowMs);
    pushAll(this.#entries, entries);
    this.#endTurnLater();
  }

  #endTurnLater(): void {
    const { host, lab } = this.#parts;
    if (lab.maxDelayMs === 0) {
      host.gather();
    } else {
      // Each entry travels alone then: waiting for more of them would save nothing.
      host.schedule();
    }
  }

  /** More writes are committed. */
  committed(): void {
    const givenOut = this.#givenOut;
    this.#cancelAnnounce ??= this.#parts.clock.after(ANNOUNCE_COMMIT_MS, () => {
      this.#cancelAnnounce = undefined;
      if (this.#givenOut > givenOut) {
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

  /** Sends news at the end of the turn; returns the number of its beat. */
  requestHeartbeat(): number {
    this.#heartbeatWanted = true;
    this.#parts.host.schedule();
    return this.lastRound + 1;
  }

  /** Every connected follower has answered the last news, and nothing has changed since. */
  get quiet(): boolean {
    const ack = this.#ack;
    const { sequence, commitWatermark, stableWatermark, followers } = this.#parts.leader;
    return (
      ack?.sequence === sequence &&
      ack.commitWatermark === commitWatermark &&
      ack.stableWatermark === stableWatermark &&
      followers.every(
        ({ connected, synced, behind, round }) =>
          !connected || (synced && !behind && round >= ack.round),
      )
    );
  }

  /** Tells the followers the watermarks, and forgets the tombstones that nobody needs any more. */
  sendHeartbeat(): void {
    this.#heartbeatWanted = false;
    const heartbeat = this.#heartbeat(this.lastRound + 1);
    this.#ack = heartbeat;
    this.#sendToAll(heartbeat);
    const { replica } = this.#parts.leadership;
    pushAll(this.#forgotten, replica.dropTombstones(heartbeat.stableWatermark));
  }

  #heartbeat(round: number): HeartbeatMessage {
    const { group, leader } = this.#parts;
    const { epoch, sequence, commitWatermark, stableWatermark } = leader;
    return { type: "heartbeat", group, epoch, sequence, commitWatermark, stableWatermark, round };
  }

  #sendToAll(heartbeat: HeartbeatMessage): void {
    const { links, linkQueueBytes } = this.#parts;
    this.#sendHeld();
    links.peers.forEach((peer, index) => {
      // The bound holds for beats too; a follower that keeps silent is dropped.
      if (this.queueBytes(index) <= linkQueueBytes) {
        peer.send(heartbeat);
      }
    });
  }

  /** The turn ends: its entries leave. Returns what is to be stored, if anything. */
  endTurn(): Pick<GroupChange, "entries" | "forgotten"> | undefined {
    const entries = this.#entries;
    const forgotten = this.#forgotten;
    this.#entries = [];
    this.#forgotten = [];
    const last = entries[entries.length - 1];
    if (last !== undefined) {
      this.#sendEntries(entries);
      this.#givenOut = last.sequence;
    }
    return last === undefined && forgotten.length === 0 ? undefined : { entries, forgotten };
  }

  /** Sends one turn's entries to every follower that can take them, now or a moment later. */
  #sendEntries(entries: readonly Entry[]): void {
    const { leader, clock } = this.#parts;
    this.#commitWatermark = leader.commitWatermark;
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
      // At a quorum of 0 a write would be acknowledged before any copy has left.
      leader.writeQuorum > 0 &&
      // Partitions share their links, so each worker gets a message in each turn anyway.
      !leader.assigned &&
      // A follower that missed a lowered quorum makes the next takeover count by the old one.
      entries.every(({ key }) => key !== QUORUM_KEY)
    );
  }

  /** Those who were spared get what was held back. */
  #sendHeld(): void {
    const held = this.thrift.release();
    if (held !== undefined) {
      this.#cancelSparing?.();
      this.#cancelSparing = undefined;
      this.#sendTo(held.entries, (follower) => held.followers.includes(follower));
    }
  }

  #sendTo(entries: readonly Entry[], isMeant: (follower: number) => boolean): void {
    const { leader, linkQueueBytes } = this.#parts;
    const recipients: number[] = [];
    const direct: number[] = [];
    this.#peers.forEach((_, follower) => {
      const progress = leader.followers[follower];
      if (!progress?.connected || progress.behind || !isMeant(follower)) {
        return;
      }
      recipients.push(follower);
      if (this.#delay.applies(follower)) {
        this.#delay.hold(entries, follower);
      } else {
        direct.push(follower);
      }
    });
    this.#sendNow(entries, direct);
    for (const follower of recipients) {
      const queueBytes = this.queueBytes(follower);
      if (queueBytes > linkQueueBytes) {
        leader.fellBehind(follower);
        const { node } = this.#peers[follower]?.peer ?? {};
        this.#parts.logger.warn("follower.behind", { follower: node, queueBytes });
      }
    }
  }

  /** Each message goes to all before the next one is made, so that it is encoded once. */
  #sendNow(entries: readonly Entry[], followers: readonly number[]): void {
    for (const part of split(entries)) {
      const message = this.#message(part);
      for (const follower of followers) {
        this.#peers[follower]?.send(message);
      }
    }
    if (this.tracer.isAmong(entries)) {
      for (const follower of followers) {
        this.tracer.left(follower, this.#parts.clock.nowMs());
      }
    }
  }

  #message(entries: readonly Entry[]): EntriesMessage {
    const { group, leader } = this.#parts;
    const commitWatermark = this.#commitWatermark;
    return { type: "entries", group, epoch: leader.epoch, commitWatermark, entries };
  }
}
