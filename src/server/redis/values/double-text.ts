/** Doubles as Redis reads and prints them. */

const DECIMAL = /^[+-]?(?:\d+(?:\.\d*)?|\.\d+)(?:e[+-]?\d+)?$/i;
const HEXADECIMAL = /^([+-]?)0x(?=\.?[\da-f])([\da-f]*)(?:\.([\da-f]*))?(?:p([+-]?\d+))?$/i;
const INFINITE = /^[+-]?inf(?:inity)?$/i;

/** Like `strtod`. Returns NaN unless the whole text is a number. */
export function parseDouble(text: string): number {
  const whole = wholeNumberOf(text);
  if (whole >= 0) return whole;
  if (DECIMAL.test(text)) return Number(text);
  if (INFINITE.test(text)) return text.startsWith("-") ? -Infinity : Infinity;
  const match = HEXADECIMAL.exec(text);
  if (match === null) return Number.NaN;
  const [, sign, digits, fraction = "", exponent = "0"] = match;
  const size = Number(`0x${digits}${fraction}`) * 2 ** (Number(exponent) - 4 * fraction.length);
  return sign === "-" ? -size : size;
}

/** A fast path for up to 15 digits, such as a timestamp. Returns −1 for anything else. */
function wholeNumberOf(text: string): number {
  if (text.length === 0 || text.length > 15) return -1;
  let number = 0;
  for (let at = 0; at < text.length; at++) {
    const digit = text.charCodeAt(at) - 0x30;
    if (digit < 0 || digit > 9) return -1;
    number = 10 * number + digit;
  }
  return number;
}

/** Like `parseDouble`, but also NaN if the number is too large or too small for a double. */
export function parseDoubleInRange(text: string): number {
  const number = parseDouble(text);
  if (number === 0) return /^[+-]?(?:0x[0.]*(?:p|$)|[0.]*(?:e|$))/i.test(text) ? number : NaN;
  return Number.isFinite(number) || INFINITE.test(text) ? number : Number.NaN;
}

/** The fewest digits that read back as the same number, with an exponent where Redis has one. */
export function formatDouble(number: number): string {
  if (Number.isSafeInteger(number)) return Object.is(number, -0) ? "-0" : String(number);
  if (number < 0) return `-${formatDouble(-number)}`;
  if (!Number.isFinite(number)) return number > 0 ? "inf" : "nan";
  if (Number.isInteger(number) && number <= 2 ** 62) return String(BigInt(number));
  if (number >= 0.001 && number < 10_000) return String(number);
  const { digits, scale } = shortestDigits(number);
  return formatDigits(digits, scale);
}

/** The digits of a positive number. `scale` is the power of ten of the last one. */
export function shortestDigits(number: number): { digits: string; scale: number } {
  const [digits = "", exponent] = number.toExponential().replace(".", "").split("e");
  return { digits, scale: Number(exponent) + 1 - digits.length };
}

/** Writes `digits * 10^scale` in Redis's notation. */
export function formatDigits(digits: string, scale: number): string {
  const exponent = scale + digits.length - 1;
  if (scale >= 0 && scale <= 7) return digits + "0".repeat(scale);
  if (scale < 0 && (scale >= -6 || Math.abs(exponent) < 4)) {
    const padded = digits.padStart(1 - scale, "0");
    return `${padded.slice(0, scale)}.${padded.slice(scale)}`;
  }
  const fraction = digits.length > 1 ? `.${digits.slice(1)}` : "";
  return `${digits[0]}${fraction}e${exponent < 0 ? "" : "+"}${exponent}`;
}
