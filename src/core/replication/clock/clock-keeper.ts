/**
 * Keeps one node's group clock in any role, and carries it across a restart: the node stores a
 * reading of the group clock and its wall clock with the group record, and reports that reading
 * plus the wall-clock time since. A new leader decides from such reports (leader-clock.ts). A
 * single `kvnode redis-server` needs no reports until it has a peer (unix-clock.ts).
 */

import { refusal } from "#base/errors.ts";
import { INJECTED_BUG } from "../../contracts/injected-bug.ts";
import { hasOutrunReading, STEP_MS_MIN } from "../../contracts/protocol/clock-reading.ts";
import type { ClockReading } from "../../contracts/protocol/group-record.ts";
import { GroupClock } from "../../entries/group/group-clock.ts";
import {
  type GroupMetadata,
  METADATA_KEY,
  metadataOf,
} from "../../entries/group/group-metadata.ts";
import type { ClockHost } from "./host.ts";
import { later } from "./reports.ts";
import { UnixClock } from "./unix-clock.ts";

/** `Date.now` rounds down, so a difference of two readings may be this much too large. */
const RESOLUTION_MS = 1;

/** What a node knew about the clock when it started. */
interface Restart {
  /** The group clock's time in the node's metadata entry at the start. */
  readonly metadataMs: number;
}

export class ClockKeeper {
  readonly #host: ClockHost;
  readonly #clock = new GroupClock();
  /** The wall-clock-based clock of a single node. While it is set, `#clock` is unused. */
  #unix: UnixClock | undefined;
  /** The Unix clock's `downtimeMs` at the start, or after the last clock step that was logged. */
  #loggedDowntimeMs = 0;
  /** The last reading that was stored, if any. */
  #stored: ClockReading | undefined;
  /**
   * Set from a restart until a leader confirms the time. Until then, the clock does not include the
   * time for which this node was down.
   */
  #restart: Restart | undefined;

