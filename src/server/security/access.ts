/** The access control state that the HTTP and Redis listeners share. */

import type { AuthFailures } from "./auth-failures.ts";
import type { PeerSessions } from "./peer-sessions.ts";
import type { Tokens } from "./tokens.ts";

/** Exists only on nodes with TOKENS_FILE, PEER_SECRET or both. */
export interface Access {
  /** Undefined if clients need no token. */
  readonly tokens: Tokens | undefined;
  readonly peers: PeerSessions;
  readonly authFailures: AuthFailures;
}
