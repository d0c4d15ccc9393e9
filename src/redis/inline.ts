/** Parses an inline command: space-separated arguments with optional quotes. */

const WORD =
  /([^ \t\r\n"']*)(?:"((?:[^"\\]|\\.)*)"|'((?:\\'|\\(?!')|[^'\\])*)')?(?:[ \t\r\n]+|$)/sy;

const ESCAPES: Readonly<Record<string, string>> = { n: "\n", r: "\r", t: "\t", b: "\b", a: "\x07" };

/** Returns undefined if a quote is unclosed, or an argument continues after its closing quote. */
export function splitInline(line: string): string[] | undefined {
  const args: string[] = [];
  WORD.lastIndex = line.search(/[^ \t\r\n]|$/);
  while (WORD.lastIndex < line.length) {
    const [, bare, double = "", single = ""] = WORD.exec(line) ?? [];
    if (bare === undefined) return undefined;
    args.push(bare + withoutEscapes(double) + single.replaceAll("\\'", "'"));
  }
  return args;
}

function withoutEscapes(text: string): string {
  return text.replace(/\\(?:x([\da-fA-F]{2})|(.))/gs, (_, hex: string | undefined, sign: string) =>
    hex === undefined ? (ESCAPES[sign] ?? sign) : String.fromCharCode(Number.parseInt(hex, 16)),
  );
}
