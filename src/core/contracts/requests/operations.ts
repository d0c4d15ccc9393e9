/**
 * The steps of a transaction, and their results. src/core/engine/operations runs and encodes them.
 */

import type { CollectionType } from "#base/keyspace/collection-types.ts";
import type { CollectionMember } from "../../entries/collections/member-entry.ts";
import type { LoadedHistory } from "../../entries/collections/stream-history.ts";
import type { NewValue, PresentValue, Value } from "../../entries/formats/value.ts";
import type { Version } from "../../entries/formats/version.ts";

/** One step of a transaction. Steps apply in order, and a key may occur more than once. */
export type Operation =
  | KeyOperation
  | StringOperation
  | Inspect
  | CounterOperation
  | RedisCall
  | ReadMembers
  | Browse
  | Load;

/** An expiry: either a TTL in ms, or a Unix time by the leader's wall clock. */
export type ExpiryTime = number | { readonly unixMs: number };

/**
 * The largest ExpiryTime in either form, which keeps stored expiry times valid. The limit for
 * users, TTL_MS_MAX, is lower.
 */
export const EXPIRY_MS_MAX = 2 ** 48;

/** A key's expiry, or null for none. */
export type TimeToLive = ExpiryTime | null;

/**
 * The states that a KeyTest can require. `endless` means without a TTL, and `ending` with one.
 * `sooner` and `later` compare the key's expiry with `ttlMs`. No expiry counts as `later`.
 */
export const KEY_STATES = ["absent", "present", "endless", "ending", "sooner", "later"] as const;

/** A test of a key's state. An absent key passes only `absent`. */
export interface KeyTest {
  readonly key: string;
  readonly is: (typeof KEY_STATES)[number];
  readonly ttlMs?: TimeToLive | undefined;
}

export type KeyOperation =
  | { readonly do: "delete"; readonly key: string }
  /**
   * Reads the key's versions for Redis's WATCH, so that a later precondition can detect a change.
   */
  | { readonly do: "watch"; readonly key: string }
  /** Sets the TTL, and keeps the value and version. Aborts the transaction if the key is absent. */
  | { readonly do: "renew"; readonly key: string; readonly ttlMs: TimeToLive }
  /** Tests the key's state. If the test fails, it and the next `guards` operations are skipped. */
  | ({ readonly do: "test"; readonly guards: number } & KeyTest);

export interface Put extends NewValue {
  readonly do: "put";
  readonly key: string;
  readonly ttlMs?: TimeToLive | undefined;
  /** Keeps the key's current TTL instead of applying `ttlMs`. */
  readonly keepsTtl?: boolean | undefined;
}

/** Appends bytes and keeps the TTL. Its result's value is the new length in bytes. */
interface Append extends PresentValue {
  readonly do: "append";
  readonly key: string;
  /** The MAX_VALUE_BYTES that applies. */
  readonly bytesMax: number;
}

interface Get {
  readonly do: "get";
  readonly key: string;
  /** How many of the next operations are skipped if the key holds a collection. */
  readonly guards?: number | undefined;
}

/**
 * Compares the key's value, as Redis shows it, with `value`. An absent key counts as different. If
 * the comparison fails, the next `guards` operations are skipped.
 */
interface Compare extends PresentValue {
  readonly do: "compare";
  readonly key: string;
  readonly type: "string";
  /**
   * Whether the comparison passes for equal values, or for different ones. A key that holds a
   * collection fails either way.
   */
  readonly equal: boolean;
  readonly guards: number;
}

export type StringOperation = Get | Put | Append | Compare;

/**
 * What `inspect` can return about a string: how it is stored (`type`), its `length` as Redis shows
 * it, its `size` in memory, or the `range` of bytes from `start` to `end`. Both offsets are
 * inclusive, and count from the end if negative. The result of `type` is empty, except for a large
 * value, where it is the type and size, as in `json 20000`. With a `start`, the type `string` is
 * replaced by what HTTP shows: `json` with the size of that text, or `bytes`.
 */
export const FACTS = ["type", "length", "size", "range"] as const;

/**
 * Like `get`, but returns one of the FACTS about a string instead of its value. A collection's
 * metadata is returned unchanged.
 */
export interface Inspect {
  readonly do: "inspect";
  readonly key: string;
  readonly fact: (typeof FACTS)[number];
  readonly start?: number | undefined;
  readonly end?: number | undefined;
}

export type CounterOperation =
  /**
   * Adds `by` to the key's number, or aborts the transaction if the result is beyond ±2^53. Without
   * `ttlMs`, the TTL is kept.
   */
  | {
      readonly do: "add";
      readonly key: string;
      readonly by: number;
      readonly ttlMs?: TimeToLive | undefined;
    }
  /** Adds `by`, a decimal integer, to the key's 64-bit integer, and keeps the TTL. */
  | { readonly do: "increment"; readonly key: string; readonly by: string }
  /** Adds a decimal number, stores the result as a string, and keeps the TTL. */
  | { readonly do: "addDecimal"; readonly key: string; readonly by: string };

