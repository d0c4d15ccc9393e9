/** Creates TLS certificates, a token and a peer secret for the nodes under test. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import {
  createToken,
  formatTokenLine,
  hashOfToken,
  TOKENS_HEADING,
} from "#server/security/tokens-file.ts";
import { issueCertificate } from "#tools/cli/certificates/issue.ts";
import { HOST } from "./node-process.ts";

const WEEK_MS = 7 * 86_400_000;

export interface Security {
  readonly settings: Readonly<Record<string, string>>;
  /** The CA certificate, as PEM. */
  readonly ca: string;
  /** Allows writes to all keys. */
  readonly token: string;
}

export function createSecurity(directory: string): Security {
  const now = Date.now();
  const validity = { notBefore: new Date(now - WEEK_MS), notAfter: new Date(now + WEEK_MS) };
  const authority = issueCertificate({ name: "bench", ...validity });
  const { cert, key } = issueCertificate({ name: "node", hosts: [HOST], authority, ...validity });
  const token = createToken();
  const hash = hashOfToken(token);
  const line = formatTokenLine({ name: "bench", role: "write", prefix: "", hash });
  const file = (name: string, text: string) => {
    writeFileSync(join(directory, name), text, { mode: 0o600 });
    return join(directory, name);
  };
  const settings = {
    TLS_CA: file("ca.pem", authority.cert),
    TLS_CERT: file("node.pem", cert),
    TLS_KEY: file("node.key", key),
    TOKENS_FILE: file("tokens", `${TOKENS_HEADING}\n${line}\n`),
    PEER_SECRET: crypto.randomUUID(),
  };
  return { settings, ca: authority.cert, token };
}

export function fetchOptions(security: Security | undefined): BunFetchRequestInit {
  if (security === undefined) return {};
  return { tls: { ca: security.ca }, headers: { authorization: `Bearer ${security.token}` } };
}
