/**
 * Stands in for a resource that is protected by locks. It records the fencing token of each use at
 * a moment when the user certainly held the lock. Over time, tokens must never decrease. If one
 * does, either two clients held the lock at once or a later holder received a lower token.
 */
import { isNewer } from "./ledger.ts";

/** One use of the resource by a client that held the lock at that moment. */
export interface Use {
  readonly lock: string;
  readonly holder: string;
  /** The lock's version, such as `"1.42"`. */
  readonly token: string;
  readonly atMs: number;
}

export class LockChecker {
  readonly #uses: Use[] = [];

  note(use: Use): void {
    this.#uses.push(use);
  }

  /** Returns a message for each violated lock, with both holders, times and tokens. */
  check(): readonly string[] {
    const last = new Map<string, Use>();
    const violations = new Map<string, string>();
    for (const use of this.#uses.toSorted((one, other) => one.atMs - other.atMs)) {
      const { lock, holder, token } = use;
      const before = last.get(lock);
      const isLater = before === undefined || isNewer(token, before.token);
      if (isLater) last.set(lock, use);
      else if (token !== before.token || holder !== before.holder) {
        const message = `${lock}: ${format(use)}, though ${format(before)}`;
        if (!violations.has(lock)) violations.set(lock, message);
      }
    }
    return [...violations.values()];
  }
}

function format({ holder, token, atMs }: Use): string {
  return `${holder} held it with token ${token} at ${atMs.toFixed(1)} ms`;
}
