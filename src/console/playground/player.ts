/** Plays one game: makes moves, animates those with several steps, and goes back in time. */
import type { Game } from "../../playground/link.ts";
import { Session } from "../../playground/session.ts";
import type { Settings } from "../../playground/steered-world.ts";

/** Steps get faster, because an election of six nodes has dozens. */
const STEP_MS = { first: 600, least: 120, factor: 0.88 };

export class Player {
  readonly game: Game;
  session: Session;
  /** The moves that were undone, or are still to be played. A new move discards them. */
  future: string[] = [];
  changed = () => {};
  #animation: { steps: Generator<void>; isScript: boolean; timer: number } | undefined;

  constructor(game: Game) {
    this.game = game;
    this.session = new Session(game.settings, game.moves);
  }

  get isPlaying(): boolean {
    return this.#animation !== undefined;
  }

  get isScripted(): boolean {
    return this.#animation?.isScript === true;
  }

  move(move: string): void {
    this.stop();
    this.future = [];
    if (move === "play") this.#animate(this.session.stepsOf(move), false);
    else this.session.make(move);
    this.changed();
  }

  /** Plays these moves one after another, from the present state. */
  perform(moves: readonly string[]): void {
    this.stop();
    this.future = [...moves];
    this.#animate(this.#stepsOfFuture(), true);
    this.changed();
  }

  /** Starts a new session with these moves. */
  replay(moves: readonly string[], change: Partial<Settings> = {}): void {
    this.stop();
    this.future = [];
    this.session = new Session({ ...this.session.world.settings, ...change }, moves);
    this.changed();
  }

  /** Goes to the state after this many moves, backward or forward. */
  seek(count: number): void {
    this.stop();
    const all = [...this.session.moves, ...this.future];
    this.replay(all.slice(0, count));
    this.future = all.slice(count);
  }

  /** Pauses the learner's Play where it is, but skips to the end of prepared moves. */
  stop(): void {
    if (this.#animation === undefined) return;
    const { steps, isScript, timer } = this.#animation;
    this.#animation = undefined;
    clearTimeout(timer);
    if (isScript) for (const _ of steps);
    this.changed();
  }

  *#stepsOfFuture(): Generator<void> {
    for (let move = this.future.shift(); move !== undefined; move = this.future.shift()) {
      yield* this.session.stepsOf(move);
      if (this.future.length > 0) yield;
    }
  }

  #animate(steps: Generator<void>, isScript: boolean): void {
    if (matchMedia("(prefers-reduced-motion: reduce)").matches) for (const _ of steps);
    if (steps.next().done) return;
    const later = (ms: number) => {
      const step = () => {
        if (steps.next().done) this.stop();
        else later(Math.max(STEP_MS.least, ms * STEP_MS.factor));
        this.changed();
      };
      this.#animation = { steps, isScript, timer: window.setTimeout(step, ms) };
    };
    later(STEP_MS.first);
  }
}
