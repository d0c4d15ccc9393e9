/** Keeps a plan up to date with the leader's stream, which it reads only between batches. */
import { invariant } from "#base/invariant.ts";
import { readToken } from "#core/watching/token.ts";
import { sequenceOf } from "../transfer/own-writes.ts";
import type { Place } from "./key-lines.ts";
import type { LaterStep, Plan } from "./plan.ts";

/** The leader sends its marks ten times a second, so waiting for each batch's mark is too slow. */
const UNSEEN_BATCHES_MAX = 8;
/** How long, by the marks, the stream may take to show a write that the leader has reported. */
const NEWS_MS_MAX = 30_000;
/** A gap, such as a failover, counts as this much of a wait. */
const MARK_MS_MAX = 400;

export class News {
  readonly #plan: Plan;
  readonly #steps: AsyncIterator<LaterStep>;
  /** The sequence numbers of the latest batches. */
  readonly #written: number[] = [];

  constructor(plan: Plan, steps: AsyncIterator<LaterStep>) {
    this.#plan = plan;
    this.#steps = steps;
  }

  /** The plan knows every write up to this sequence number. */
  get sequence(): number {
    return readToken(this.#plan.mark.position).sequence;
  }

  async nextMark(): Promise<void> {
    for (;;) {
      const { done, value: step } = await this.#steps.next();
      invariant(!done, "the leader's steps do not end");
      this.#plan.observe(step);
      // A step with a point is from the archive, and the leader may be seconds ahead of it.
      if (step.mark !== undefined && step.point === undefined) return;
    }
  }

  /** Call it after each batch, so that the leader never has much to keep for this reader. */
  async keepUp(version: string | null): Promise<void> {
    if (version !== null) this.#written.push(sequenceOf(version));
    const due = this.#written.length > UNSEEN_BATCHES_MAX ? this.#written.shift() : undefined;
    if (due !== undefined) await this.#readUntil(() => this.sequence >= due, NEWS_MS_MAX);
  }

  /** Reads until this key changes. Resolves with false if the marks advance by `forMs` first. */
  about(place: Place, forMs = NEWS_MS_MAX): Promise<boolean> {
    const { keys } = this.#plan;
    const known = keys.get(place);
    return this.#readUntil(() => !Bun.deepEquals(keys.get(place), known), forMs);
  }

  async #readUntil(isDone: () => boolean, forMs: number): Promise<boolean> {
    for (let leftMs = forMs; !isDone();) {
      if (leftMs <= 0) return false;
      const { at } = this.#plan.mark;
      await this.nextMark();
      // The time of the marks stands still after the leader's clock was set back.
      leftMs -= Math.min(Math.max(1, this.#plan.mark.at - at), MARK_MS_MAX);
    }
    return true;
  }
}
