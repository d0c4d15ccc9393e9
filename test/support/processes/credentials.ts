/** A CA, certificates, tokens and a peer secret in a directory, for tests of secured nodes. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import {
  createToken,
  formatTokenLine,
  hashOfToken,
  TOKENS_HEADING,
} from "#server/security/tokens-file.ts";
import type { CertificateOrder, KeyPair } from "#tools/cli/certificates/issue.ts";
import { issueSync } from "./issue-sync.ts";

const DAY_MS = 86_400_000;

/** The initial tokens. `app` may write keys that start with `app/`. */
const HOLDERS = {
  read: { role: "read", prefix: "" },
  write: { role: "write", prefix: "" },
  admin: { role: "admin", prefix: "" },
  app: { role: "write", prefix: "app/" },
  appAdmin: { role: "admin", prefix: "app/" },
} as const;

export type Holder = keyof typeof HOLDERS;

export const HOLDER_NAMES = Object.keys(HOLDERS) as Holder[];

export class Credentials {
  readonly authority = issueSync({ name: `test ${crypto.randomUUID()}`, ...validity() });
  readonly tokens = Object.fromEntries(HOLDER_NAMES.map((name) => [name, createToken()])) as Record<
    Holder,
    string
  >;
  /** Settings of a node at 127.0.0.1. */
  readonly tls: Readonly<Record<"TLS_CERT" | "TLS_KEY" | "TLS_CA", string>>;
  readonly access: Readonly<Record<"TOKENS_FILE" | "PEER_SECRET", string>>;

  constructor(directory: string) {
    this.tls = {
      TLS_CERT: join(directory, "node.pem"),
      TLS_KEY: join(directory, "node.key"),
      TLS_CA: join(directory, "ca.pem"),
    };
    this.access = { TOKENS_FILE: join(directory, "tokens"), PEER_SECRET: crypto.randomUUID() };
    writeFileSync(this.tls.TLS_CA, this.authority.cert);
    this.renew();
    this.admit(HOLDER_NAMES);
  }

  /** All settings at once. */
  get env(): Readonly<Record<string, string>> {
    return { ...this.tls, ...this.access };
  }

  /** The header with this holder's token. */
  as(holder: Holder): { authorization: string } {
    return { authorization: `Bearer ${this.tokens[holder]}` };
  }

  /** Issues a certificate from the CA; by default a valid one for this machine. */
  issue(order: Partial<CertificateOrder> = {}): KeyPair {
    const { authority } = this;
    const hosts = ["127.0.0.1", "localhost"];
    return issueSync({ name: "node", hosts, authority, ...validity(), ...order });
  }

  /** Replaces the nodes' certificate and key. */
  renew(order: Partial<CertificateOrder> = {}): void {
    const { cert, key } = this.issue(order);
    writeFileSync(this.tls.TLS_CERT, cert);
    writeFileSync(this.tls.TLS_KEY, key);
  }

  /** Rewrites the tokens file with only these holders. */
  admit(names: readonly Holder[]): void {
    const lines = names.map((name) => {
      return formatTokenLine({ name, ...HOLDERS[name], hash: hashOfToken(this.tokens[name]) });
    });
    writeFileSync(this.access.TOKENS_FILE, `${[TOKENS_HEADING, ...lines].join("\n")}\n`);
  }
}

function validity() {
  return { notBefore: new Date(Date.now() - DAY_MS), notAfter: new Date(Date.now() + DAY_MS) };
}
