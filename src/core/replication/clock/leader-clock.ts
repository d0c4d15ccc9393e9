/**
 * The group clock of one leadership. It collects the members' reports from the campaign on, and
 * advances the clock by the downtime that the reports agree on. It may advance only until the
 * leader first stores the clock, because a later advance would shorten the TTLs that the leader has
 * set since.
 */

import { maxOf } from "#base/structures/arrays.ts";
import type { Downtime } from "../../contracts/interfaces/proposer.ts";
import { STEP_MS_MIN } from "../../contracts/protocol/clock-reading.ts";
import type { ClockReading } from "../../contracts/protocol/group-record.ts";
import type { AnswerMessage } from "../../contracts/protocol/messages.ts";
import type { GroupMetadata } from "../../entries/group/group-metadata.ts";
import { assertRule } from "../assert-rule.ts";
import type { ClockKeeper } from "./clock-keeper.ts";
import type { ClockHost } from "./host.ts";
import { agreedTime, later, originOf } from "./reports.ts";
import type { UnixClock } from "./unix-clock.ts";

/**
 * How long a leader that accepts writes waits for a second clock report. This is longer than the 2
 * s that links need to reconnect.
 */
const WAIT_MS = 3_000;

type Host = ClockHost & { readonly clock: ClockKeeper };

interface Received {
  readonly report: ClockReading;
  /** When the report arrived, by this node's monotonic clock. */
  readonly atMs: number;
}

export class LeaderClock implements Downtime {
  /**
   * The wall-clock-based clock of a single node (unix-clock.ts). Once the node has a peer, this
   * clock is used only for its total of past downtime.
   */
  unixClock: UnixClock | undefined;
  readonly #host: Host;
  #totalMs = 0;
  /** `totalMs` at the start, or when the clock was last stored. */
  #storedTotalMs = 0;
  /** The last report of each other node, by incarnation, so that no node counts twice. */
  readonly #others = new Map<string, Received>();
  /** The incarnations of the other nodes that have answered, with or without a report. */
  readonly #answered = new Set<string>();
  #own: Received | undefined;
  #members = 1;
  /** The metadata that the leader inherited. Set only while the leader waits for clock reports. */
  #inherited: GroupMetadata | undefined;
  #deadlineMs: number | undefined;
  /** Whether this leader has stored its clock. From then on, the clock must not jump. */
  #fixed = false;

  constructor(host: Host) {
    this.#host = host;
  }

  get totalMs(): number {
    return this.unixClock?.downtimeMs ?? this.#totalMs;
  }

