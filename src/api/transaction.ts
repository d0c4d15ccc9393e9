/**
 * Changes with conditions: what clients ask of a group beyond plain writes. All of a transaction is
 * done or nothing, under one version. Every door (HTTP, the command line, the client, Redis) asks
 * for the same.
 */

import { type KvError, refusal } from "../base/errors.ts";
import type { StoredValue } from "../base/value-bytes.ts";
import type { Version } from "../entries/version.ts";
import type { RequestId } from "./idempotency-key.ts";

/** Ten years: whoever asks for more means something else. */
export const TTL_MS_MAX = 10 * 365 * 24 * 3_600_000;

/** How large the body of a batch may be. */
export const BATCH_BYTES_MAX = 4 * 1024 * 1024;

/** Of the values that a lenient transaction reads and writes: the largest fits, and a frame. */
export const TOUCHED_BYTES_MAX = 80 * 1024 * 1024;

/** The refusal beyond that. */
export function touchesTooMuch(): KvError {
  return refusal("too_large", "These values are more than 80 MiB together; ask for fewer at once.");
}

/** What must hold for a transaction to be done; everything that is named must. */
export interface Condition {
  readonly key: string;
  /** The version that must stand there, as clients write it: `1.42`. */
  readonly version?: string;
  /** The key exists and has one of these versions. */
  readonly versionIn?: readonly string[];
  /** The key is absent or has none of these versions. */
  readonly versionNotIn?: readonly string[];
  readonly exists?: boolean;
  /** As JSON text; compared as a JSON value. */
  readonly value?: string;
  /** Nothing was written or removed there above this sequence; only in a lenient transaction. */
  readonly unchangedSince?: number;
}

/** A time to live in ms; null: without an end. */
export type TimeToLive = number | null;

/** `sooner` and `later`: it ends before or after `ttlMs` from now; an endless key ends later. */
export const KEY_STATES = ["absent", "present", "endless", "ending", "sooner", "later"] as const;

/** A question about a key; an absent one is nothing but `absent`. */
export interface KeyTest {
  readonly key: string;
  readonly is: (typeof KEY_STATES)[number];
  readonly ttlMs?: number;
}

/** Why an operation of a lenient transaction did nothing. */
export type Failure = "skipped" | "no number" | "overflow" | "too large";

/** One step of a transaction. Steps apply in order, and a key may occur more than once. */
export type Operation =
  | {
      readonly do: "put";
      readonly key: string;
      /** JSON text; of raw bytes their base64 as a JSON string. */
      readonly value: string;
      readonly raw?: true;
      readonly ttlMs?: TimeToLive;
      /** The time to live stays as it is; only in a lenient transaction. */
      readonly keepsTtl?: true;
    }
  | { readonly do: "delete" | "get"; readonly key: string }
  /** Adds a whole number; an absent key is 0. Without `ttlMs` the time to live stays. */
  | {
      readonly do: "add";
      readonly key: string;
      readonly by: number;
      readonly ttlMs?: TimeToLive;
    }
  /** Renews the time to live; value and version stay. */
  | { readonly do: "renew"; readonly key: string; readonly ttlMs: TimeToLive }
  | LenientOperation;

/** Steps of lenient transactions alone. The time to live stays. */
type LenientOperation =
  /** Where the answer is no, it and so many steps behind it are skipped. */
  | ({ readonly do: "test"; readonly guards: number } & KeyTest)
  /** Adds a number that is written with decimals, and leaves a text. */
  | { readonly do: "addDecimal"; readonly key: string; readonly by: string }
  /** Puts bytes behind those that stand there, up to `bytesMax` of JSON text. */
  | ({ readonly do: "append"; readonly key: string; readonly bytesMax: number } & StoredValue);

/** A request that is carried out once, however often it comes. */
export interface Once extends RequestId {
  /** Tells this request from others with the same key. */
  readonly fingerprint: string;
}

export interface Transaction {
  readonly conditions: readonly Condition[];
  readonly operations: readonly Operation[];
  readonly once?: Once;
  /** An operation that fails says so in its result, and leaves the others standing. */
  readonly lenient?: true;
  /** Of a lenient one: the answer's `acks` are the followers that hold all up to this sequence. */
  readonly holdersOf?: number;
}

/** What stands at a key after an operation. */
export interface Result {
  readonly key: string;
  /** JSON text; undefined: there is nothing, or it was put and the client has it. */
  readonly value: string | undefined;
  /** The version that clients know; null where there is nothing. */
  readonly version: Version | null;
  readonly raw?: true;
  /** The time to live that is left; absent: it has no end. */
  readonly ttlMs?: number;
  /** Of a `delete`: whether there was something. */
  readonly existed?: boolean;
  readonly failed?: Failure;
}

/** When a transaction was decided, by its leader's sequences. */
export interface Span {
  /** It has seen all up to here, which was committed. */
  readonly from: number;
  /** It has seen nothing above. */
  readonly to: Version;
}

/** An acknowledged transaction. */
export interface TransactionAnswer {
  /** Of what it wrote; null where it wrote nothing. */
  readonly version: Version | null;
  /** One for each operation, in order. */
  readonly results: readonly Result[];
  readonly acks: number;
  readonly required: number;
  /** Of a lenient one; older leaders do not say it. */
  readonly span?: Span;
  /** Who answered, where this node has sent the call on. */
  readonly node?: string;
}

/** A request whose answer was lost. */
export interface InDoubtRequest extends RequestId {
  /** A key that it named: in a partitioned cluster it says whom to ask. */
  readonly key: string;
  /** How long ago it was sent, in ms; absent: nobody says. */
  readonly ageMs?: number;
}

/** What became of a request whose answer was lost. */
export type Settled =
  | { readonly outcome: "applied"; readonly version: Version | null }
  /** It was not carried out, and never will be. */
  | { readonly outcome: "void" }
  /** Its key may have been forgotten since it was sent. */
  | { readonly outcome: "unknown" };
