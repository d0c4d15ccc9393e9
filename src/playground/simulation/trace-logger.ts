/** Adds the log output of simulated processes to the trace. */
import type { Logger } from "#base/logging/log.ts";
import type { Trace } from "./trace.ts";

/** Creates the logger for the process with this name. */
export function createTraceLogger(
  trace: Trace,
  name: string,
  logged?: (event: string) => void,
): Logger {
  const line = (event: string, fields: object = {}) => {
    // The operator who requests the change has a line in the trace already.
    if (event === "quorum.changed") return;
    logged?.(event);
    trace.note([event.length], () => `${name} ${event} ${JSON.stringify(fields)}`);
  };
  return { debug: () => {}, info: line, warn: line, error: line };
}
