/** Decompresses request bodies. */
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

/** The supported values of `Content-Encoding`, for error messages. */
export const KNOWN_ENCODINGS = "gzip, deflate, br or zstd";

/**
 * Returns the decompressed body, or stops with `too large` at the limit. Returns undefined if the
 * encoding is unknown or the data is invalid.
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

/**
 * Accepts deflate with the standard two-byte zlib header, or without it, as some clients send it.
 */
function inflate(bytes: Uint8Array, limits: Limits): Uint8Array {
  const [first = 0, second = 0] = bytes;
  const isZlib = first % 16 === 8 && (first * 256 + second) % 31 === 0;
  return (isZlib ? unzipSync : inflateRawSync)(bytes, limits);
}
