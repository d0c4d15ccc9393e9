/** The access control state that the HTTP and Redis listeners share. */

import type { AuthFailures } from "./auth-failures.ts";
import type { PeerSessions } from "./peer-sessions.ts";
import type { Token } from "./tokens.ts";

/** Clients look for the first words. */
export const PROTECTED_MODE =
  "Redis is running in protected mode because protected mode is enabled and no password is set " +
  "for the default user. Only clients on its own host may connect. Start it with requirepass, " +
  "or with protected-mode no if its network is trusted.";

/** Who may log in. */
export interface Logins {
  /** A Redis client also names a `user`, and sends both as bytes. The tokens file ignores it. */
  find(password: string, user?: string): Token | undefined;
  /** What a client has before it logs in. */
  readonly anonymous?: Token | undefined;
}

/** Exists only on nodes with tokens, PEER_SECRET or both. */
export interface Access {
  /** Undefined if clients need no token. */
  readonly tokens: Logins | undefined;
  readonly peers: PeerSessions;
  readonly authFailures: AuthFailures;
}
