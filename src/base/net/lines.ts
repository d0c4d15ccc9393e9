/** Splits a stream of UTF-8 text into lines. */

/**
 * How many bytes are split into lines at once. A socket may deliver megabytes, which would take too
 * long to parse in one step.
 */
const PORTION_BYTES = 16 * 1024;

/**
 * Yields the complete lines, a few at a time. While a long line is arriving, it yields empty
 * arrays. Only a line feed ends a line. It throws for bytes that are not UTF-8, unless `isLenient`,
 * which suits a program's output: it replaces such bytes, and yields an unfinished last line too.
 */
export async function* linesOf(
  chunks: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
  { isLenient = false } = {},
): AsyncGenerator<string[], void> {
  const decoder = new TextDecoder("utf-8", { fatal: !isLenient });
  let rest = "";
  for await (const bytes of chunks) {
    for (let at = 0; at < bytes.length; at += PORTION_BYTES) {
      const portion = bytes.subarray(at, at + PORTION_BYTES);
      const lines = decoder.decode(portion, { stream: true }).split("\n");
      // Splitting only the new text keeps a long line from being copied for each portion.
      lines[0] = rest + lines[0];
      rest = lines.pop() ?? "";
      yield lines;
    }
  }
  if (isLenient && rest !== "") yield [rest];
}
