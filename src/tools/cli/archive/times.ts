/** The times and durations in the options of the commands on archives. */
import { UsageError } from "#base/process/exit-code.ts";
import { readSpan } from "#base/text/duration.ts";
import { quoteGiven } from "#server/config/setting.ts";

export const DAY_MS = 86_400_000;
export const LATEST = Number.POSITIVE_INFINITY;

/** A date, a time of day, and a zone. `date` and `journalctl` separate them in different ways. */
const ZONED =
  /^(\d{4}-\d\d-\d\d)[T ](\d\d:\d\d(?::\d\d(?:[.,]\d+)?)?) ?(Z|UTC|[+-]\d\d(?::?\d\d)?)$/i;

export function parseSpan(text: string): number {
  const ms = readSpan(text);
  if (ms) return ms;
  throw new UsageError(`${quoteGiven(text)} is not a duration: write it like 7d, 36h or 10m.`);
}

/** Returns a Unix time, or LATEST. */
export function parseTime(text: string): number {
  const given = text.trim();
  if (given.toLowerCase() === "latest") return LATEST;
  const agoMs = / ago$/i.test(given) ? readSpan(given.slice(0, -" ago".length)) : undefined;
  const ms = agoMs === undefined ? readZoned(given) : Math.floor(Date.now() - agoMs);
  if (ms !== undefined) return ms;
  throw new UsageError(
    `${quoteGiven(text)} is not a time with a zone: write it like 2027-01-31T12:00:00Z, ` +
      '2027-01-31T13:00:00+01:00, "10m ago" or latest.',
  );
}

function readZoned(text: string): number | undefined {
  const [, day, time = "", zone = ""] = ZONED.exec(text) ?? [];
  if (day === undefined) return undefined;
  const offset = /\d/.test(zone) ? `${zone.slice(0, 3)}:${zone.slice(3).slice(-2) || "00"}` : "Z";
  const ms = Date.parse(`${day}T${time.replace(",", ".")}${offset}`);
  // `Date.parse` takes February 30 for a day in March.
  return !Number.isNaN(ms) && showTime(Date.parse(day)).startsWith(day) ? ms : undefined;
}

export function showTime(ms: number): string {
  return new Date(ms).toISOString();
}
