/**
 * Crashes the node if a condition that only a bug can violate is false, because a corrupt replica
 * is worse than none. Never use it for anything that a client, a peer or a setting can cause.
 */
export function invariant(condition: unknown, what: string): asserts condition {
  if (!condition) {
    throw new InvariantError(what);
  }
}

/** A violated invariant. It is never caught. */
export class InvariantError extends Error {
  constructor(what: string) {
    super(`broken invariant: ${what}`);
    this.name = "InvariantError";
  }
}