  /** The host's record and replica must already be loaded. */
  constructor(host: ClockHost) {
    this.#host = host;
    const { clock, unixClock } = host.options;
    const metadata = metadataOf(host.replica.get(METADATA_KEY));
    this.#stored = host.record.clock;
    const hasOutrun = hasOutrunReading(metadata, this.#stored, clock.timeOfDayMs());
    if (unixClock && !this.#hasPeer && !hasOutrun) {
      const stepped = () => void clock.after(0, () => this.#stepped());
      const hasTtls = host.replica.expiringKeys > 0 || host.replica.hasExpiringFields;
      const stored = this.#stored;
      this.#unix = new UnixClock({ clock, metadata, stored, hasTtls, stepped });
      this.#loggedDowntimeMs = this.#unix.downtimeMs;
    } else if (!host.empty || host.rolledBack) {
      this.#restart = { metadataMs: metadata.clockMs };
    }
  }

  get unix(): UnixClock | undefined {
    return this.#unix;
  }

  /** Whether the wall clock is earlier than the stored reading, so that one of the two is wrong. */
  get isBehind(): boolean {
    return this.#host.options.clock.timeOfDayMs() < (this.#stored?.timeOfDayMs ?? 0);
  }

  /** Whether the node has restarted and the clock may not include its downtime yet. */
  get restarted(): boolean {
    return this.#restart !== undefined;
  }

  /**
   * The Unix time at which the group clock read 0, by the stored reading. It is set only while the
   * clock may lack the downtime, because the wall clock would then give expiry times that are late.
   */
  get storedOriginMs(): number | undefined {
    const stored = this.restarted ? this.#stored : undefined;
    return stored && stored.timeOfDayMs - stored.clockMs;
  }

  /** The group clock in ms, as known to this node. */
  read(): number {
    if (this.#unix !== undefined) return this.#unix.read();
    if (!this.#clock.started) {
      this.sync();
    }
    return this.#clock.read(this.#host.options.clock.nowMs());
  }

  /**
   * Syncs the clock with the time in the metadata entry, and returns the metadata. If no time is
   * stored, the clock starts at `first`. Only a leader may pass `first`.
   */
  sync(first = 0): GroupMetadata {
    const { replica, leader, follower, options } = this.#host;
    const stored = INJECTED_BUG === "lives-anew" ? undefined : replica.get(METADATA_KEY);
    const metadata = metadataOf(stored);
    const unix = this.#unix;
    if (unix !== undefined && !this.#hasPeer) return metadata;
    const clockMs = Math.max(first, metadata.clockMs);
    const epoch = metadata.epoch ?? stored?.epoch ?? 0;
    const nowMs = options.clock.nowMs();
    if (clockMs > 0) {
      this.#clock.observe({ clockMs, epoch, author: metadata.epoch }, nowMs);
    }
    if (leader !== undefined) {
      this.#clock.lead(leader.epoch, nowMs);
    } else if (follower.leadership?.epoch === epoch && clockMs !== this.#restart?.metadataMs) {
      this.#restart = undefined;
    }
    if (unix !== undefined) this.#endUnixClock(unix);
    return metadata;
  }

  get #hasPeer(): boolean {
    const { roster, follower } = this.#host;
    return roster.members.length > 1 || follower.leadership !== undefined;
  }

  /**
   * Switches from the Unix clock to the ordinary group clock. A leader continues from the Unix
   * clock's time. A follower does not, because it has joined a group that has its own clock.
   */
  #endUnixClock(unix: UnixClock): void {
    const { leader, options } = this.#host;
    unix.hasEnded = true;
    this.#unix = undefined;
    if (leader !== undefined) this.#clock.resume(unix.read(), leader.epoch, options.clock.nowMs());
  }

  #stepped(): void {
    const unix = this.#unix;
    if (unix === undefined) return;
    // A pause between reading the monotonic clock and the wall clock looks like a clock step.
    // Reading again undoes such a false step.
    unix.read();
    const stepMs = Math.round(unix.downtimeMs - this.#loggedDowntimeMs);
    if (Math.abs(stepMs) < STEP_MS_MIN) return;
    this.#loggedDowntimeMs = unix.downtimeMs;
    this.#host.options.logger.warn("clock.stepped", { stepMs });
    // Run the leader's tick now. It stores the jump of the clock, and deletes the expired keys
    // before a jump back could revive them.
    this.#host.leader?.tick();
  }

  /** Advances the leader's clock by the agreed downtime, and marks the time as confirmed. */
  confirm(advanceMs: number): void {
    this.#clock.advance(advanceMs);
    this.#restart = undefined;
  }

  toStore(): ClockReading | undefined {
    const report = this.report();
    // Keep the stored reading in two cases. While the time is unconfirmed, a new reading could come
    // from a wrong wall clock, and storing it would make the error permanent. And if the wall clock
    // has gone back, its later correction would count as downtime.
    const keeps = this.#unix === undefined && (this.restarted || this.isBehind);
    if (!keeps) this.#stored = report ?? this.#stored;
    return this.#stored;
  }

  /** Returns the current time according to this node alone, or undefined if it cannot tell. */
  report(): ClockReading | undefined {
    const { clock } = this.#host.options;
    const { epoch } = this.sync();
    if (this.#restart !== undefined) {
      const stored = this.#stored;
      const elapsedMs = Math.floor(clock.timeOfDayMs()) - (stored?.timeOfDayMs ?? 0);
      // Report nothing if the wall clock has gone back. It is wrong, and since the smallest report
      // wins, it would override the correct ones.
      return stored === undefined || elapsedMs < 0 ? undefined : later(stored, elapsedMs);
    }
    if (epoch === undefined) return undefined;
    if (this.#unix !== undefined) {
      const clockMs = Math.floor(this.#unix.read());
      return { epoch, clockMs, timeOfDayMs: Math.max(0, this.#unix.originMs + clockMs) };
    }
    const clockMs = Math.max(0, Math.floor(this.read()) - RESOLUTION_MS);
    return { epoch, clockMs, timeOfDayMs: Math.max(0, Math.floor(clock.timeOfDayMs())) };
  }

  /**
   * Returns the time up to which keys may have expired while the node was down, and must be hidden.
   * The result is 0 once a leader has confirmed the time, and infinite if this node cannot tell.
   */
  suspectedMs(): number {
    if (!this.restarted || INJECTED_BUG === "downtime-shown") {
      return 0;
    }
    const report = this.report();
    return this.restarted ? (report?.clockMs ?? Number.POSITIVE_INFINITY) : 0;
  }

  /**
   * Throws if it is uncertain whether a key with this expiry time has expired: the group clock says
   * no, but this node's unconfirmed estimate of its downtime says that it may have.
   */
  checkExpiry(expiresAtMs: number): void {
    if (expiresAtMs <= this.suspectedMs() && expiresAtMs > this.read()) {
      throw refusal(
        "recovering",
        "This key may have expired while this node was down, and no other node has confirmed " +
          "the time yet; try again in a moment, or start the other nodes.",
      );
    }
  }
}
