/** Formats parts of the input for messages. */

/** Quotes a string and truncates it. */
export function quote(text: string): string {
  return JSON.stringify(text.length > 60 ? `${text.slice(0, 60)}…` : text);
}

/** Quotes the first few strings. */
export function quoteAll(texts: readonly string[]): string {
  return texts.slice(0, 12).map(quote).join(", ") + (texts.length > 12 ? ", …" : "");
}
