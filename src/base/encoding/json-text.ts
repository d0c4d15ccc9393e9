/**
 * Checks and scans JSON text. A value is stored exactly as the client sent it, so these functions
 * never modify one. They only check whether it can be stored and find where its fields start and
 * end.
 *
 * A value is accepted if any parser with 64-bit floats reads its numbers as written. Integers are
 * guaranteed to be exact, because they are often IDs, so one that a double can't represent is
 * refused. A fraction may be rounded as usual, but must not become infinite or 0.
 */

/** The maximum nesting depth of arrays and objects in a value. */
export const MAX_NESTING = 512;

/** JSON that does not match this can't contain a number that a double loses. */
const MAY_BE_INEXACT = /\d{16}|\d[eE]/;

/** Above this magnitude, a double has its full precision, because it is not subnormal. */
const SMALL = 1e-290;

const QUOTE = 0x22;
const BACKSLASH = 0x5c;
const OPEN_ARRAY = 0x5b;
const CLOSE_ARRAY = 0x5d;
const OPEN_OBJECT = 0x7b;
const CLOSE_OBJECT = 0x7d;
const COMMA = 0x2c;
const MINUS = 0x2d;
const DIGIT_0 = 0x30;
const DIGIT_9 = 0x39;

/**
 * Explains why valid JSON can't be stored exactly, or returns undefined if it can. Short JSON
 * without long numbers costs one regular expression match, and a string costs nothing.
 */
export function findUnkeepable(text: string): string | undefined {
  if (text.charCodeAt(0) === QUOTE) return undefined;
  const mayBeInexact = MAY_BE_INEXACT.test(text);
  const mayBeDeep = text.length > 2 * MAX_NESTING;
  if (!mayBeInexact && !mayBeDeep) return undefined;

  let depth = 0;
  for (let at = 0; at < text.length; at++) {
    const code = text.charCodeAt(at);
    if (code === QUOTE) {
      at = endOfString(text, at) - 1;
    } else if (code === OPEN_ARRAY || code === OPEN_OBJECT) {
      depth++;
      if (depth > MAX_NESTING) return `it is nested more than ${MAX_NESTING} levels deep`;
    } else if (code === CLOSE_ARRAY || code === CLOSE_OBJECT) {
      depth--;
    } else if (mayBeInexact && startsNumber(code)) {
      const end = endOfValue(text, at);
      const literal = text.slice(at, end).trimEnd();
      if (!isKeptByDouble(literal)) {
        return `the number ${shorten(literal)} does not fit a 64-bit float; send it as a string`;
      }
      at = end - 1;
    }
  }
  return undefined;
}

/**
 * Whether a double preserves a JSON number literal. An integer must be exact, or be the shortest
 * decimal for its double, which is how doubles are printed. A fraction may be rounded, but not to
 * infinity or 0.
 */
export function isKeptByDouble(literal: string): boolean {
  const number = Number(literal);
  if (!Number.isFinite(number)) return false;
  // Normal doubles preserve any number with up to 15 digits.
  if (literal.length <= 15 && Math.abs(number) > SMALL) return true;
  const written = toScientific(literal);
  if (written.digits === "") return true;
  if (number === 0) return false;
  if (written.exponent < 0) return true;
  const shortest = toScientific(String(number));
  if (written.digits === shortest.digits && written.exponent === shortest.exponent) return true;
  const magnitude = BigInt(written.digits) * 10n ** BigInt(written.exponent);
  return BigInt(Math.abs(number)) === magnitude;
}

/**
 * Parses a JSON number that is an integer in any notation (`1`, `1.0`, `1e3`). Returns undefined
 * for anything else, including tiny fractions and integers beyond 2^53.
 */
export function wholeNumberOf(literal: string): number | undefined {
  if (!/^-?\d+(?:\.\d+)?(?:e[+-]?\d+)?$/i.test(literal)) return undefined;
  const { digits, exponent } = toScientific(literal);
  if (digits === "") return 0;
  const number = Number(literal);
  return exponent >= 0 && Number.isSafeInteger(number) ? number : undefined;
}

/**
 * Returns the raw JSON of each member of a valid JSON object, by name. If a name repeats, the last
 * one wins, as in JSON.parse.
 */
export function memberTexts(text: string): Map<string, string> {
  const members = new Map<string, string>();
  eachMember(text, (name, value) => members.set(name, value));
  return members;
}

