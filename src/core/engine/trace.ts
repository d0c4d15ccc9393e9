/**
 * The mark of a run that has changed state outside the store, such as a Lua variable. Requests wait
 * for that state like for a key, so the engine's rule covers it too.
 */
export interface Trace {
  /** An internal key that stands for the state. Nothing is stored under it. */
  readonly key: string;
  /**
   * That of its batch, or 0 if it has no writes or is still open. Undefined while the request runs,
   * and for good if that run is discarded.
   */
  sequence: number | undefined;
}
