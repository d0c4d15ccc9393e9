/** Doubles as C reads and prints them, which is what Redis clients see. */

const DIGITS = 17;
const DECIMAL = /^[+-]?(?:\d+(?:\.\d*)?|\.\d+)(?:e[+-]?\d+)?$/i;
const HEXADECIMAL = /^([+-]?)0x(?=\.?[\da-f])([\da-f]*)(?:\.([\da-f]*))?(?:p([+-]?\d+))?$/i;
const INFINITE = /^[+-]?inf(?:inity)?$/i;

/** Like `strtod`. Returns NaN unless the whole text is a number. */
export function parseDouble(text: string): number {
  if (DECIMAL.test(text)) return Number(text);
  if (INFINITE.test(text)) return text.startsWith("-") ? -Infinity : Infinity;
  const match = HEXADECIMAL.exec(text);
  if (match === null) return Number.NaN;
  const [, sign, whole, fraction = "", exponent = "0"] = match;
  const size = Number(`0x${whole}${fraction}`) * 2 ** (Number(exponent) - 4 * fraction.length);
  return sign === "-" ? -size : size;
}

/** Like `parseDouble`, but also NaN if the number is too large or too small for a double. */
export function parseDoubleInRange(text: string): number {
  const number = parseDouble(text);
  if (number === 0) return /^[+-]?(?:0x[0.]*(?:p|$)|[0.]*(?:e|$))/i.test(text) ? number : NaN;
  return Number.isFinite(number) || INFINITE.test(text) ? number : Number.NaN;
}

/** Like `%.17g`. The number must not be NaN. */
export function formatDouble(number: number): string {
  if (Number.isSafeInteger(number)) return Object.is(number, -0) ? "-0" : String(number);
  if (number < 0) return `-${formatDouble(-number)}`;
  if (number === Infinity) return "inf";
  const text = roundedToEven(number);
  const exponent = Number(text.slice(DIGITS + 2));
  const digits = text.charAt(0) + text.slice(2, DIGITS + 1);
  if (exponent < -4 || exponent >= DIGITS) {
    const power = String(Math.abs(exponent)).padStart(2, "0");
    return `${withPoint(digits, 1)}e${exponent < 0 ? "-" : "+"}${power}`;
  }
  if (exponent < 0) return withPoint("0".repeat(-exponent) + digits, 1);
  return withPoint(digits, exponent + 1);
}

/** In exponential notation. JavaScript rounds a tie up, and C to the even digit. */
function roundedToEven(number: number): string {
  // A tie has 18 significant digits, so it is a multiple of 2^-25.
  const mayTie = Number.isInteger(number * 2 ** 25);
  const tie = mayTie ? /^(\d\.\d{15}[02468])50*(e.*)/.exec(number.toExponential(60)) : null;
  return tie === null ? number.toExponential(DIGITS - 1) : `${tie[1]}${tie[2]}`;
}

/** Puts the decimal point after this many digits, and drops the zeros at the end of the rest. */
function withPoint(digits: string, whole: number): string {
  let end = digits.length;
  while (end > whole && digits[end - 1] === "0") end -= 1;
  return digits.slice(0, whole) + (end > whole ? `.${digits.slice(whole, end)}` : "");
}