/** Calls `found` with each member's name and its raw JSON. */
export function eachMember(text: string, found: (name: string, value: string) => void): void {
  let at = nextToken(text, text.indexOf("{") + 1);
  while (text.charCodeAt(at) !== CLOSE_OBJECT) {
    const nameEnd = endOfString(text, at);
    const name = JSON.parse(text.slice(at, nameEnd)) as string;
    const start = nextToken(text, nextToken(text, nameEnd) + 1);
    const end = endOfValue(text, start);
    found(name, text.slice(start, end).trimEnd());
    at = nextToken(text, end);
  }
}

/**
 * For JSON that arrives in pieces. `body` is what has arrived of an object, after its opening
 * brace. Returns the index of the comma or closing brace that ends the last complete member, or -1
 * if no member is complete.
 */
export function endOfCompleteMembers(body: string): number {
  let complete = -1;
  for (;;) {
    const end = endOfValue(body, complete + 1);
    if (end >= body.length) return complete;
    complete = end;
  }
}

/** Returns the raw JSON of each element of a valid JSON array, in order. */
export function elementTexts(text: string): string[] {
  const elements: string[] = [];
  eachElement(text, (element) => elements.push(element));
  return elements;
}

/** Calls `found` with each element's raw JSON. */
export function eachElement(text: string, found: (element: string) => void): void {
  let at = nextToken(text, text.indexOf("[") + 1);
  while (text.charCodeAt(at) !== CLOSE_ARRAY) {
    const end = endOfValue(text, at);
    found(text.slice(at, end).trimEnd());
    at = nextToken(text, end);
  }
}

/** The parsed value, or undefined if the text is not JSON. */
export function tryParse(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}

export function whyNotJson(text: string): string | undefined {
  try {
    JSON.parse(text);
    return undefined;
  } catch (error) {
    return (error as Error).message.replace(/^JSON Parse error: /, "");
  }
}

export function isObject(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

/** The index after the closing quote of the string that opens at `at`. */
export function endOfString(text: string, at: number): number {
  let quote = text.indexOf('"', at + 1);
  while (quote !== -1 && isEscaped(text, quote)) quote = text.indexOf('"', quote + 1);
  return quote === -1 ? text.length : quote + 1;
}

/** Whether the character at `at` follows an odd number of backslashes. */
function isEscaped(text: string, at: number): boolean {
  let before = at - 1;
  while (text.charCodeAt(before) === BACKSLASH) before--;
  return (at - before) % 2 === 0;
}

/** The index of the comma or closing bracket that ends the value starting at `at`. */
function endOfValue(text: string, at: number): number {
  let depth = 0;
  for (let index = at; index < text.length; index++) {
    const code = text.charCodeAt(index);
    if (code === QUOTE) {
      index = endOfString(text, index) - 1;
    } else if (code === OPEN_ARRAY || code === OPEN_OBJECT) {
      depth++;
    } else if (code === CLOSE_ARRAY || code === CLOSE_OBJECT) {
      if (depth === 0) return index;
      depth--;
    } else if (code === COMMA && depth === 0) {
      return index;
    }
  }
  return text.length;
}

/** Skips whitespace and commas. */
function nextToken(text: string, at: number): number {
  let index = at;
  while (text.charCodeAt(index) <= 0x20 || text.charCodeAt(index) === COMMA) index++;
  return index;
}

function startsNumber(code: number): boolean {
  return code === MINUS || (code >= DIGIT_0 && code <= DIGIT_9);
}

/**
 * The magnitude of a number literal as digits × 10^exponent, without leading or trailing zeros. For
 * 0, `digits` is empty. It uses loops, not regexes, as a literal may have a million digits.
 */
function toScientific(literal: string): { digits: string; exponent: number } {
  const unsigned = literal.startsWith("-") ? literal.slice(1) : literal;
  const [mantissa = "", power = "0"] = unsigned.toLowerCase().split("e");
  const [whole = "", fraction = ""] = mantissa.split(".");
  const all = whole + fraction;
  let start = 0;
  let end = all.length;
  while (start < end && all.charCodeAt(start) === DIGIT_0) start++;
  while (end > start && all.charCodeAt(end - 1) === DIGIT_0) end--;
  const exponent = Number(power) - fraction.length + (all.length - end);
  return { digits: all.slice(start, end), exponent };
}

function shorten(literal: string): string {
  return literal.length <= 40 ? literal : `${literal.slice(0, 40)}…`;
}
