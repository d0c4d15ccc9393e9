/** Who watches waits here for the next events, until there are some or the watch is closed. */
export class EventsToCome<T> {
  #wake: () => void = () => {};
  #closed = false;

  /** What `take` gives, as soon as it gives anything; nothing once it is closed. */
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

  /** There may be events. */
  readonly wake = (): void => this.#wake();

  /** False where it was closed before. */
  close(): boolean {
    const closes = !this.#closed;
    this.#closed = true;
    this.#wake();
    return closes;
  }
}
