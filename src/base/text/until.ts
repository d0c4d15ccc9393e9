/** A `ttl` in a file that names a time instead of a duration. */

/** A spreadsheet would round a bare number, and reformat a bare date. */
export const UNTIL = "until:";
const TIME = /^((?:\+\d\d)?\d{4}-\d\d-\d\d)T\d\d:\d\d(:\d\d(\.\d+)?)?(Z|[+-]\d\d:\d\d)$/;

/** Such as `until:2030-01-31T12:00:00.000Z`. */
export function formatUntil(unixMs: number): string {
  return UNTIL + new Date(unixMs).toISOString();
}

/** The Unix time in a file's `ttl`. Undefined for anything else, such as a time without a zone. */
export function readUntil(ttl: unknown): number | undefined {
  if (typeof ttl !== "string" || !ttl.startsWith(UNTIL)) return undefined;
  const [time = "", day = ""] = TIME.exec(ttl.slice(UNTIL.length)) ?? [];
  const unixMs = Date.parse(time);
  if (Number.isNaN(unixMs)) return undefined;
  // The runtime reads February 30 as a day in March.
  return new Date(day).toISOString().startsWith(day) ? unixMs : undefined;
}
