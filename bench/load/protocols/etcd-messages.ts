/** Hand-written Protocol Buffers for etcd. Field numbers are from api/etcdserverpb/rpc.proto. */
import type { Operation } from "../protocol.ts";
import { varint } from "./http2-frames.ts";

/** Length-delimited fields 1 and 2: key and value of a put; header and first kv of a range. */
const FIELD_ONE = 0x0a;
const FIELD_TWO = 0x12;
/** RangeRequest.serializable, a varint. */
const SERIALIZABLE = Buffer.from([7 << 3, 1]);

/** A PutRequest, or a RangeRequest of one key. */
export function toMessage(operation: Operation, options: { serializable: boolean }): Buffer {
  const key = bytesField(FIELD_ONE, Buffer.from(operation.key));
  if (operation.kind === "put") {
    return Buffer.concat([key, bytesField(FIELD_TWO, Buffer.from(operation.value))]);
  }
  return options.serializable ? Buffer.concat([key, SERIALIZABLE]) : key;
}

/** Whether a RangeResponse has a kv after its header. The start of the message is enough. */
export function foundSomething(message: Uint8Array): boolean {
  if (message[0] !== FIELD_ONE) return false;
  // The header has only four numbers, so its length fits in one byte.
  return message[2 + (message[1] ?? 0)] === FIELD_TWO;
}

/** A put that requires the key to be at this revision; unconditional without a revision. */
interface Replacement {
  readonly key: string;
  readonly value: Uint8Array;
  readonly revision: number | undefined;
}

/** Compare.target is MOD, a varint. Compare.result defaults to EQUAL. */
const BY_REVISION = Buffer.from([2 << 3, 2]);
const COMPARED_KEY = 0x1a;
const COMPARED_REVISION = Buffer.from([6 << 3]);

/** A TxnRequest with at most one Compare and one put. */
export function replacement({ key, value, revision }: Replacement): Buffer {
  const name = Buffer.from(key);
  const put = Buffer.concat([bytesField(FIELD_ONE, name), bytesField(FIELD_TWO, value)]);
  const success = bytesField(FIELD_TWO, bytesField(FIELD_TWO, put));
  if (revision === undefined) return success;
  const at = Buffer.concat([COMPARED_REVISION, varint(revision)]);
  const compare = Buffer.concat([BY_REVISION, bytesField(COMPARED_KEY, name), at]);
  return Buffer.concat([bytesField(FIELD_ONE, compare), success]);
}

/** Reads the revision from a TxnResponse, and whether the comparison succeeded. */
export function outcomeOf(message: Uint8Array): { revision: number; succeeded: boolean } {
  const headerEnd = 2 + (message[1] ?? 0);
  let revision = 0;
  for (let at = 2; at < headerEnd;) {
    const field = (message[at] ?? 0) >> 3;
    let value = 0;
    let scale = 1;
    do {
      at += 1;
      value += ((message[at] ?? 0) & 127) * scale;
      scale *= 128;
    } while ((message[at] ?? 0) > 127);
    at += 1;
    if (field === 3) revision = value;
  }
  return { revision, succeeded: message[headerEnd] === 2 << 3 && message[headerEnd + 1] === 1 };
}

function bytesField(tag: number, bytes: Uint8Array): Buffer {
  return Buffer.concat([Buffer.from([tag]), varint(bytes.length), bytes]);
}
