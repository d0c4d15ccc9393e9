/**
 * Shows what PFCOUNT or BITCOUNT would return for a value. HyperLogLogs and bitmaps are both
 * strings, so only the bytes tell which one applies.
 */
import { estimateOf, REGISTERS } from "#base/numbers/cardinality.ts";
import { asShown, type Value } from "./values.ts";

const OFFSETS_SHOWN = 8;

export function binaryFacts(stored: Value): Record<string, string> {
  const value = asShown(stored);
  if (value.type !== "bytes") return {};
  const { bytes } = value;
  const count = cardinalityOf(bytes);
  if (count === undefined) return { "Set bits": setBitsOf(bytes) };
  return { Type: "HyperLogLog", Count: `about ${Math.round(count).toLocaleString("en")}` };
}

/**
 * Estimates a HyperLogLog's count. Undefined if the bytes are not in Redis's HyperLogLog format.
 */
function cardinalityOf(bytes: Uint8Array): number | undefined {
  const start = String.fromCharCode(...bytes.subarray(0, 5));
  const body = bytes.subarray(16);
  const counts = new Int32Array(64);
  const byte = (at: number) => body[at] ?? 0;
  const add = (rank: number, registers: number) => ((counts[rank] as number) += registers);
  for (let bit = 0; start === "HYLL\0" && bit < 8 * body.length; bit += 6) {
    add(((byte(bit >> 3) | (byte((bit >> 3) + 1) << 8)) >> (bit & 7)) & 63, 1);
  }
  for (let at = 0; start === "HYLL\x01" && at < body.length;) {
    const code = byte(at++);
    if (code >= 0x80) add(((code >> 2) & 31) + 1, (code & 3) + 1);
    else add(0, (code < 0x40 ? code : ((code & 63) << 8) + byte(at++)) + 1);
  }
  return counts.reduce((sum, one) => sum + one) === REGISTERS ? estimateOf(counts) : undefined;
}

function setBitsOf(bytes: Uint8Array): string {
  const offsets: (number | "…")[] = [];
  let total = 0;
  for (let at = 0; at < bytes.length; at++) {
    for (let rest = bytes[at] as number; rest !== 0; rest ^= (2 ** 31) >>> Math.clz32(rest)) {
      if (total++ < OFFSETS_SHOWN) offsets.push(8 * at + Math.clz32(rest) - 24);
    }
  }
  if (total > OFFSETS_SHOWN) offsets.push("…");
  return total === 0 ? "none" : `${total.toLocaleString("en")} (at ${offsets.join(", ")})`;
}
