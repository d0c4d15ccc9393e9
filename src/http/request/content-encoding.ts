/** Bodies that come compressed. */
import { brotliDecompressSync, inflateRawSync, unzipSync, zstdDecompressSync } from "node:zlib";

type Limits = { readonly maxOutputLength: number };
type Decode = (bytes: Uint8Array, limits: Limits) => Uint8Array;

const DECODERS: ReadonlyMap<string, Decode> = new Map<string, Decode>([
  ["gzip", unzipSync],
  ["x-gzip", unzipSync],
  ["deflate", inflate],
  ["br", brotliDecompressSync],
  ["zstd", zstdDecompressSync],
]);

/** The names that `Content-Encoding` may have. */
export const KNOWN_ENCODINGS = "gzip, deflate, br or zstd";

/**
 * What a compressed body holds, or `too large` above the limit, at which it stops. Undefined where
 * the encoding is unknown or the bytes are not in it.
 */
export function decompress(
  bytes: Uint8Array,
  encoding: string,
  bytesMax: number,
): Uint8Array | "too large" | undefined {
  try {
    return DECODERS.get(encoding.trim().toLowerCase())?.(bytes, { maxOutputLength: bytesMax });
  } catch (error) {
    return (error as { code?: unknown }).code === "ERR_BUFFER_TOO_LARGE" ? "too large" : undefined;
  }
}

/** Behind the two bytes of zlib, as the standard has it, or without them, as some send it. */
function inflate(bytes: Uint8Array, limits: Limits): Uint8Array {
  const [first = 0, second = 0] = bytes;
  const isZlib = first % 16 === 8 && (first * 256 + second) % 31 === 0;
  return (isZlib ? unzipSync : inflateRawSync)(bytes, limits);
}
