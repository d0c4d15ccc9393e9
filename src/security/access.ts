/** What a door asks before it lets somebody in. */

import type { AuthFailures } from "./auth-failures.ts";
import type { PeerSessions } from "./peer-sessions.ts";
import type { Tokens } from "./tokens.ts";

/** Of a node with TOKENS_FILE, PEER_SECRET or both. */
export interface Access {
  /** Undefined: clients need none. */
  readonly tokens: Tokens | undefined;
  readonly peers: PeerSessions;
  readonly authFailures: AuthFailures;
}
