/**
 * The clocks of a seed. Their times are nominal: they change only by a move, so that the seed alone
 * decides what has expired. The real clocks are ahead by the time that the seed has taken.
 */
import { MovableClock } from "../../support/faults/movable-clock.ts";
import { START_MS } from "./setup.ts";

export class Clocks implements Disposable {
  /** The wall clock of the nodes, and of the programs that read their files. */
  readonly wall = new MovableClock();
  /** Redis shares a single node's wall clock. Beside a group, it stands for the group clock. */
  readonly redis: MovableClock;
  readonly #startedMs = performance.now();
  #wallMs = START_MS;
  #redisMs = START_MS;

  constructor(isGroup: boolean) {
    this.redis = isGroup ? new MovableClock() : this.wall;
    this.wall.setTo(START_MS);
    this.redis.setTo(START_MS);
  }

  get wallMs(): number {
    return this.#wallMs;
  }

  /** The time by which keys expire. A group may be behind it, but never ahead. */
  get redisMs(): number {
    return this.#redisMs;
  }

  /** How far a group may be behind Redis, because it need not count its downtime. */
  get lagMsMax(): number {
    return this.redis === this.wall ? 0 : this.#redisMs - START_MS;
  }

  get elapsedMs(): number {
    return Math.ceil(performance.now() - this.#startedMs);
  }

  moveTo(wallMs: number): void {
    this.#wallMs = wallMs;
    if (this.redis === this.wall) this.#redisMs = wallMs;
    this.wall.setTo(wallMs + this.elapsedMs);
  }

  /**
   * A whole group that starts may count as downtime only what exceeds its stored readings. None of
   * those precedes the wall clock of an earlier start.
   */
  countDowntime(): void {
    if (this.#wallMs <= this.#redisMs) return;
    this.#redisMs = this.#wallMs;
    this.redis.setTo(this.#redisMs + this.elapsedMs);
  }

  [Symbol.dispose](): void {
    for (const clock of new Set([this.wall, this.redis])) clock[Symbol.dispose]();
  }
}
