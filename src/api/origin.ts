/** The client connection that a request came from. See "Abandoned writes" in routing/DESIGN.md. */
export interface Origin {
  /** When its oldest unanswered input was read. */
  readonly waitsSinceMs: number;
  /** Whether the node has read the end of the connection. */
  readonly hasEnded: boolean;
  /** When it was opened, or when `readWaiting` last began and found it open. */
  openAtMs: number;
  readonly isAbandoned: boolean;
  /** Called when one of its writes is dropped. All later ones are dropped too. */
  abandon(): void;
  /**
   * Reads the input that is waiting, until it ends or little arrives for `quietMs`. Resolves to
   * false if there is too much to get that far.
   */
  readWaiting(quietMs: number): Promise<boolean>;
}
