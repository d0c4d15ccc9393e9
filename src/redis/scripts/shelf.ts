/** A bounded set of scripts. When it is full, it evicts those that were not used recently. */
import type { Script } from "../lua/run.ts";

interface Kept extends Script {
  /** Set by a lookup. It saves the script from one round of eviction (the clock algorithm). */
  used: boolean;
}

export interface ShelfLimits {
  readonly scripts: number;
  readonly bytes: number;
}

export class ScriptShelf {
  readonly #limits: ShelfLimits;
  /** In the order of eviction. */
  readonly #scripts = new Map<string, Kept>();
  #bytes = 0;

  constructor(limits: ShelfLimits) {
    this.#limits = limits;
  }

  get size(): number {
    return this.#scripts.size;
  }

  get bytes(): number {
    return this.#bytes;
  }

  get(sha: string): Script | undefined {
    const kept = this.#scripts.get(sha);
    if (kept !== undefined) kept.used = true;
    return kept;
  }

  add({ sha, source }: Script): void {
    if (this.#scripts.has(sha)) return;
    this.#makeRoom(source.length);
    // A substring would keep the connection's whole input chunk alive.
    const copy = Buffer.from(source, "latin1").toString("latin1");
    this.#scripts.set(sha, { sha, source: copy, used: false });
    this.#bytes += source.length;
  }

  delete(sha: string): void {
    this.#bytes -= this.#scripts.get(sha)?.source.length ?? 0;
    this.#scripts.delete(sha);
  }

  clear(): void {
    this.#scripts.clear();
    this.#bytes = 0;
  }

  #makeRoom(bytes: number): void {
    const limits = this.#limits;
    // The loop also visits the scripts that it moves to the end.
    for (const kept of this.#scripts.values()) {
      if (this.size < limits.scripts && this.#bytes + bytes <= limits.bytes) return;
      this.delete(kept.sha);
      if (!kept.used) continue;
      kept.used = false;
      this.#scripts.set(kept.sha, kept);
      this.#bytes += kept.source.length;
    }
  }
}
