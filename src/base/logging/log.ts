/** The logging interface. A log line is an event name plus fields; callers depend on no library. */

import type { LogEvent } from "./log-events.ts";
import { RecentEvents } from "./recent-events.ts";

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
  /** Includes them too. */
  readonly recent: RecentEvents;
}

/** A logger that keeps what `/metrics` and `/events` report, and passes each event to `logger`. */
export function countingLogger(logger: Logger): CountingLogger {
  const counts = new Map<LogEvent, number>();
  const recent = new RecentEvents();
  const counted = (level: keyof Logger): Logger[typeof level] => {
    return (event, fields) => {
      counts.set(event, (counts.get(event) ?? 0) + 1);
      if (level !== "debug") recent.add(level, event, fields);
      logger[level](event, fields);
    };
  };
  return {
    counts,
    recent,
    debug: counted("debug"),
    info: counted("info"),
    warn: counted("warn"),
    error: counted("error"),
  };
}
