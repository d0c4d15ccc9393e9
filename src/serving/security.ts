/** TLS, tokens and the secret of one process, from its settings. */
import { systemClock as clock } from "../base/clock.ts";
import { useDialer } from "../base/dial.ts";
import type { Logger } from "../base/log.ts";
import { withListeningPort } from "../config/read-settings.ts";
import { securityWarnings } from "../config/security.ts";
import type { CommonSettings } from "../config/settings.ts";
import type { Access } from "../security/access.ts";
import { AuthFailures } from "../security/auth-failures.ts";
import { Certificates } from "../security/certificates.ts";
import { isOwnAddress } from "../security/own-address.ts";
import { PeerSessions } from "../security/peer-sessions.ts";
import { SecureDialler } from "../security/secure-dialler.ts";
import { Tokens } from "../security/tokens.ts";

/** Of MAX_CONNECTIONS, how many refusals may hold one while they wait. */
const WAITING_SHARE = 0.25;

export interface Security extends Disposable {
  readonly certificates: Certificates;
  /** Undefined where everybody gets in. */
  readonly access: Access | undefined;
  /** Tells the log what these settings leave open. */
  warn(): void;
}

/** From here on this process dials so, too. Throws CertificateError. */
export function startSecurity(asked: CommonSettings, logger: Logger, port: () => number): Security {
  const { tls, requiresTls, tokensFile, peerSecrets } = asked.security;
  const stack = new DisposableStack();
  const certificates = stack.use(new Certificates(tls, logger));
  const tokens = tokensFile === undefined ? undefined : stack.use(new Tokens(tokensFile, logger));
  // With tokens alone nodes still have to tell one another from clients: by the empty secret.
  const secrets = peerSecrets ?? (tokens && [""]);
  const material = () => certificates.material;
  useDialer(new SecureDialler({ material, requiresTls, secrets, logger }));
  const waitingMax = Math.floor(WAITING_SHARE * asked.maxConnections);
  const access = secrets && {
    tokens,
    authFailures: new AuthFailures({ clock, logger, waitingMax }),
    peers: new PeerSessions({
      ...{ secrets, clock, overTls: certificates.server !== undefined },
      isOwnAddress: (target) => isOwnAddress(withListeningPort(asked, port()), target),
    }),
  };
  return {
    certificates,
    access,
    warn() {
      for (const reason of securityWarnings(asked)) logger.warn("access.open", { reason });
    },
    [Symbol.dispose]: () => stack.dispose(),
  };
}
