/**
 * What goes into calls and comes back. The names are those of the HTTP API: what `/swagger` says of
 * a field holds here too.
 */
import type { Duration } from "./time.ts";

export type {
  BatchAnswer,
  Confirmed,
  Deleted,
  Entry,
  Result,
  Settled,
  Written,
} from "../api/answers.ts";

/** The contents of PEM files. */
export interface TlsOptions {
  /** The authority that has signed the nodes' certificates. */
  readonly ca?: string | Uint8Array | undefined;
  /** The client's own certificate and key, for nodes with TLS_CLIENT_CA. */
  readonly cert?: string | Uint8Array | undefined;
  readonly key?: string | Uint8Array | undefined;
}

/** What a client shows to nodes, and whom it trusts. */
export interface Credentials {
  /** As `kvnode token create` has printed it. */
  readonly token?: string | undefined;
  /** Not in browsers, which use the certificates that are installed in them. */
  readonly tls?: TlsOptions | undefined;
}

/** What must stand at a key; all that is named must hold. */
export interface Terms {
  readonly version?: string;
  readonly exists?: boolean;
  readonly value?: unknown;
}

/** What must hold for a batch to be done. */
export interface Condition extends Terms {
  readonly key: string;
}

/** One step of a batch; a `ttl` of null removes an earlier one. */
export type Operation =
  | { readonly put: string; readonly value: unknown; readonly ttl?: Duration | null | undefined }
  | { readonly delete: string }
  | { readonly get: string }
  | {
      readonly add: string;
      readonly by?: number;
      readonly ttl?: Duration | null | undefined;
    }
  | { readonly renew: string; readonly ttl: Duration | null };

/** Several changes, done whole or not at all. */
export interface Batch {
  readonly if?: readonly Condition[];
  readonly do: readonly Operation[];
}

/** For every change. */
export interface ChangeOptions {
  /**
   * 1 to 64 visible characters, new for each request. Without one the client makes its own. With
   * null there is none: the group has nothing to remember, and the change is sent only once, so
   * that a lost answer leaves it `indeterminate`. Browsers resend requests, so they ignore null.
   */
  readonly idempotencyKey?: string | null;
}

/** For a change of one key. */
export interface KeyOptions extends ChangeOptions {
  /** Only if this stands there; else `condition_failed`. */
  readonly if?: Terms;
}

export interface PutOptions extends KeyOptions {
  /** After this time the key goes by itself. */
  readonly ttl?: Duration;
}

export interface AddOptions extends KeyOptions {
  /** Without one the key keeps the time that it has; null removes it. */
  readonly ttl?: Duration | null;
}

export interface GetOptions {
  /**
   * `linearizable` (the default) is never old. `local` is what the node that answers has now: it
   * works without a leader too.
   */
  readonly level?: "linearizable" | "local";
}

export interface ListOptions {
  readonly prefix?: string;
  /** Only keys behind this one. */
  readonly after?: string;
  /** Most keys in one answer, 1 to 1,000; the list goes on with the next one by itself. */
  readonly pageSize?: number;
}

export interface WatchOptions {
  readonly prefix?: string;
  /**
   * The token of the last event that was taken in, or `now` for what changes from now on. Without
   * it the whole state comes first.
   */
  readonly after?: string;
  /** Ends the loop, also while it waits. */
  readonly signal?: AbortSignal;
}

/** A key that was written or removed. */
export interface Change<Value = unknown> {
  readonly key: string;
  /** Absent where the key was removed. */
  readonly value?: Value;
  readonly version: string;
  readonly ttl?: string;
}

/** What a watch tells. */
export interface WatchEvent<Value = unknown> {
  /**
   * From `caught-up` until the next `catching-up`, the state after each event is one that the store
   * had. `catching-up` also comes when the connection is lost. `reset`: the whole state follows.
   */
  readonly type: "changes" | "catching-up" | "caught-up" | "reset";
  /** Changes to apply together, in this order; empty for the other types. */
  readonly changes: readonly Change<Value>[];
  /** To go on behind this event later, at any node. */
  readonly token: string;
}
