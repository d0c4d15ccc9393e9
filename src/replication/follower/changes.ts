/** Collects a follower's changes for the next storage transaction. */
import type { Change } from "../../api/storage.ts";
import type { Entry } from "../../entries/entry.ts";

export class Changes {
  #clearIncoming = false;
  #incoming: Entry[] = [];
  #adopt = false;
  #forgotten: string[] = [];
  #entries: Entry[] = [];

  /** Stores an entry in the live state. */
  put(entry: Entry): void {
    this.#entries.push(entry);
  }

  /** Removes keys from the live state, including their entries of this turn. */
  forget(keys: readonly string[]): void {
    if (keys.length > 0) {
      const gone = new Set(keys);
      this.#entries = this.#entries.filter(({ key }) => !gone.has(key));
      this.#forgotten = this.#forgotten.concat(keys);
    }
  }

  /** Stores an entry in the staging state. */
  stage(entry: Entry): void {
    this.#incoming.push(entry);
  }

  clearStaged(): void {
    this.#clearIncoming = true;
    this.#incoming = [];
  }

  /** Replaces the live state with the staging state, plus these entries. */
  adopt(entries: Entry[]): void {
    this.#adopt = true;
    this.#forgotten = [];
    this.#entries = entries;
  }

  /** Returns the changes and starts anew, or returns undefined if nothing has changed. */
  take(): Change | undefined {
    const count = this.#incoming.length + this.#forgotten.length + this.#entries.length;
    if (count === 0 && !this.#clearIncoming && !this.#adopt) {
      return undefined;
    }
    const change = {
      clearIncoming: this.#clearIncoming,
      incoming: this.#incoming,
      adopt: this.#adopt,
      forgotten: this.#forgotten,
      entries: this.#entries,
    };
    this.#clearIncoming = false;
    this.#incoming = [];
    this.#adopt = false;
    this.#forgotten = [];
    this.#entries = [];
    return change;
  }
}
