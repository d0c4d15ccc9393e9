/** Judges by an index's recent reads whether it is worth updating; see ../DESIGN.md. */

/** An index is idle after this many additions without a read. */
export const UNREAD_MAX = 16_384;

export class IndexDemand {
  #unread = 0;
  #isKept = false;
  #wasUsed = false;

  get isIdle(): boolean {
    return this.#unread > UNREAD_MAX && !this.#isKept;
  }

  added(): void {
    if (this.#unread <= UNREAD_MAX) this.#unread += 1;
  }

  read(): void {
    this.#unread = 0;
    this.#wasUsed = true;
  }

  /** Runs a read that is no reason to go on updating the index. */
  ignore<T>(read: () => T): T {
    const [unread, wasUsed] = [this.#unread, this.#wasUsed];
    try {
      return read();
    } finally {
      this.#unread = unread;
      this.#wasUsed = wasUsed;
    }
  }

  /**
   * Keeps the index until it goes unused from one `review` to the next. Otherwise a client that
   * reads it every few seconds would wait for a build each time.
   */
  keep(): void {
    this.#isKept = true;
    this.#wasUsed = true;
  }

  review(): void {
    this.#isKept &&= this.#wasUsed;
    this.#wasUsed = false;
  }
}
