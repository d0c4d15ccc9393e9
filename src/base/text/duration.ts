/**
 * Parses and formats durations such as `0.1ms` and `2s`. Internally they are fractional
 * milliseconds.
 *
 * The parser is strict: accepting `1e3`, `-1s` or trailing garbage would start a node with an
 * unintended setting.
 */

const UNIT_MS = { us: 0.001, ms: 1, s: 1_000, m: 60_000, h: 3_600_000 } as const;

type Unit = keyof typeof UNIT_MS;

/** The accepted spellings of each unit, in lowercase. */
const SPELLINGS: readonly (readonly [Unit, string])[] = [
  // The micro sign (U+00B5) and the Greek mu (U+03BC) look alike, but are different characters.
  ["us", "us µs μs"],
  ["ms", "ms msec msecs millisecond milliseconds"],
  ["s", "s sec secs second seconds"],
  ["m", "m min mins minute minutes"],
  ["h", "h hr hrs hour hours"],
];
const UNITS = new Map(
  SPELLINGS.flatMap(([unit, all]) => all.split(" ").map((each) => [each, unit] as const)),
);

const NUMBER = String.raw`(?:\d+(?:\.\d+)?|\.\d+)`;
const PATTERN = new RegExp(`^(${NUMBER})\\s?([a-zµμ]+)?$`, "i");
/** Matches compound durations such as `1m30s`. */
const PARTS = new RegExp(`^(?:${NUMBER}[a-zµμ]+\\s?){2,}$`, "i");
const PART = new RegExp(`(${NUMBER})([a-zµμ]+)`, "gi");

/** A parsed duration. `unit` is undefined for a bare number. */
export interface ReadDuration {
  readonly amount: number;
  readonly unit: Unit | undefined;
}

/**
 * Parses `0.1ms`, `2 s`, `1.5 min`, `1m30s` (returned in ms) or a bare number. Returns undefined
 * for anything else, including negative numbers.
 */
export function readDuration(text: string): ReadDuration | undefined {
  const trimmed = text.trim();
  if (PARTS.test(trimmed)) return readParts(trimmed);
  const [, digits, spelling] = PATTERN.exec(trimmed) ?? [];
  if (digits === undefined) return undefined;
  const amount = Number(digits);
  const unit = spelling === undefined ? undefined : UNITS.get(spelling.toLowerCase());
  if (!Number.isFinite(amount) || (spelling !== undefined && unit === undefined)) return undefined;
  return { amount, unit };
}

/**
 * Parses a compound duration such as `1m30s`. Each unit may appear only once, so `1s 1s` is
 * rejected.
 */
function readParts(text: string): ReadDuration | undefined {
  const units = new Set<Unit>();
  let amount = 0;
  for (const [, digits, spelling = ""] of text.matchAll(PART)) {
    const unit = UNITS.get(spelling.toLowerCase());
    if (unit === undefined || units.has(unit)) return undefined;
    units.add(unit);
    amount += durationMs(Number(digits), unit);
  }
  return Number.isFinite(amount) ? { amount, unit: "ms" } : undefined;
}

/** Parses a duration as milliseconds. A bare number is invalid unless `bare` gives its unit. */
export function readMs(text: unknown, bare?: Unit): number | undefined {
  const { amount, unit = bare } = (typeof text === "string" ? readDuration(text) : undefined) ?? {};
  return amount === undefined || unit === undefined ? undefined : durationMs(amount, unit);
}

/** Like `readMs`, with days. */
export function readSpan(text: string): number | undefined {
  const [, days, rest] = /^(\d+(?:\.\d+)?) ?d(?:ays?)? ?(.*)$/i.exec(text.trim()) ?? [];
  if (days === undefined) return readMs(text);
  const restMs = rest ? readMs(rest) : 0;
  return restMs === undefined ? undefined : durationMs(24 * Number(days), "h") + restMs;
}

/** Converts an amount to milliseconds without floating-point noise: 0.1s is exactly 100. */
export function durationMs(amount: number, unit: Unit): number {
  return withoutNoise(amount * UNIT_MS[unit]);
}

/**
 * Rounds away floating-point noise, to twelve digits. A TTL of centuries has more digits, and keeps
 * all of them.
 */
function withoutNoise(ms: number): number {
  return ms >= 1e12 ? Math.round(ms) : Number(ms.toPrecision(12));
}

/** Formats milliseconds: 0 → `0ms`, 0.1 → `0.1ms`, 2000 → `2s`, 90000 → `90s`. */
export function formatDuration(ms: number): string {
  if (ms >= 3_600_000 && ms % 3_600_000 === 0) return `${ms / 3_600_000}h`;
  if (ms >= 1_000 && ms % 100 === 0) return `${ms / 1_000}s`;
  return `${withoutNoise(ms)}ms`;
}

/**
 * Rounds a TTL for display. A long one is rounded to seconds, which hides that a follower's expiry
 * can be a few ms after the leader's.
 */
export function shownTtlMs(ttlMs: number): number {
  return ttlMs > 10_000 ? Math.round(ttlMs / 1_000) * 1_000 : Math.ceil(ttlMs);
}
