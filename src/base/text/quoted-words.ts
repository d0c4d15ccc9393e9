/** The quoting that Redis uses in inline commands, configuration files and AOF manifests. */

/** A word: an unquoted prefix, followed by at most one quoted part, which must end the word. */
const WORD =
  /([^ \t\r\n"']*)(?:"((?:[^"\\]|\\.)*)"|'((?:\\'|\\(?!')|[^'\\])*)')?(?:[ \t\r\n]+|$)/sy;

const ESCAPES: Readonly<Record<string, string>> = { n: "\n", r: "\r", t: "\t", b: "\b", a: "\x07" };

/** Splits a byte string at spaces outside quotes. Undefined if its quotes are malformed. */
export function splitQuoted(line: string): string[] | undefined {
  const words: string[] = [];
  WORD.lastIndex = line.search(/[^ \t\r\n]|$/);
  while (WORD.lastIndex < line.length) {
    const [, bare, double = "", single = ""] = WORD.exec(line) ?? [];
    if (bare === undefined) return undefined;
    words.push(bare + withoutEscapes(double) + single.replaceAll("\\'", "'"));
  }
  return words;
}

function withoutEscapes(text: string): string {
  return text.replace(/\\(?:x([\da-fA-F]{2})|(.))/gs, (_, hex: string | undefined, sign: string) =>
    hex === undefined ? (ESCAPES[sign] ?? sign) : String.fromCharCode(Number.parseInt(hex, 16)),
  );
}
