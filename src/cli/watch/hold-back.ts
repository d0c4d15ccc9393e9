/**
 * Keeps `--exec` from acting on a state that the store never had: changes inside a gap are held
 * until the watch has caught up, and only the newest one of each key is passed on.
 */
import { printNote } from "../output.ts";
import { type Change, type KeyChange, withMore } from "./changes.ts";

export interface HoldLimits {
  /** A partition that stays down must not stop the commands for all others. */
  readonly durationMs: number;
  /** Total length of the held lines. */
  readonly characters: number;
}

const LIMITS: HoldLimits = { durationMs: 30_000, characters: 64 * 1024 ** 2 };

/** Passes on puts, deletes and resets. Beyond a limit, the rest of that gap is not held. */
export async function* holdBackGaps(
  changes: AsyncIterator<Change>,
  limits = LIMITS,
): AsyncGenerator<Change> {
  let gap: HeldGap | undefined;
  for (;;) {
    const next = changes.next();
    if (gap !== undefined && !(await gap.canWaitFor(next))) {
      printNote("The watch has not caught up yet; running the command for the changes so far.");
      yield* gap.release({ complete: false });
      gap = undefined;
    }
    const { done, value: change } = await next;
    if (done) return;
    switch (change.event) {
      case "catching-up":
        gap ??= new HeldGap(limits);
        break;
      case "caught-up":
        yield* gap?.release({ complete: true }) ?? [];
        gap = undefined;
        break;
      case "reset":
        gap &&= new HeldGap(limits);
        yield change;
        break;
      default:
        if (gap === undefined) yield change;
        else gap.hold(change);
    }
  }
}

class HeldGap {
  readonly #limits: HoldLimits;
  readonly #byKey = new Map<string, KeyChange>();
  #characters = 0;
  /** Counts from the first held change: with nothing to run, there is no hurry. */
  #deadlineMs: number | undefined;

  constructor(limits: HoldLimits) {
    this.#limits = limits;
  }

  hold(change: KeyChange): void {
    const { key } = JSON.parse(change.text) as { key: string };
    this.#characters += change.text.length - (this.#byKey.get(key)?.text.length ?? 0);
    this.#byKey.delete(key);
    this.#byKey.set(key, change);
    this.#deadlineMs ??= performance.now() + this.#limits.durationMs;
  }

  /** False if a limit is reached before the promise settles. */
  async canWaitFor(next: Promise<unknown>): Promise<boolean> {
    if (this.#deadlineMs === undefined) return true;
    const { promise, resolve } = Promise.withResolvers<boolean>();
    // Also keeps a rejection from counting as unhandled while commands run.
    const settled = () => resolve(true);
    next.then(settled, settled);
    const leftMs = this.#deadlineMs - performance.now();
    if (leftMs <= 0 || this.#characters > this.#limits.characters) return false;
    const timer = setTimeout(resolve, leftMs, false);
    return promise.finally(() => clearTimeout(timer));
  }

  release({ complete }: { readonly complete: boolean }): readonly Change[] {
    const held = [...this.#byKey.values()];
    return held.map((change, index) => withMore(change, !complete || index < held.length - 1));
  }
}
