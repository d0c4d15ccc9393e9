/** Payloads for RESTORE, as byte strings. */
import { crc64 } from "#server/redis-files/rdb/crc64.ts";
import { Output } from "#server/redis-files/rdb/output.ts";

/** Adds the version and a correct checksum. */
export function sealed(body: Buffer | string, version = 12): string {
  const bytes = Buffer.from(`${body.toString("latin1")}${"\0".repeat(10)}`, "latin1");
  bytes.writeUInt16LE(version, body.length);
  bytes.writeBigUInt64LE(crc64(bytes.subarray(0, -8)), body.length + 2);
  return bytes.toString("latin1");
}

/** Takes the encoded reply to DUMP. */
export function payloadIn(reply: string): string {
  if (!/^\$\d/.test(reply)) throw new Error(`DUMP replied ${reply}`);
  return reply.slice(reply.indexOf("\n") + 1, -2);
}

/** A compressed listpack that has the element 1 about `132 * copies` times, 88 times its size. */
export function compressedOnes(copies: number): string {
  const size = 9 + 264 * copies;
  const { bytes } = new Output()
    .byte(7)
    .int32(size)
    .text("\xff\xff\x01\x01")
    .text("\xe0\xff\x01".repeat(copies))
    .text("\x00\xff");
  const string = new Output().byte(0xc3).length(bytes.length).length(size).append(bytes);
  return string.bytes.toString("latin1");
}
