/** Reads standard input, and decodes text files. */
import { CommandError, EXIT } from "../base/exit-code.ts";

/** Reads all of standard input. */
export async function readStdin(): Promise<Uint8Array<ArrayBuffer>> {
  return Uint8Array.from(await Bun.stdin.bytes());
}

/** Decodes the bytes and removes a trailing line break. `source` names the input in the error. */
export function textOf(bytes: Uint8Array, source: string): string {
  try {
    const text = new TextDecoder(encodingOf(bytes), { fatal: true }).decode(bytes);
    return text.replace(/\r?\n$/, "");
  } catch {
    throw new CommandError(`${source} is not UTF-8 text: save the file as UTF-8.`, EXIT.usage);
  }
}

/** Checks the byte-order mark, because PowerShell's `>` writes UTF-16. */
function encodingOf([first, second]: Uint8Array): "utf-8" | "utf-16le" | "utf-16be" {
  if (first === 0xff && second === 0xfe) return "utf-16le";
  return first === 0xfe && second === 0xff ? "utf-16be" : "utf-8";
}
