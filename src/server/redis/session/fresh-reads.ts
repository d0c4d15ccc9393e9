/**
 * Decides whether a connection's reads may use the local replica.
 *
 * By default, reads are current: they first pass a read barrier, or else go to the leader. One
 * barrier covers all commands that the connection had received when the barrier was requested.
 *
 * No barrier is used with READONLY or READ_LEVEL=local. A read is then only guaranteed to reflect
 * what the connection itself has written or watched.
 */

import type { Freshness, KvService } from "#core/contracts/interfaces/service.ts";
import { generationOf } from "#core/entries/formats/epoch.ts";
import type { Version } from "#core/entries/formats/version.ts";

/** How far a connection's input has been processed, in bytes since it was opened. */
export interface Input {
  readonly receivedBytes: number;
  /** The position that the parser has reached, at or after the end of the current command. */
  readonly parsedBytes: number;
}

export class FreshReads {
  /** Set by READONLY. */
  mayBeStale = false;
  /** Set during a read that the client may cache (CLIENT TRACKING), which goes to the leader. */
  isTracked = false;
  service: KvService;
  readonly #input: Input;
  readonly #readsLocally: boolean;
  readonly #usesBarriers: boolean;
  /** The result of the last barrier, and the end of the input that it covers. */
  #freshness: Freshness = "fresh";
  #coveredBytes = 0;
  #resume = () => {};
  /**
   * The position that the local replica needs before it may serve reads again. Until then, reads go
   * to the leader. `unknown` means that the leader has not reported its position yet.
   */
  #awaited: Version | "unknown" | undefined;
  /**
   * The last value of `#awaited` other than "unknown". A key listing waits until the local replica
   * has reached this position.
   */
  #position: Version | undefined;
  #awaiting = false;

  constructor(service: KvService, input: Input) {
    const { partitioned, readLevel } = service;
    this.service = service;
    this.#input = input;
    this.#readsLocally = partitioned === undefined && readLevel !== "linearizable";
    this.#usesBarriers = service.readBarrier !== undefined && readLevel === undefined;
    // No barrier will change this, so even a key count first asks the leader.
    if (readLevel === "linearizable") this.#freshness = "behind";
  }

  /**
   * Called before each local read. If it returns true, the command must wait for a barrier, and
   * `resume` is called when it may run.
   */
  waits(resume: () => void): boolean {
    if (!this.needsBarrier) return false;
    const freshness = this.service.readBarrier?.(this.#passed);
    this.#coveredBytes = this.#input.receivedBytes;
    if (freshness === undefined) this.#resume = resume;
    else this.#record(freshness);
    return freshness === undefined;
  }

  /** Whether the command that was parsed last needs a new barrier before it reads locally. */
  get needsBarrier(): boolean {
    if (!this.#usesBarriers || this.mayBeStale || this.isTracked) return false;
    return this.#input.parsedBytes > this.#coveredBytes;
  }

  /** Whether the last barrier has failed, so that only the leader can serve a current read. */
  get isBehind(): boolean {
    return this.#freshness === "behind" && !this.mayBeStale;
  }

  /** Whether the local replica may serve the current read. If not, it must go to the leader. */
  servesLocally(): boolean {
    if (!this.#readsLocally || this.isBehind || this.isTracked) return false;
    if (this.#awaited === undefined) return true;
    void this.#catchUp();
    return false;
  }

  /** Records that later reads must reflect this position. Undefined means that they already do. */
  expect(position: Version | "unknown" | undefined): void {
    this.#awaited = position;
    if (position !== "unknown") this.#position = position;
    if (position !== undefined) this.forwarded();
  }

  /**
   * Records that a request was forwarded to the leader. The client has then seen a state that is
   * newer than the last barrier, so the next local read needs a new barrier.
   */
  forwarded(): void {
    this.#coveredBytes = 0;
  }

  /** Resolves when the local replica has everything that the connection has written or watched. */
  async caughtUp(): Promise<void> {
    const position = this.#position;
    if (this.service.partitioned !== undefined || position === undefined) return;
    const { epoch, sequence } = position;
    // The key is empty because it does not matter: a group has one history for all keys.
    await this.service.waitForVersion("", { epoch: generationOf(epoch), sequence });
    if (this.#awaited === position) this.expect(undefined);
  }

  readonly #passed = (freshness: Freshness): void => {
    this.#record(freshness);
    this.#resume();
  };

  #record(freshness: Freshness): void {
    this.#freshness = freshness;
    // The barrier was requested after the connection's last write, so it covers that write.
    if (freshness === "fresh") this.expect(undefined);
  }

  async #catchUp(): Promise<void> {
    if (this.#awaiting) return;
    this.#awaiting = true;
    // After a timeout, reads keep going to the leader, and the next read starts another wait.
    await this.caughtUp().catch(() => {});
    this.#awaiting = false;
  }
}
