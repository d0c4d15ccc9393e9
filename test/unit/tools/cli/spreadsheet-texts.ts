/** Entries that a spreadsheet would run or change if an export wrote them as they are. */
import type { StoredEntry } from "#tools/cli/transfer/operations.ts";

export const CONVERTED = [
  ...["7", "01234", "12345678901234567890", "1e5", "1.10", "1,5", "1 000", ".5", "(5)", "٣"],
  ...["2024-01-05", "2024-01-05T10:00:00", "1/2", "1 1/2", "1-dec", "Jan 5", "SEPT2", "Mai 24"],
  ...["Monday, January 1, 2024", "10:30", "5 pm", "50%", "$5", "5 €", "R$ 5", "CHF 5"],
  ...["true", "FALSE", "wahr", "#N/A", "#DIV/0!", "Err:502", " 7", " =6*7", "\u00a07"],
];

export const FORMULAS = ["=6*7", "+6*7", "-6*7", "@SUM(6)"].flatMap((formula) => [
  formula,
  ...[",", ";", "|", "\t", "\n", "\r", "\r\n", '";', '; "'].flatMap((before) => [
    `nice${before}${formula}${before}x`,
    `${before}${formula}${before}`,
  ]),
]);

const OTHERS = [
  ...["'tis", "'7", "''", "'=6*7", "a;'=6*7", "a =6*7", "end ", "a\tb", "a\n\nb\n", "a\0b"],
  ...["a\x1ab", "\\x41\r", '"', "Zoë", "日本語 😀", "\ufeffa", "a\u2028b"],
];

const JSON_TEXTS = ["7", "-7", "-0", "1.10", "-1e5", "123456789012345", "true", "null", "[1,-2]"];

export const RISKY_ENTRIES: readonly StoredEntry[] = [
  ...[...CONVERTED, ...FORMULAS, ...OTHERS].flatMap((text, at) => [
    { key: text, value: '""' },
    { key: `text:${at}`, value: JSON.stringify(text) },
  ]),
  ...JSON_TEXTS.map((value, at) => ({ key: `json:${at}`, value })),
  ...['"0123"', '"+123"', '"TRUE"'].map((value, at) => ({
    key: `raw:${at}`,
    value,
    raw: true as const,
  })),
];
