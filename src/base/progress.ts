/**
 * A counter that long synchronous work advances. It is in shared memory, so another thread can tell
 * an event loop that is working from one that is stuck.
 */

/** One element, which wraps around. Only a change of it has a meaning. */
export const PROGRESS = new Int32Array(new SharedArrayBuffer(4));

let steps = 0;

/**
 * Call this at each step of work that may block the event loop for long, and that is certain to
 * end. It costs about a nanosecond.
 */
export function madeProgress(): void {
  steps = (steps + 1) | 0;
  PROGRESS[0] = steps;
}
