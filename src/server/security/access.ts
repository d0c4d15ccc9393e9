/** The access control state that the HTTP and Redis listeners share. */

import type { AuthFailures } from "./auth-failures.ts";
import type { PeerSessions } from "./peer-sessions.ts";
import type { Token } from "./tokens.ts";

/** Checks the credentials of clients. */
export interface Logins {
  /**
   * Returns the token for a password. A Redis client also names a `user`, and both are then byte
   * strings. The tokens file ignores `user`.
   */
  find(password: string, user?: string): Token | undefined;
  /** The token of a client that has not logged in, if such clients are allowed. */
  readonly anonymous?: Token | undefined;
}

/** Exists only on nodes with tokens, PEER_SECRET or both. */
export interface Access {
  /** Undefined if clients need no token. */
  readonly tokens: Logins | undefined;
  readonly peers: PeerSessions;
  readonly authFailures: AuthFailures;
}
