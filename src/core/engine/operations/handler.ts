/** What the engine defines for each operation, and the codecs that they share. */

import { type Codec, FrameError, oneOf } from "#base/encoding/codec.ts";
import { ReceivedBytes, UNDECODED_ABOVE } from "#base/encoding/received-bytes.ts";
import { KvError } from "#base/errors.ts";
import { COLLECTION_TYPES } from "#base/keyspace/collection-types.ts";
import { checkStoredKey } from "../../contracts/requests/keys.ts";
import {
  EXPIRY_MS_MAX,
  type Operation,
  type TimeToLive,
} from "../../contracts/requests/operations.ts";
import type { NewValue, PresentValue } from "../../entries/formats/value.ts";
import type { DraftResult } from "../results.ts";
import type { View } from "../view.ts";

export interface Handler<Own extends Operation> {
  /** Set if the operation never changes anything. */
  readonly readOnly?: true;
  /** Set if the operation is quick and has a small result, unless it meets a large value. */
  readonly brief?: true;
  /** Whether the outcome is independent of the key's current entry. By default it is not. */
  isBlind?(operation: Own): boolean;
  /** Runs at the leader. Throws a refusal to abort the whole transaction. */
  run(operation: Own, view: View): DraftResult;
  /** How many of the following operations are skipped after this result. */
  skips?(operation: Own, result: DraftResult): number;
  /** Encodes the operation for forwarding, without its name. */
  readonly codec: Codec<Own>;
}

export type Handlers<Some extends Operation> = {
  readonly [Name in Some["do"]]: Handler<Extract<Some, { readonly do: Name }>>;
};

/** A key that clients may use. */
export const KEY: Codec<string> = {
  write: (to, key) => to.key(key),
  read(from) {
    try {
      return checkStoredKey(from.key());
    } catch (error) {
      throw error instanceof KvError ? new FrameError("a key is invalid") : error;
    }
  },
};

/** Encodes a TTL of one of these kinds. A kind's index is its byte on the wire, so only append. */
export function ttlCodec(
  kinds: readonly ("ms" | "unix" | null | undefined)[],
): Codec<TimeToLive | undefined> {
  const kindCodec = oneOf(kinds);
  return {
    write(to, ttl) {
      if (ttl == null) return kindCodec.write(to, ttl);
      kindCodec.write(to, typeof ttl === "number" ? "ms" : "unix");
      to.count(typeof ttl === "number" ? ttl : ttl.unixMs);
    },
    read(from) {
      const kind = kindCodec.read(from);
      if (kind == null) return kind;
      const ms = kind === "ms" ? from.number() : from.count();
      if (ms < 0 || ms > EXPIRY_MS_MAX) throw new FrameError("a TTL is out of range");
      return kind === "ms" ? ms : { unixMs: ms };
    },
  };
}

export const TTL = ttlCodec([undefined, null, "ms", "unix"]);

const VALUE_TYPE = oneOf<PresentValue["type"]>([undefined, "string", "bytes", ...COLLECTION_TYPES]);

export const VALUE: Codec<PresentValue> = {
  write(to, { value, type }) {
    VALUE_TYPE.write(to, type);
    if (type === undefined) to.text(value);
    else to.byteString(value);
  },
  read(from) {
    const type = VALUE_TYPE.read(from);
    return { value: type === undefined ? from.text() : from.byteString(), type };
  },
};

/** Encodes like VALUE, but large bytes are never turned into a string. */
export const NEW_VALUE: Codec<NewValue> = {
  write(to, { value, type }) {
    if (typeof value === "string") return VALUE.write(to, { value, type });
    VALUE_TYPE.write(to, type);
    const start = to.open(value.length);
    to.close(value.writeTo(to.bytes, start));
  },
  read(from) {
    const type = VALUE_TYPE.read(from);
    if (type === undefined) return { value: from.text(), type };
    const length = from.uint32();
    const start = from.skip(length);
    const value =
      length > UNDECODED_ABOVE
        ? ReceivedBytes.within(from.bytes, start, start + length)
        : from.bytes.latin1Slice(start, start + length);
    return { value, type };
  },
};
