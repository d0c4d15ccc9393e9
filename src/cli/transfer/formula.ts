/**
 * Prevents CSV formula injection. An export adds an apostrophe to strings that look like a formula
 * or start with an apostrophe, and an import removes exactly that apostrophe.
 */

/** OWASP's list, plus the full-width characters that some spreadsheets treat the same way. */
const LIKE_FORMULA = /^[=+\-@\t\r\n\uff1d\uff0b\uff0d\uff20']/;

export function guardText(text: string): string {
  return LIKE_FORMULA.test(text) ? `'${text}` : text;
}

/** An apostrophe before any other character is part of the data: `'tis` stays unchanged. */
export function unguardText(text: string): string {
  return text.startsWith("'") && LIKE_FORMULA.test(text.slice(1)) ? text.slice(1) : text;
}
