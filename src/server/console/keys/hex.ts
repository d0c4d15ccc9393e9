/** Bytes as hexadecimal text. */

export type Bytes = Uint8Array<ArrayBuffer>;

const ASCII = new TextDecoder();
const PAIRS = Array.from({ length: 256 }, (_, byte) => byte.toString(16).padStart(2, "0"));

/** Pairs of digits, 16 to a line. */
export function toHex(bytes: Bytes): string {
  return lines(bytes, 16, pairsOf);
}

/** Parses pairs of digits, with any white space between pairs. Undefined for anything else. */
export function fromHex(text: string): Bytes | undefined {
  const groups = text.split(/\s+/);
  if (groups.some((group) => group.length % 2 === 1 || /[^\da-f]/i.test(group))) return undefined;
  return Uint8Array.fromHex(groups.join(""));
}

/** Offsets, digits and printable characters, like `hexdump -C`. */
export function hexDump(bytes: Bytes, perLine: number): string {
  return lines(bytes, perLine, (line, at) => {
    const printable = line.map((byte) => (byte >= 0x20 && byte < 0x7f ? byte : 0x2e));
    const digits = pairsOf(line).padEnd(3 * perLine - 1);
    return `${at.toString(16).padStart(6, "0")}  ${digits}  ${ASCII.decode(printable)}`;
  });
}

function pairsOf(bytes: Bytes): string {
  return Array.from(bytes, (byte) => PAIRS[byte]).join(" ");
}

function lines(bytes: Bytes, perLine: number, textOf: (line: Bytes, at: number) => string): string {
  return Array.from({ length: Math.ceil(bytes.length / perLine) }, (_, line) =>
    textOf(bytes.subarray(line * perLine, (line + 1) * perLine), line * perLine),
  ).join("\n");
}
