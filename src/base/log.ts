/** The logging interface. A log line is an event name plus fields; callers depend on no library. */
import type { LogEvent } from "./log-events.ts";

export type LogFields = Readonly<Record<string, unknown>>;

export interface Logger {
  debug(event: LogEvent, fields?: LogFields): void;
  info(event: LogEvent, fields?: LogFields): void;
  warn(event: LogEvent, fields?: LogFields): void;
  error(event: LogEvent, fields?: LogFields): void;
}

/** Drops every line. */
export const silentLogger: Logger = {
  debug() {},
  info() {},
  warn() {},
  error() {},
};

/** How many times each event was logged since startup. Events that never occurred are absent. */
export type EventCounts = ReadonlyMap<LogEvent, number>;

export interface CountingLogger extends Logger {
  /** Includes the events that LOG_LEVEL filters out. */
  readonly counts: EventCounts;
}

/** A logger that counts its events, for `/metrics`, and passes each on to `logger`. */
export function countingLogger(logger: Logger): CountingLogger {
  const counts = new Map<LogEvent, number>();
  const counted = (level: keyof Logger): Logger[typeof level] => {
    return (event, fields) => {
      counts.set(event, (counts.get(event) ?? 0) + 1);
      logger[level](event, fields);
    };
  };
  return {
    counts,
    debug: counted("debug"),
    info: counted("info"),
    warn: counted("warn"),
    error: counted("error"),
  };
}
