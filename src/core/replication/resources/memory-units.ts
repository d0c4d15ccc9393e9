/**
 * Converts between the two units of memory.
 * - *Data bytes* are what entries take in a store (`Replica.bytes`).
 * - *Process bytes* add the runtime and its garbage. MAX_MEMORY and any `limitBytes` are in them.
 */

const MIB = 1024 ** 2;
/** The runtime, the code and the buffers of a busy process without data. */
const EMPTY_PROCESS_BYTES = 112 * MIB;
const PROCESS_BYTES_PER_DATA_BYTE = 1.2;
/** The garbage between two collections. Its share of the data leaves room under a small limit. */
const GARBAGE = { share: 0.2, processBytesMax: 32 * MIB };

export function toDataBytes(processBytes: number): number {
  const bytes = processBytes - EMPTY_PROCESS_BYTES;
  const withMostGarbage = (bytes - GARBAGE.processBytesMax) / PROCESS_BYTES_PER_DATA_BYTE;
  const withShareOfGarbage = bytes / (PROCESS_BYTES_PER_DATA_BYTE + GARBAGE.share);
  return Math.floor(Math.max(withMostGarbage, withShareOfGarbage));
}

export function toProcessBytes(dataBytes: number): number {
  const garbageBytes = Math.min(GARBAGE.processBytesMax, GARBAGE.share * dataBytes);
  return Math.ceil(EMPTY_PROCESS_BYTES + PROCESS_BYTES_PER_DATA_BYTE * dataBytes + garbageBytes);
}
