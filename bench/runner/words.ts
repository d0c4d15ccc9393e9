/** Text formats that tables, plots and summaries share. */

/** `0.1–1 ms`, or `none`. */
export function describeDelay(setting: { minDelayMs: number; maxDelayMs: number }): string {
  if (setting.maxDelayMs === 0) return "none";
  if (setting.minDelayMs === setting.maxDelayMs) return `${setting.maxDelayMs} ms`;
  return `${setting.minDelayMs}–${setting.maxDelayMs} ms`;
}

/** `10,000` */
export function count(value: number): string {
  return Math.round(value).toLocaleString("en-US");
}

/** `1 write`, `3 writes` */
export function plural(value: number, word: string): string {
  return `${count(value)} ${word}${value === 1 ? "" : "s"}`;
}

/** Breaks a paragraph at spaces into lines of at most `columns`, keeping `1.5 ms` together. */
export function wrap(paragraph: string, columns: number): string[] {
  const lines: string[] = [];
  for (const word of paragraph.split(/ (?!ms\b)/)) {
    const last = lines.at(-1);
    if (last === undefined || last.length + 1 + word.length > columns) lines.push(word);
    else lines[lines.length - 1] = `${last} ${word}`;
  }
  return lines;
}
