/** The users of Redis's configuration, as tokens that exist only in memory and never change. */

import { hash } from "node:crypto";
import type { Grant } from "#core/contracts/requests/operations.ts";
import type { Logins } from "./access.ts";
import type { Token } from "./tokens.ts";

interface User extends Grant, Pick<Token, "allowed"> {
  /** The SHA-256 of each password. Undefined if any password will do. */
  readonly hashes: readonly string[] | undefined;
}

export function loginsOf(users: readonly User[]): Logins {
  const revoked = new AbortController().signal;
  const all = users.map(({ hashes, ...user }) => ({
    hashes,
    token: { ...user, hash: "", revoked },
  }));
  const anonymous = all.find(({ token, hashes }) => token.name === "default" && !hashes)?.token;
  return {
    anonymous,
    find(password, user) {
      const own = hash("sha256", Buffer.from(password, user === undefined ? "utf8" : "latin1"));
      if (user === undefined) {
        return all.find(({ hashes }) => hashes?.includes(own))?.token ?? anonymous;
      }
      const named = all.find(({ token }) => token.name === user);
      return (named?.hashes?.includes(own) ?? true) ? named?.token : undefined;
    },
  };
}
