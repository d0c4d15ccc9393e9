/**
 * Transactions: any request beyond a plain write. A transaction applies atomically, under one
 * version. HTTP, Redis, the CLI and the client library all use this model.
 */

import { type KvError, refusal } from "../base/errors.ts";
import type { StoredValue } from "../base/value-bytes.ts";
import type { Version } from "../entries/version.ts";
import type { RequestId } from "./idempotency-key.ts";

/** Ten years. A longer TTL is almost certainly a mistake. */
export const TTL_MS_MAX = 10 * 365 * 24 * 3_600_000;

/** The maximum size of a batch's body. */
export const BATCH_BYTES_MAX = 4 * 1024 * 1024;

/**
 * Limits the values that a lenient transaction reads and writes. It is above the largest value and
 * below the frame limit.
 */
export const TOUCHED_BYTES_MAX = 80 * 1024 * 1024;

/** The error for exceeding TOUCHED_BYTES_MAX. */
export function touchesTooMuch(): KvError {
  return refusal("too_large", "These values exceed 80 MiB in total; request fewer at once.");
}

/** A precondition of a transaction. Every field that is set must hold. */
export interface Condition {
  readonly key: string;
  /** The required version, in the client format: `1.42`. */
  readonly version?: string;
  /** The key exists and has one of these versions. */
  readonly versionIn?: readonly string[];
  /** The key is absent or has none of these versions. */
  readonly versionNotIn?: readonly string[];
  readonly exists?: boolean;
  /** The required value as JSON text. It is compared as a JSON value. */
  readonly value?: string;
  /** The key was not written or deleted after this sequence number. Lenient transactions only. */
  readonly unchangedSince?: number;
}

/** A TTL in ms, or null for no expiry. */
export type TimeToLive = number | null;

/** `sooner` and `later` compare the expiry with `ttlMs` from now. No expiry counts as `later`. */
export const KEY_STATES = ["absent", "present", "endless", "ending", "sooner", "later"] as const;

/** A test of a key's state. An absent key passes only `absent`. */
export interface KeyTest {
  readonly key: string;
  readonly is: (typeof KEY_STATES)[number];
  readonly ttlMs?: number;
}

/** Why an operation in a lenient transaction had no effect. */
export type Failure = "skipped" | "no number" | "overflow" | "too large";

/** One step of a transaction. Steps apply in order, and a key may occur more than once. */
export type Operation =
  | {
      readonly do: "put";
      readonly key: string;
      /** JSON text. Raw bytes are a base64 JSON string. */
      readonly value: string;
      readonly raw?: true;
      readonly ttlMs?: TimeToLive;
      /** Keeps the key's TTL. Lenient transactions only. */
      readonly keepsTtl?: true;
    }
  | { readonly do: "delete" | "get"; readonly key: string }
  /** Adds a whole number, treating an absent key as 0. Without `ttlMs`, the TTL is kept. */
  | {
      readonly do: "add";
      readonly key: string;
      readonly by: number;
      readonly ttlMs?: TimeToLive;
    }
  /** Sets the TTL, and keeps the value and version. */
  | { readonly do: "renew"; readonly key: string; readonly ttlMs: TimeToLive }
  | LenientOperation;

/** Operations that only lenient transactions allow. They keep the key's TTL. */
type LenientOperation =
  /** If the test fails, it and the next `guards` operations are skipped. */
  | ({ readonly do: "test"; readonly guards: number } & KeyTest)
  /** Adds a decimal number, and stores the result as a string. */
  | { readonly do: "addDecimal"; readonly key: string; readonly by: string }
  /** Appends bytes to the value, up to `bytesMax` of JSON text. */
  | ({ readonly do: "append"; readonly key: string; readonly bytesMax: number } & StoredValue);

/** Identifies a request that is applied only once, however often it is sent. */
export interface Once extends RequestId {
  /** Distinguishes this request from others with the same idempotency key. */
  readonly fingerprint: string;
}

export interface Transaction {
  readonly conditions: readonly Condition[];
  readonly operations: readonly Operation[];
  readonly once?: Once;
  /** A failed operation reports that in its result, and the other operations still apply. */
  readonly lenient?: true;
  /** Lenient only: makes `acks` count the followers that have all writes up to this sequence. */
  readonly holdersOf?: number;
}

/** The state of a key after an operation. */
export interface Result {
  readonly key: string;
  /** JSON text. Undefined if the key is absent, or after a put, since the client has the value. */
  readonly value: string | undefined;
  /** The client-visible version, or null if the key is absent. */
  readonly version: Version | null;
  readonly raw?: true;
  /** The remaining TTL. Absent if the key does not expire. */
  readonly ttlMs?: number;
  /** For a `delete`: whether the key existed. */
  readonly existed?: boolean;
  /** For a `delete` or `get` of an absent key: the version of its tombstone, if it has one. */
  readonly tombstone?: Version;
  readonly failed?: Failure;
}

/** When a transaction was evaluated, as a range of the leader's sequence numbers. */
export interface Span {
  /** It saw every write up to this committed sequence number. */
  readonly from: number;
  /** It saw no write after this version. */
  readonly to: Version;
}

/** An acknowledged transaction. */
export interface TransactionAnswer {
  /** The version of its writes, or null if it wrote nothing. */
  readonly version: Version | null;
  /** One result per operation, in order. */
  readonly results: readonly Result[];
  readonly acks: number;
  readonly required: number;
  /** Lenient transactions only. Older leaders omit it. */
  readonly span?: Span;
  /** The node that handled the request, if it was forwarded. */
  readonly node?: string;
}

/** A request whose response was lost. */
export interface InDoubtRequest extends RequestId {
  /** Any key that the request used. In a partitioned cluster it selects the partition. */
  readonly key: string;
  /** How long ago it was sent, in ms, if the client knows. */
  readonly ageMs?: number;
}

/** The final outcome of a request whose response was lost. */
export type Settled =
  | { readonly outcome: "applied"; readonly version: Version | null }
  /** It was not applied, and never will be. */
  | { readonly outcome: "void" }
  /** Its idempotency key may have expired since it was sent. */
  | { readonly outcome: "unknown" };
