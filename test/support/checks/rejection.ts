/**
 * Replaces `expect(promise).rejects` in a test that may have child processes. That matcher waits in
 * a nested event loop, which drops the outer loop's pending events. A child's output or exit is
 * reported only once, so the test would then wait for it forever.
 */
import { expect } from "bun:test";

/** Fails the test if the promise is fulfilled. */
export function rejectionOf(promise: Promise<unknown>): Promise<unknown> {
  return promise.then(
    () => expect.unreachable("The promise was expected to reject."),
    (error: unknown) => error,
  );
}

/** `expected` is what `toThrow` accepts: a part of the message, a pattern or a class. */
export async function expectRejection(promise: Promise<unknown>, expected?: unknown) {
  const error = await rejectionOf(promise);
  expect(() => {
    throw error;
  }).toThrow(expected);
}
