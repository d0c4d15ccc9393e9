/**
 * A write whose value is still in the buffers of its request. It is decoded only if a later command
 * of its batch reads the key. The view recognizes it by its class, because reading `value` has side
 * effects on a Draft and on DecodedMetadata.
 */

import type { ReceivedBytes } from "#base/encoding/received-bytes.ts";
import type { DecodedWrite, Write } from "../entries/formats/entry.ts";

export class ReceivedWrite implements Write {
  readonly key: string;
  readonly value: ReceivedBytes;
  readonly type: Write["type"];
  readonly expiresAtMs: number | undefined;

  constructor({ key, type, expiresAtMs }: Write, value: ReceivedBytes) {
    this.key = key;
    this.value = value;
    this.type = type;
    this.expiresAtMs = expiresAtMs;
  }

  decoded(): DecodedWrite {
    const { key, value, type, expiresAtMs } = this;
    return { key, value: value.toString(), type, expiresAtMs, clientVersion: undefined };
  }
}
