/** Creates TLS certificates, a token and a peer secret for the nodes under test. */
import { Credentials } from "../../test/support/processes/credentials.ts";

export interface Security {
  readonly settings: Readonly<Record<string, string>>;
  /** The CA certificate, as PEM. */
  readonly ca: string;
  /** Allows writes to all keys. */
  readonly token: string;
}

export function createSecurity(directory: string): Security {
  const { env, authority, tokens } = new Credentials(directory);
  return { settings: env, ca: authority.cert, token: tokens.write };
}

export function fetchOptions(security: Security | undefined): BunFetchRequestInit {
  if (security === undefined) return {};
  return { tls: { ca: security.ca }, headers: { authorization: `Bearer ${security.token}` } };
}
