/** What a data type defines for each of its operations, and the codecs that they share. */
import { checkStoredKey } from "../api/keys.ts";
import { type Codec, FrameError, oneOf } from "../base/codec.ts";
import { KvError } from "../base/errors.ts";
import { COLLECTION_TYPES, type PresentValue } from "../entries/value.ts";
import type { DraftResult } from "./results.ts";
import type { View } from "./view.ts";

export interface Command<Operation extends { readonly do: string; readonly key: string }> {
  /** Set if it never changes anything. */
  readonly readOnly?: true;
  /** Whether the outcome is independent of the key's current entry. By default it is not. */
  isBlind?(operation: Operation): boolean;
  /** Runs at the leader. Throws a refusal to abort the whole transaction. */
  run(operation: Operation, view: View): DraftResult;
  /** Encodes the operation for forwarding, without its name. */
  readonly codec: Codec<Operation>;
}

/** The commands for a union of operations, by name. */
export type Commands<Operation extends { readonly do: string; readonly key: string }> = {
  readonly [Name in Operation["do"]]: Command<Extract<Operation, { readonly do: Name }>>;
};

/** A TTL in ms, or null for no expiry. */
export type TimeToLive = number | null;

/** A key that clients may use. */
export const KEY: Codec<string> = {
  write: (to, key) => to.text(key),
  read(from) {
    try {
      return checkStoredKey(from.text());
    } catch (error) {
      throw error instanceof KvError ? new FrameError("a key is invalid") : error;
    }
  },
};

const TTL_KIND = oneOf([undefined, null, "ms"]);

export const TTL: Codec<TimeToLive | undefined> = {
  write(to, ttlMs) {
    TTL_KIND.write(to, typeof ttlMs === "number" ? "ms" : ttlMs);
    if (typeof ttlMs === "number") to.count(ttlMs);
  },
  read(from) {
    const kind = TTL_KIND.read(from);
    if (kind !== "ms") return kind;
    const ttlMs = from.number();
    // The limit keeps expiry times valid. The user's limit, TTL_MS_MAX, is far lower.
    if (ttlMs < 0 || ttlMs > 2 ** 48) throw new FrameError("a TTL is out of range");
    return ttlMs;
  },
};

const VALUE_TYPE = oneOf([undefined, "string", "bytes", ...COLLECTION_TYPES]);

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
