/**
 * A counter that long synchronous work advances. It is in shared memory, so another thread can tell
 * an event loop that is working from one that is stuck.
 */

/** One element, which wraps around. Only a change of it has a meaning. */
export const PROGRESS = new Int32Array(new SharedArrayBuffer(4));

const STEPS_PER_CALL = 4_096;

let steps = 0;
let listener = () => {};

/** For what can't wait until the end of a long turn. It is called every few thousand steps. */
export function onProgress(call: () => void): void {
  listener = call;
}

/**
 * Call this at each step of work that may block the event loop for long, and that is certain to
 * end. It costs about a nanosecond.
 */
export function madeProgress(): void {
  steps = (steps + 1) | 0;
  PROGRESS[0] = steps;
  if ((steps & (STEPS_PER_CALL - 1)) === 0) listener();
}
