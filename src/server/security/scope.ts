/**
 * Restricts key operations to a token's prefix. Keys are checked below the HTTP and Redis layers,
 * after all decoding, so the key that is checked is always the key that is used. The prefix
 * applies in every database.
 */

import { hash } from "node:crypto";
import { type KvError, refusal } from "#base/errors.ts";
import type { KeyService, Writes } from "#core/contracts/interfaces/service.ts";
import type { RequestId } from "#core/contracts/requests/idempotency-key.ts";
import type { Grant } from "#core/contracts/requests/operations.ts";
import { commonPrefixOf, type Grouping, prefixEntry } from "#core/contracts/requests/prefixes.ts";
import { keysIn } from "#core/contracts/requests/transaction.ts";
import type { Watch } from "#core/contracts/requests/watch.ts";
import { clientKey, databaseOf } from "#core/entries/keys/databases.ts";
import { storedPrefix } from "#core/entries/keys/internal-keys.ts";
import type { Token } from "./tokens.ts";
import { includesRole, type TokenRole } from "./tokens-file.ts";

/** Throws `forbidden` unless the token has this role or a higher one. */
export function checkRole(token: Grant, needed: TokenRole): void {
  if (!includesRole(token.role, needed)) throw beyondRole(token, needed);
}

export function beyondRole({ name, role }: Grant, needed: TokenRole): KvError {
  return refusal(
    "forbidden",
    `The token ${name} has the role ${role}; use one with the role ${needed}.`,
  );
}

/** Returns the key if the token may access it. Otherwise throws `forbidden`. */
export function checkScope(token: Token, key: string): string {
  if (token.revoked.aborted) {
    throw refusal("unauthenticated", `The token ${token.name} was revoked; use another one.`);
  }
  if (clientKey(key).startsWith(token.prefix)) return key;
  throw beyondPrefix(token);
}

/**
 * Whether the token is barred from state that all clients share, such as scripts. This applies to a
 * token that has a prefix but no ACL rules.
 */
export function isConfined({ prefix, acl }: Grant): boolean {
  return prefix !== "" && acl === undefined;
}

/** Whether the token may read the values of all keys, in every database. */
export function readsEverything({ prefix, acl, allowed }: Token): boolean {
  if (acl === undefined) return prefix === "";
  return prefix === "" && acl.hasKeys && ["@read", "select"].every((rule) => allowed?.has(rule));
}

/** Whether the token may learn that this key exists. */
export function coversKey({ prefix, acl }: Grant, key: string): boolean {
  return acl?.hasKeys !== false && key.startsWith(prefix);
}

export function beyondPrefix({ name, prefix }: Grant): KvError {
  return refusal(
    "forbidden",
    `The token ${name} is limited to keys that start with ${JSON.stringify(prefix)}; use ` +
      "another token for this request.",
  );
}

/** Restricts writes to the token's keys. The caller must check the role. */
export function scopeWrites(writes: Writes, token: Token): Writes {
  return {
    execute(transaction, timing) {
      const { once } = transaction;
      for (const key of keysIn(transaction)) checkScope(token, key);
      const owned = once ? { ...transaction, once: ownedBy(token, once) } : transaction;
      return writes.execute(owned, timing);
    },
  };
}

/** Like `scopeWrites`, but also covers reads, watches and the calls on a prefix. */
export function scopeService(service: KeyService, token: Token): KeyService {
  /**
   * Returns the token's prefix if it starts with the requested `prefix`, and otherwise undefined.
   * The result is in stored form, in the same database as `prefix`.
   */
  const within = (prefix: string) => {
    const own = storedPrefix(databaseOf(prefix), token.prefix);
    return own.startsWith(prefix) ? own : undefined;
  };
  const narrowed = (prefix: string) => checkScope(token, within(prefix) ?? prefix);
  // Returns the common prefix under which a listing with delimiters groups all of the token's keys,
  // if there is such a prefix.
  const commonToAll = (options: Grouping) => {
    const own = within(options.prefix);
    return own === undefined ? undefined : commonPrefixOf(own, options);
  };
  return {
    ...scopeWrites(service, token),
    block(wait) {
      for (const key of wait.call.keys) checkScope(token, key);
      return service.block(wait);
    },
    peekLocal: (key) => service.peekLocal?.(checkScope(token, key)),
    readSource: (keys) => service.readSource?.(keys.map((key) => checkScope(token, key))),
    readLocal: (key, timing) => service.readLocal(checkScope(token, key), timing),
    readLinearizable: (key, timing) => service.readLinearizable(checkScope(token, key), timing),
    waitForVersion: (key, version) => service.waitForVersion(checkScope(token, key), version),
    list(options, atLeader) {
      const prefix = narrowed(options.prefix);
      const common = commonToAll(options);
      if (common === undefined) return service.list({ ...options, prefix }, atLeader);
      const { after } = options;
      if (after === common) return { items: [], next: null };
      const first = service.list({ prefix, after, limit: 1, values: false }, atLeader);
      return Promise.resolve(first).then((page) =>
        page.items.length === 0 ? page : { items: [prefixEntry(common)], next: null },
      );
    },
    async usage(options) {
      const usage = await service.usage({ ...options, prefix: narrowed(options.prefix) });
      const prefix = commonToAll(options);
      const { keys, bytes } = usage;
      if (prefix === undefined || keys === 0) return usage;
      return { keys, bytes, prefixes: [{ prefix, keys, bytes }], truncated: false };
    },
    async deletePrefix(options) {
      const prefix = narrowed(options.prefix);
      const onProgress = (deleted: number) => {
        options.onProgress?.(deleted);
        // Stops the delete if the token has been revoked meanwhile.
        checkScope(token, prefix);
      };
      return service.deletePrefix({ ...options, prefix, onProgress });
    },
    settle(request, timing) {
      checkScope(token, request.key);
      return service.settle(ownedBy(token, request), timing);
    },
    watch(options) {
      const prefix = options.exact ? checkScope(token, options.prefix) : narrowed(options.prefix);
      return until(token.revoked, service.watch({ ...options, prefix }));
    },
  };
}

/** Scopes an idempotency key to the token's name, so other tokens can't replay or void it. */
function ownedBy<T extends RequestId>({ name }: Token, request: T): T {
  const owned = (key: string) => hash("sha256", `${name} ${key}`, "base64url");
  const { idempotencyKey, alias } = request;
  return { ...request, idempotencyKey: owned(idempotencyKey), alias: alias && owned(alias) };
}

function until(revoked: AbortSignal, watch: Watch): Watch {
  const close = () => {
    revoked.removeEventListener("abort", close);
    watch.close();
  };
  revoked.addEventListener("abort", close);
  return {
    close,
    async next() {
      const events = await watch.next();
      if (events.length === 0) close();
      return events;
    },
  };
}
