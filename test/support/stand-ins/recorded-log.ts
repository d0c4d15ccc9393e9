/** A logger that keeps its lines for a test. */
import type { LogFields, Logger } from "#base/logging/log.ts";

export function recordedLog() {
  const lines: { level: keyof Logger; event: string; fields: LogFields }[] = [];
  const at =
    (level: keyof Logger) =>
    (event: string, fields: LogFields = {}) => {
      lines.push({ level, event, fields });
    };
  const logger: Logger = { debug() {}, info: at("info"), warn: at("warn"), error: at("error") };
  return {
    logger,
    /** The name of every event so far. */
    events: () => lines.map(({ event }) => event),
    /** The reason that each line of this level and event gave. */
    reasons: (level: keyof Logger, event: string) =>
      lines
        .filter((line) => line.level === level && line.event === event)
        .map(({ fields }) => String(fields.reason)),
  };
}
