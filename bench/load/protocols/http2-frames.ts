/** The HTTP/2 frames (RFC 9113) and HPACK literals (RFC 7541, 6.2) that unary calls need. */

export const FRAME_HEAD_BYTES = 9;
/** The initial limits that every peer must accept. */
export const FRAME_BYTES_MAX = 16_384;
export const WINDOW_BYTES_FIRST = 65_535;
export const WINDOW_BYTES_MAX = 2 ** 31 - 1;

export const FRAME = {
  data: 0,
  headers: 1,
  reset: 3,
  settings: 4,
  ping: 6,
  goAway: 7,
  windowUpdate: 8,
} as const;

export const FLAG = { none: 0, endStream: 1, acknowledged: 1, endHeaders: 4 } as const;

export const SETTING = { enablePush: 2, windowBytes: 4, frameBytes: 5 } as const;

export const PREFACE = Buffer.from("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n");

export function frame(type: number, flags: number, stream: number, payload: Uint8Array): Buffer {
  const bytes = Buffer.alloc(FRAME_HEAD_BYTES + payload.length);
  bytes.writeUIntBE(payload.length, 0, 3);
  bytes[3] = type;
  bytes[4] = flags;
  bytes.writeUInt32BE(stream, 5);
  bytes.set(payload, FRAME_HEAD_BYTES);
  return bytes;
}

export function settings(...pairs: readonly (readonly [number, number])[]): Buffer {
  const payload = Buffer.alloc(pairs.length * 6);
  for (const [index, [setting, value]] of pairs.entries()) {
    payload.writeUInt16BE(setting, index * 6);
    payload.writeUInt32BE(value, index * 6 + 2);
  }
  return frame(FRAME.settings, FLAG.none, 0, payload);
}

/** A WINDOW_UPDATE frame; stream 0 is the connection. */
export function windowUpdate(stream: number, bytes: number): Buffer {
  const payload = Buffer.alloc(4);
  payload.writeUInt32BE(bytes, 0);
  return frame(FRAME.windowUpdate, FLAG.none, stream, payload);
}

/** Whether the peer adds a header field to its dynamic table. */
export type Indexing = "remembered" | "once";

/** A field whose name is in HPACK's static table. */
export function namedField(name: number, value: string, indexing: Indexing): Buffer {
  const [mark, bits] = indexing === "remembered" ? [0x40, 6] : [0x00, 4];
  return Buffer.concat([integer(mark, bits, name), text(value)]);
}

/** A field with a literal name. */
export function field(name: string, value: string, indexing: Indexing): Buffer {
  const mark = indexing === "remembered" ? 0x40 : 0x00;
  return Buffer.concat([Buffer.from([mark]), text(name), text(value)]);
}

/** An indexed field: 1 to 61 are in the static table, and the rest in the dynamic table. */
export function knownField(index: number): Buffer {
  return integer(0x80, 7, index);
}

function text(value: string): Buffer {
  const bytes = Buffer.from(value);
  return Buffer.concat([integer(0, 7, bytes.length), bytes]);
}

/** An integer with a prefix of `bits` bits after `mark` (RFC 7541, section 5.1). */
function integer(mark: number, bits: number, value: number): Buffer {
  const full = 2 ** bits - 1;
  if (value < full) return Buffer.from([mark | value]);
  return Buffer.concat([Buffer.from([mark | full]), varint(value - full)]);
}

/** Seven bits per byte, lowest first. The top bit is set in all bytes but the last. */
export function varint(value: number): Buffer {
  const bytes: number[] = [];
  let rest = value;
  while (rest >= 128) {
    bytes.push((rest % 128) | 128);
    rest = Math.floor(rest / 128);
  }
  return Buffer.from([...bytes, rest]);
}
