/** The interface through which a page receives server-sent events. listen.ts implements it. */

export interface StreamEvent {
  readonly type: string;
  readonly id: string;
  readonly data: string;
}

/** The callbacks for one event stream. */
export interface StreamHandlers {
  readonly onEvent: (event: StreamEvent) => void;
  /** Reports that the stream is open, or that it broke and will resume at its last position. */
  readonly onState: (connected: boolean) => void;
}

/** Subscribes to events of the given types. Returns a function that unsubscribes. */
export type Listen = (
  path: string,
  types: readonly string[],
  handlers: StreamHandlers,
) => () => void;
