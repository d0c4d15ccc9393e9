/** Sets up a process's TLS, tokens and peer secret from its settings. */

import type { Logger } from "#base/logging/log.ts";
import { useDialer, useResolver } from "#base/net/dial.ts";
import { lookUp } from "#base/net/lookup.ts";
import { systemClock as clock } from "#base/scheduling/system-clock.ts";
import { withListeningPort } from "../config/read-settings.ts";
import { securityWarnings } from "../config/security.ts";
import type { CommonSettings } from "../config/settings.ts";
import type { Access } from "../security/access.ts";
import { AuthFailures } from "../security/auth-failures.ts";
import { Certificates } from "../security/certificates.ts";
import { isOwnAddress, PeerSessions } from "../security/peer-sessions.ts";
import { type DialCredentials, SecureDialer } from "../security/secure-dialer.ts";
import { Tokens } from "../security/tokens.ts";
import { loginsOf } from "../security/users.ts";
import { Moves } from "../transport/moves.ts";
import { Names } from "../transport/names.ts";
import { PeerIdentity } from "../transport/peer-identity.ts";

/** The share of MAX_CONNECTIONS that delayed authentication failures may occupy. */
const WAITING_SHARE = 0.25;

export type Security = ReturnType<typeof startSecurity>;

export type ClientSecurity = ReturnType<typeof openClientSecurity>;

/**
 * Opens the certificates and tokens with which a port checks its clients. Throws CertificateError.
 */
export function openClientSecurity(configured: CommonSettings, logger: Logger) {
  const { tls, tlsPolicy, tokensFile, users } = configured.security;
  const stack = new DisposableStack();
  const certificates = stack.use(new Certificates(tls, logger, tlsPolicy));
  const tokens = tokensFile ? stack.use(new Tokens(tokensFile, logger)) : users && loginsOf(users);
  const waitingMax = Math.floor(WAITING_SHARE * configured.maxConnections);
  const authFailures = new AuthFailures({ clock, logger, waitingMax });
  return { certificates, tokens, authFailures, [Symbol.dispose]: () => stack.dispose() };
}

interface SecurityParts {
  readonly logger: Logger;
  readonly clients: ClientSecurity;
  port(): number;
}

/**
 * Sets up the authentication of peers. It also secures this process's outgoing connections from now
 * on.
 */
export function startSecurity(
  configured: CommonSettings,
  { logger, clients, port }: SecurityParts,
) {
  const { requiresTls, peerSecrets: secrets } = configured.security;
  const { certificates, tokens, authFailures } = clients;
  const material = () => certificates.material;
  const staysLocal = configured.protectedMode === "kvnode";
  useDialer(new SecureDialer({ material, requiresTls, secrets, staysLocal, logger }));
  const identity = new PeerIdentity(() => withListeningPort(configured, port()).address);
  const moves = new Moves({ logger, identity });
  const names = new Names({ clock, logger, moves, lookUp, recognizes: identity.recognizes });
  useResolver(names);
  const access: Access | undefined = secrets && {
    tokens,
    authFailures,
    peers: new PeerSessions({
      secrets,
      // This clock does not count time spent on long work, so a handshake does not expire while
      // either node runs a long command.
      clock: clock.longWork.sharedClock,
      overTls: certificates.server !== undefined,
      isOwnAddress: (target) => isOwnAddress(withListeningPort(configured, port()), target, names),
    }),
  };
  return {
    certificates,
    names,
    identity,
    /** Undefined if authentication is disabled. */
    access,
    credentials: (): DialCredentials => ({ material: material(), requiresTls, secrets }),
    /** Logs a warning for each security gap in the settings. */
    warn() {
      for (const reason of securityWarnings(configured)) logger.warn("access.open", { reason });
    },
  };
}
