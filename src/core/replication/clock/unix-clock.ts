/**
 * The group clock of a single `kvnode redis-server`: the wall clock minus a fixed origin. An expiry
 * time then corresponds to a Unix time, as in Redis.
 *
 * Each jump of the wall clock is counted as downtime, which may be negative. The *request clock*,
 * which is the group clock minus all downtime, therefore still follows the monotonic clock.
 */

import type { Clock } from "#base/clock.ts";
import type { UnixClockView } from "../../contracts/interfaces/proposer.ts";
import { NEW_ORIGIN_MS, STEP_MS_MIN } from "../../contracts/protocol/clock-reading.ts";
import type { ClockReading } from "../../contracts/protocol/group-record.ts";
import type { GroupMetadata } from "../../entries/group/group-metadata.ts";

/** The largest fraction that the monotonic clock may add to the wall clock's whole milliseconds. */
const FRACTION_MS_MAX = 0.999;

interface UnixClockParts {
  readonly clock: Pick<Clock, "nowMs" | "timeOfDayMs">;
  readonly metadata: GroupMetadata;
  readonly stored: ClockReading | undefined;
  /** Whether any key or field has a TTL. */
  readonly hasTtls: boolean;
  /** Called from within `read` when the wall clock has jumped by at least STEP_MS_MIN. */
  stepped(): void;
}

export class UnixClock implements UnixClockView {
  readonly originMs: number;
  /** The sum of all downtime and wall-clock steps as of the last `read`. It may be negative. */
  downtimeMs: number;
  hasEnded = false;
  readonly #parts: UnixClockParts;
  /** The request clock (the group clock without `downtimeMs`) minus the monotonic clock. */
  readonly #offsetMs: number;

  constructor(parts: UnixClockParts) {
    const { clock, metadata, stored } = parts;
    // Start at 1 or later, because a time of 0 means that none is stored. That holds for both the
    // group clock and the request clock.
    const metadataMs = Math.max(1, metadata.clockMs);
    this.#parts = parts;
    this.originMs = originOf(parts);
    this.downtimeMs = metadata.downtimeMs + Math.max(0, (stored?.clockMs ?? 0) - metadataMs);
    this.#offsetMs = metadataMs - metadata.downtimeMs - clock.nowMs();
    this.#follow();
  }

  get isInForce(): boolean {
    return !this.hasEnded && this.#wallMs() > 0;
  }

  read(): number {
    const beforeMs = this.downtimeMs;
    const clockMs = this.#follow();
    if (Math.abs(this.downtimeMs - beforeMs) >= STEP_MS_MIN) this.#parts.stepped();
    return clockMs;
  }

  /**
   * Returns the current time, and adds any step of the wall clock to `downtimeMs`. While the wall
   * clock is earlier than the origin, the time follows the monotonic clock instead.
   */
  #follow(): number {
    const runningMs = this.#parts.clock.nowMs() + this.#offsetMs + this.downtimeMs;
    const wallMs = this.#wallMs();
    if (this.hasEnded || wallMs <= 0) return runningMs;
    const clockMs = Math.min(Math.max(runningMs, wallMs), wallMs + FRACTION_MS_MAX);
    this.downtimeMs += clockMs - runningMs;
    return clockMs;
  }

  #wallMs(): number {
    return Math.floor(this.#parts.clock.timeOfDayMs()) - this.originMs;
  }
}

/**
 * Returns the Unix time at which the group clock read 0. For an existing data directory, that is
 * the difference between the wall clock and the group clock in the stored reading.
 */
function originOf({ clock, metadata, stored, hasTtls }: UnixClockParts): number {
  if (metadata.clockMs === 0) return NEW_ORIGIN_MS;
  // Without a reading, the downtime is unknown.
  const { timeOfDayMs, clockMs } = stored ?? { ...metadata, timeOfDayMs: clock.timeOfDayMs() };
  const originMs = Math.floor(timeOfDayMs - clockMs);
  // An origin in the future may come from a wall clock that was ahead, and would then extend every
  // TTL in every later save. Without TTLs, no stored time depends on that origin, so replace it.
  return !hasTtls && originMs >= clock.timeOfDayMs() ? NEW_ORIGIN_MS : originMs;
}
