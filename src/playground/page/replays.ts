/** Replays moves in slices, so that the tab stays responsive, and keeps the result for its user. */
import type { Game } from "../course/link.ts";
import { Session } from "../course/session.ts";

const SLICE_MS = 20;

/** `steps` are those that remain of the last move in `begun`. */
let spare: { session: Session; begun: string[]; steps?: Generator<void> } | undefined;
let latest: AbortController | undefined;

/** Takes no time if the game has been prepared. */
export function sessionOf(game: Game): Session {
  latest?.abort();
  const session = advance(game, Number.POSITIVE_INFINITY) as Session;
  spare = undefined;
  return session;
}

/** Abandons the previous preparation, but builds on it if this game continues that one. */
export function prepare(game: Game, done = () => {}, afterMs = 0): AbortController {
  latest?.abort();
  latest = new AbortController();
  const { signal } = latest;
  const slice = () => signal.aborted || (advance(game, SLICE_MS) ? done() : setTimeout(slice));
  setTimeout(slice, afterMs);
  return latest;
}

/** Returns a function that abandons the work. */
export function inSlices<T>(work: Generator<void, T>, done: (result: T) => void): () => void {
  let timer = setTimeout(function slice() {
    for (const endMs = performance.now() + SLICE_MS; performance.now() < endMs; ) {
      const step = work.next();
      if (step.done) return done(step.value);
    }
    timer = setTimeout(slice);
  });
  return () => clearTimeout(timer);
}

function advance({ settings, moves }: Game, ms: number): Session | undefined {
  const endMs = performance.now() + ms;
  const isSame = JSON.stringify(spare?.session.world.settings) === JSON.stringify(settings);
  if (!isSame || !spare?.begun.every((move, at) => move === moves[at])) {
    spare = { session: new Session(settings), begun: [] };
  }
  while (performance.now() < endMs) {
    if (spare.steps?.next().done === false) continue;
    const move = moves[spare.begun.length];
    if (move === undefined) return spare.session;
    spare.begun.push(move);
    spare.steps = spare.session.stepsOf(move);
  }
  return undefined;
}