  /** Whether the clock has followed a step of the wall clock since it was last stored. */
  get hasStepped(): boolean {
    if (this.unixClock === undefined) return false;
    this.unixClock.read();
    return Math.abs(this.totalMs - this.#storedTotalMs) >= STEP_MS_MIN;
  }

  /** Records the clock report in a `vote` or `state` message. */
  receive(message: AnswerMessage): void {
    if (message.type !== "vote" && message.type !== "state") return;
    const { record } = this.#host;
    const { clock: report, voteState } = message;
    const isMember =
      message.type === "vote" || message.identity?.groupId === record.identity?.groupId;
    if (!isMember || voteState.incarnation === record.incarnation) return;
    this.#answered.add(voteState.incarnation);
    if (report === undefined) return;
    this.#others.set(voteState.incarnation, { report, atMs: this.#nowMs });
  }

  /**
   * Records this node's own clock report. Call this before the metadata entry fetched from the
   * voters replaces this node's entry.
   */
  elected(): void {
    const report = this.#host.clock.report();
    this.#own = report && { report, atMs: this.#nowMs };
  }

  /** Makes this node's clock the group clock. Returns whether it must be stored right away. */
  start(members: number): boolean {
    const { clock } = this.#host;
    const { logger } = this.#host.options;
    const metadata = clock.sync(1);
    this.#members = members;
    this.#totalMs = metadata.downtimeMs;
    this.unixClock = clock.unix;
    this.#storedTotalMs = this.totalMs;
    const mayLackDowntime = clock.restarted || this.unixClock !== undefined;
    const hasRun = !mayLackDowntime && this.#own?.report.epoch === metadata.epoch;
    if (hasRun || metadata.epoch === undefined || !this.#host.replica.hasExpiringKeys) {
      clock.confirm(0);
      return false;
    }
    if (this.unixClock?.isInForce) {
      const downtimeMs = Math.max(0, Math.floor(this.totalMs - metadata.downtimeMs));
      logger.info("clock.advanced", { downtimeMs, reports: 1, largestMs: downtimeMs });
      return true;
    }
    this.#inherited = metadata;
    if (this.unixClock === undefined && this.#decide()) return true;
    if (this.#haveAllAnswered) this.#giveUp();
    return false;
  }

  /**
   * Handles a member that joins. Returns whether the clock must be stored right away, so that the
   * member has the present time when it has caught up.
   */
  joined(message: AnswerMessage): boolean {
    this.receive(message);
    if (this.#inherited === undefined) return this.#host.replica.hasExpiringKeys;
    if (this.#decide()) return true;
    if (this.#haveAllAnswered) this.#giveUp();
    return this.#haveAllAnswered;
  }

  /** Returns whether the leader still waits for clock reports. Called periodically. */
  waits(acceptsWrites: boolean): boolean {
    if (this.#inherited !== undefined && acceptsWrites) {
      this.#deadlineMs ??= this.#nowMs + WAIT_MS;
      if (this.#nowMs >= this.#deadlineMs) this.#giveUp();
    }
    return this.#inherited !== undefined;
  }

  checkExpiry(expiresAtMs: number): void {
    if (this.#inherited !== undefined) this.#host.clock.checkExpiry(expiresAtMs);
  }

  fix(): Pick<GroupMetadata, "epoch" | "originMs"> {
    const host = this.#host;
    const { clock } = host.options;
    if (this.#inherited !== undefined) this.#giveUp();
    this.#fixed = true;
    this.#storedTotalMs = this.totalMs;
    const epoch = host.leader?.epoch;
    // Store no origin if the wall clock has gone back. The origin would be too early, and
    // `agreedTime` could then not use it to cap the reports from earlier epochs.
    if (host.clock.isBehind) return { epoch };
    const times = this.#reports(this.#others.values()).map(({ timeOfDayMs }) => timeOfDayMs);
    const now = { clockMs: host.clock.read(), members: this.#members };
    return { epoch, originMs: originOf([clock.timeOfDayMs(), ...times], now) };
  }

  /** Advances the clock and returns true if there are enough reports. */
  #decide(): boolean {
    const { clock, options } = this.#host;
    const reports = this.#reports([...this.#others.values(), ...(this.#own ? [this.#own] : [])]);
    const agreedMs = agreedTime(reports, { ...this.#inherited, members: this.#members });
    if (agreedMs === undefined) return false;
    assertRule(!this.#fixed, "the group clock never jumps after its leader has stored it");
    assertRule(reports.length > 1 || this.#members <= 1, "one wall clock never decides the time");
    const clockMs = clock.read();
    const downtimeMs = Math.max(0, Math.floor(agreedMs - clockMs));
    const largestMs = Math.round(maxOf(reports.map((report) => report.clockMs)) - clockMs);
    this.#inherited = undefined;
    this.#totalMs += downtimeMs;
    clock.confirm(downtimeMs);
    options.logger.info("clock.advanced", { downtimeMs, reports: reports.length, largestMs });
    return true;
  }

  /**
   * Whether every member has answered. No further report can then arrive, so the leader stops
   * waiting. While it waits, keys with a TTL are unreadable.
   */
  get #haveAllAnswered(): boolean {
    return this.#answered.size + 1 >= this.#members;
  }

  #giveUp(): void {
    this.#inherited = undefined;
    this.#host.clock.confirm(0);
    this.#host.options.logger.warn("clock.unconfirmed");
  }

  /** Returns the reports, each advanced by the time since it arrived. */
  #reports(received: Iterable<Received>): ClockReading[] {
    return [...received].map(({ report, atMs }) => later(report, this.#nowMs - atMs));
  }

  get #nowMs(): number {
    return this.#host.options.clock.nowMs();
  }
}
