/**
 * Replays moves in short time slices, so that the tab stays responsive. The replayed session is
 * cached until `sessionOf` takes it.
 */
import type { Game } from "../course/link.ts";
import { Session } from "../course/session.ts";

const SLICE_MS = 20;

/** The cached session, the moves that it has begun, and the remaining steps of the last one. */
let spare: { session: Session; begun: string[]; steps?: Generator<void> } | undefined;
let latest: AbortController | undefined;

/** Returns a session with the game's moves made. It is instant if `prepare` has replayed them. */
export function sessionOf(game: Game): Session {
  latest?.abort();
  const session = advance(game, Number.POSITIVE_INFINITY) as Session;
  spare = undefined;
  return session;
}

/**
 * Replays the game in the background, and then calls `done`. Cancels the previous background
 * replay, but reuses its progress if this game's moves continue the moves replayed so far.
 */
export function prepare(game: Game, done = () => {}, afterMs = 0): AbortController {
  latest?.abort();
  latest = new AbortController();
  const { signal } = latest;
  const slice = () => signal.aborted || (advance(game, SLICE_MS) ? done() : setTimeout(slice));
  setTimeout(slice, afterMs);
  return latest;
}

/** Runs `work` in time slices, and passes its result to `done`. Returns a function to cancel it. */
export function inSlices<T>(work: Generator<void, T>, done: (result: T) => void): () => void {
  let timer = setTimeout(function slice() {
    for (const endMs = performance.now() + SLICE_MS; performance.now() < endMs;) {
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
