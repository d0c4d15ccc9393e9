/** The outcome of one operation of a transaction. */
import type { Value } from "../entries/value.ts";
import type { Version } from "../entries/version.ts";

/** Why an operation had no effect. The rest of its transaction still applies. */
export const FAILURES = ["skipped", "no number", "overflow", "too large", "wrong type"] as const;

export type Failure = (typeof FAILURES)[number];

/**
 * The state of a key after an operation. It has no value if the key is absent, or after a put,
 * since the client has the value.
 */
export interface Result extends Value {
  readonly key: string;
  /** The version that clients see, or null if the key is absent. */
  readonly version: Version | null;
  /** The remaining TTL, if the key expires. */
  readonly ttlMs?: number | undefined;
  /** For a `delete`: whether the key existed. */
  readonly existed?: boolean | undefined;
  /** For a `delete` that wrote nothing: the version of the key's tombstone, if it has one. */
  readonly tombstone?: Version | undefined;
  readonly failed?: Failure | undefined;
  /** For a `watch`: the version of the key's entry, which also changes with its TTL. */
  readonly written?: Version | undefined;
  /** For a `call`: the channels and messages that it published, in turn. */
  readonly messages?: readonly string[] | undefined;
}
