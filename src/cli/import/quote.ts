/** Pieces of the input as messages show them. */

/** In quotes, and shortened. */
export function quote(text: string): string {
  return JSON.stringify(text.length > 60 ? `${text.slice(0, 60)}…` : text);
}

/** The first few of them, each in quotes. */
export function quoteAll(texts: readonly string[]): string {
  return texts.slice(0, 12).map(quote).join(", ") + (texts.length > 12 ? ", …" : "");
}
