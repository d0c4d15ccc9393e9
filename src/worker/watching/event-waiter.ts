/** Lets a watcher wait until there are events or the watch is closed. */
export class EventWaiter<T> {
  #wake: () => void = () => {};
  #closed = false;

  /** Resolves to the first non-empty result of `take`, or to an empty list once closed. */
  async next(take: () => readonly T[]): Promise<readonly T[]> {
    while (!this.#closed) {
      const events = take();
      if (events.length > 0 || this.#closed) {
        return events;
      }
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    }
    return [];
  }

  get closed(): boolean {
    return this.#closed;
  }

  /** Signals that there may be new events. */
  readonly wake = (): void => this.#wake();

  /** Returns false if it was already closed. */
  close(): boolean {
    const closes = !this.#closed;
    this.#closed = true;
    this.#wake();
    return closes;
  }
}
