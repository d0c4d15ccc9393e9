/**
 * Changes only the white space of valid JSON. Parsing and printing it would turn `1.10` into `1.1`,
 * round large integers and reorder fields.
 */

const INDENT = "  ";
const SPACE = " \t\r\n";
const PUNCTUATION = "{}[],:";
const END_OF_LITERAL = SPACE + PUNCTUATION;

/** Yields the strings, literals and punctuation. The text may be cut off anywhere. */
function* tokensOf(json: string): Generator<{ token: string; at: number }> {
  for (let at = 0, end = 1; at < json.length; at = end++) {
    const first = json.charAt(at);
    if (SPACE.includes(first)) continue;
    if (first === '"') {
      while (end < json.length && json[end] !== '"') end += json[end] === "\\" ? 2 : 1;
      end++;
    } else if (!PUNCTUATION.includes(first)) {
      while (end < json.length && !END_OF_LITERAL.includes(json.charAt(end))) end++;
    }
    yield { token: json.slice(at, end), at };
  }
}

/** Indents JSON. It stops once the result is longer than `most`, as nesting multiplies the size. */
export function formatJson(json: string, most = Number.POSITIVE_INFINITY): string {
  let text = "";
  let depth = 0;
  let last = "";
  for (const { token } of tokensOf(json)) {
    const opened = last === "{" || last === "[";
    const closes = token === "}" || token === "]";
    depth += Number(opened) - Number(closes);
    if (opened !== closes || last === ",") text += `\n${INDENT.repeat(depth)}`;
    text += token === ":" ? ": " : token;
    if (text.length > most) break;
    last = token;
  }
  return text;
}

/** Shows the line breaks and tabs in the strings of formatted JSON, as in a stack trace. */
export function breakLines(formatted: string): string {
  return formatted.replace(/^( *).*/gm, (line, indent) => {
    const start = `\n${indent.slice(0, 20)}${INDENT}`;
    const shown: Record<string, string> = { "\\r\\n": start, "\\n": start, "\\t": INDENT };
    return line.replace(/\\r\\n|\\./g, (escaped) => shown[escaped] ?? escaped);
  });
}

export function compactJson(json: string): string {
  let text = "";
  for (const { token } of tokensOf(json)) text += token;
  return text;
}

/** Splits JSON so that the pieces at odd indexes are the names of fields. */
export function splitAtNames(json: string): string[] {
  const pieces: string[] = [];
  let done = 0;
  let last = { token: "", at: 0 };
  for (const next of tokensOf(json)) {
    if (next.token === ":") {
      pieces.push(json.slice(done, last.at), last.token);
      done = last.at + last.token.length;
    }
    last = next;
  }
  return [...pieces, json.slice(done)];
}
