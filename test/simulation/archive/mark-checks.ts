/** Checks that each mark ends a state that the group has committed, at a time that fits it. */
import { UsageError } from "#base/process/exit-code.ts";
import { flushedBy, type Mark } from "#core/contracts/api/changes.ts";
import { FIRST_EPOCH_MS } from "#core/entries/formats/epoch.ts";
import { EXACT_MS } from "#tools/cli/archive/archive.ts";
import type { World } from "../world/world.ts";
import type { CommittedStates, State } from "./committed-states.ts";
import { areSame, type Contents, differingKeys, showHeld, showKey } from "./contents.ts";
import { DecodedState } from "./decoded-state.ts";
import type { Origin } from "./leader-streams.ts";
import type { ArchiveSums } from "./sums.ts";

/** The time of a mark is rounded up. */
const ROUNDING_MS = 1.001;

export interface CheckedMark extends Mark {
  readonly state: State;
}

interface Context {
  /** The generation's lines so far. */
  readonly decoded: DecodedState;
  readonly previous: CheckedMark | undefined;
  readonly origin: Origin;
}

export class MarkChecks implements Disposable {
  /** In the order of their arrival. Those of two generations may alternate. */
  readonly marks: CheckedMark[] = [];
  readonly #world: World;
  readonly #states: CommittedStates;
  readonly #sums: ArchiveSums;
  readonly #decoders = new DisposableStack();

  constructor(world: World, states: CommittedStates, sums: ArchiveSums) {
    this.#world = world;
    this.#states = states;
    this.#sums = sums;
  }

  /** Returns the function that takes each mark of the generation, and the lines before it. */
  beginGeneration(): (lines: readonly string[], mark: Mark, origin: Origin) => void {
    const decoded = this.#decoders.use(new DecodedState(this.#states.ttlText));
    let previous: CheckedMark | undefined;
    return (lines, mark, origin) => {
      for (const line of lines) decoded.add(line);
      const found = this.#stateOf(mark, { decoded, previous, origin });
      if (typeof found === "string") {
        this.#world.broken("archive", `the mark ${JSON.stringify(mark)} ${found}`);
        return;
      }
      this.#count(lines, mark, previous);
      previous = { ...mark, state: found };
      this.marks.push(previous);
    };
  }

  [Symbol.dispose](): void {
    this.#decoders.dispose();
  }

  /** Returns the mark's state, or what is wrong with the mark. */
  #stateOf(mark: Mark, { decoded, previous, origin }: Context): State | string {
    let contents: Contents;
    try {
      contents = decoded.read(FIRST_EPOCH_MS + this.#world.trueMs);
    } catch (error) {
      if (!(error instanceof UsageError)) throw error;
      return `can't be restored: ${error.message}`;
    }
    if (mark.at < (previous?.at ?? 0)) return `is before one at ${previous?.at}`;
    const { all } = this.#states;
    const fitting = this.#timesOf(mark, origin).flatMap(([fromMs, toMs]) =>
      this.#states.between(fromMs, toMs),
    );
    const state = fitting.find((it) => areSame(it.contents, contents));
    if (state === undefined) return this.#explain(contents, fitting);
    const changedAtMs = all[all.lastIndexOf(previous?.state ?? state) + 1]?.sinceMs ?? Infinity;
    if (!mark.late && state.sinceMs - changedAtMs > EXACT_MS) {
      return `is not late, although it merges the changes since ${changedAtMs} ms`;
    }
    return state;
  }

  #count(lines: readonly string[], { at }: Mark, previous: Mark | undefined): void {
    const sums = this.#sums;
    sums.marks += 1;
    sums.flushLines += lines.filter(flushedBy).length;
    if (previous === undefined) sums.bases += 1;
    else if (lines.length > 0 && at - previous.at > EXACT_MS) sums.gaps += 1;
  }

  /** The ranges of true time that a mark may stand for, by each setting of its leader's clock. */
  #timesOf({ at, late }: Mark, { machine, openedAtMs }: Origin): [number, number][] {
    const nowMs = this.#world.trueMs;
    // While a clock is behind the last mark, all marks repeat the time of that one.
    const isUndated = late && this.marks.some((earlier) => earlier.at === at);
    return [0, ...machine.wallErrorsMs].flatMap((errorMs) => {
      const atMs = at - FIRST_EPOCH_MS - machine.wallOffsetMs - errorMs;
      if (atMs < openedAtMs) return [];
      if (isUndated) return [[openedAtMs, Math.min(atMs, nowMs)]];
      return atMs - ROUNDING_MS <= nowMs ? [[atMs - ROUNDING_MS, atMs]] : [];
    });
  }

  #explain(contents: Contents, fitting: readonly State[]): string {
    const { all } = this.#states;
    const at = all.findLastIndex((state) => areSame(state.contents, contents));
    if (at >= 0) {
      const [sinceMs, untilMs] = [all[at]?.sinceMs, all[at + 1]?.sinceMs ?? "now"];
      return `has the state of another time, from ${sinceMs} ms until ${untilMs}`;
    }
    const expected = (fitting[0] ?? all.at(-1))?.contents ?? new Map();
    const [key = "", ...others] = differingKeys(expected, contents);
    return (
      `has a state that was never committed: ${showKey(key)} has ${showHeld(contents.get(key))} ` +
      `instead of ${showHeld(expected.get(key))}, and ${others.length} more keys differ`
    );
  }
}
