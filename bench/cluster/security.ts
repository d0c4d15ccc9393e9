/** TLS, a token and a secret for the nodes of a measurement. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { issueCertificate } from "../../src/cli/certificates/issue.ts";
import {
  createToken,
  formatTokenLine,
  hashOfToken,
  TOKENS_HEADING,
} from "../../src/security/tokens-file.ts";
import { HOST } from "./node-process.ts";

const WEEK_MS = 7 * 86_400_000;

export interface Security {
  /** For every node. */
  readonly settings: Readonly<Record<string, string>>;
  /** The authority, as PEM. */
  readonly ca: string;
  /** It may write all keys. */
  readonly token: string;
}

/** Writes its files into the directory. */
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

/** What `fetch` needs at such nodes. */
export function fetchOptions(security: Security | undefined): BunFetchRequestInit {
  if (security === undefined) return {};
  return { tls: { ca: security.ca }, headers: { authorization: `Bearer ${security.token}` } };
}
