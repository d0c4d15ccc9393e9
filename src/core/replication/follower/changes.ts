/** Collects a follower's changes for the next storage transaction. */
import type { Change } from "../../contracts/storage.ts";
import type { Entry } from "../../entries/entry.ts";

type Collected = Record<"clearIncoming" | "adopt", boolean> &
  Record<"incoming" | "entries", Entry[]> & { forgotten: string[] };

export class Changes {
  #next = noChange();

  /** Stores an entry in the live state. */
  put(entry: Entry): void {
    this.#next.entries.push(entry);
  }

  /** Removes keys from the live state, including their entries of this turn. */
  forget(keys: readonly string[]): void {
    if (keys.length > 0) {
      const gone = new Set(keys);
      this.#next.entries = this.#next.entries.filter(({ key }) => !gone.has(key));
      this.#next.forgotten = this.#next.forgotten.concat(keys);
    }
  }

  /** Stores an entry in the staging state. */
  stage(entry: Entry): void {
    this.#next.incoming.push(entry);
  }

  clearStaged(): void {
    this.#next.clearIncoming = true;
    this.#next.incoming = [];
  }

  /** Replaces the live state with the staging state, plus these entries. */
  adopt(entries: Entry[]): void {
    this.#next.adopt = true;
    this.#next.forgotten = [];
    this.#next.entries = entries;
  }

  /** Returns the changes and starts anew, or returns undefined if nothing has changed. */
  take(): Change | undefined {
    const change = this.#next;
    const count = change.incoming.length + change.forgotten.length + change.entries.length;
    if (count === 0 && !change.clearIncoming && !change.adopt) {
      return undefined;
    }
    this.#next = noChange();
    return change;
  }
}

function noChange(): Collected {
  return { clearIncoming: false, incoming: [], adopt: false, forgotten: [], entries: [] };
}