/**
 * Reads a page of a collection's members. The result's value is the JSON text of
 * `{"offset", "members", "next"}`, plus `lastId` for a stream. The result has no value unless the
 * key holds a collection.
 */
export interface ReadMembers {
  readonly do: "members";
  readonly key: string;
  /** The page starts `skip` members after this position; see Collection.rank. */
  readonly position: string;
  readonly skip: number;
  readonly limit: number;
}

export const GROUP_PARTS = ["groups", "consumers", "pending"] as const;

/** Like ReadMembers, but the result also has the `total` and each member's `index`. */
export interface Browse extends Omit<ReadMembers, "do"> {
  readonly do: "browse";
  /** Reads the members before the start, the nearest first. */
  readonly reverse: boolean;
  /** Selects the members that contain this byte string. `group` is a byte string too. */
  readonly contains: string;
  /**
   * For a stream: reads its consumer groups, consumers or pending entries instead of its entries.
   */
  readonly part: (typeof GROUP_PARTS)[number] | undefined;
  readonly group: string;
}

export interface LoadedMember extends CollectionMember {
  /** The member's expiry. Only the fields of a hash can have one. */
  readonly ttlMs?: ExpiryTime | undefined;
}

export interface Load {
  readonly do: "load";
  readonly key: string;
  readonly type: CollectionType;
  /**
   * The members to store. Each replaces the existing member with the same name. A list element
   * without a name is appended.
   */
  readonly members: readonly LoadedMember[];
  /** Whether the key is deleted first, whatever it holds. */
  readonly replaces: boolean;
  /** For a stream: its last ID and counters are raised to at least these values. */
  readonly history?: LoadedHistory | undefined;
  /** The key's new TTL. Undefined keeps the current one. */
  readonly ttlMs: TimeToLive | undefined;
}

/** The ACL rules of a Redis user, apart from the prefix that limits its keys. */
export interface Acl {
  /** Rules such as `+@read -keys`, in lowercase and separated by spaces. */
  readonly commands: string;
  readonly hasKeys: boolean;
  /** The glob patterns of the allowed pub/sub channels, as byte strings. */
  readonly channels: readonly string[];
}

/** What the caller's token allows. */
export interface Grant {
  readonly name: string;
  readonly role: "read" | "write" | "admin";
  readonly prefix: string;
  /** The rules of a Redis user. If set, they replace `role`, and `prefix` limits only keys. */
  readonly acl?: Acl | undefined;
}

export interface CalledScript {
  readonly sha: string;
  /** The script's source. Undefined if the call was forwarded without it. */
  readonly source: string | undefined;
  /** Whether a forwarded call includes the source. Usually the leader has it already. */
  readonly sendsSource: boolean;
}

/** A Redis command or script that runs at the leader. */
export interface RedisCall {
  readonly do: "call";
  /** The first of `keys`, or empty if there is none. */
  readonly key: string;
  /** The keys that the command declares. A script may use other keys too. */
  readonly keys: readonly string[];
  /** The command as byte strings. For a script: the number of keys, the keys and the arguments. */
  readonly args: readonly string[];
  readonly writes: boolean;
  readonly protocol: 2 | 3;
  readonly database: number;
  readonly script: CalledScript | undefined;
  /** Limits the commands of a script. Undefined if access control is off. */
  readonly grant: Grant | undefined;
  /**
   * If set, the blocking command is not run. The reply is instead its arguments as JSON, with each
   * `$` (as in XREAD) replaced by the stream's last ID, so that retries wait for the same entries.
   */
  readonly pins?: boolean | undefined;
}

/**
 * Returns a call without keys that a node sends to a leader on its own behalf. It has no grant, so
 * no token's prefix restricts it.
 */
export function keylessCall(args: readonly string[], writes: boolean): RedisCall {
  const session = { protocol: 2, database: 0, script: undefined, grant: undefined } as const;
  return { do: "call", key: "", keys: [], args, writes, ...session };
}

/** Why an operation had no effect. The rest of its transaction still applies. */
export const FAILURES = ["skipped", "no number", "overflow", "too large", "wrong type"] as const;

export type Failure = (typeof FAILURES)[number];

/**
 * The state of a key after an operation. It has no value if the key is absent, or after a put,
 * since the client has the value.
 */
export interface OperationResult extends Value {
  readonly key: string;
  /** The version that clients see, or null if the key is absent. */
  readonly version: Version | null;
  /** The remaining TTL, if the key expires. */
  readonly ttlMs?: number | undefined;
  readonly existed?: boolean | undefined;
  /** For a `delete` that wrote nothing: the version of the key's tombstone, if it has one. */
  readonly tombstone?: Version | undefined;
  readonly failed?: Failure | undefined;
  /** For a `watch`: the version of the key's entry, which also changes with its TTL. */
  readonly written?: Version | undefined;
  /** For a `call`: what it published, as a flat list of channel, message, channel, message. */
  readonly messages?: readonly string[] | undefined;
}
