/** The files of TLS: checked at the start, and taken anew whenever they have changed and fit. */
import { createPrivateKey, X509Certificate } from "node:crypto";
import { createSecureContext } from "node:tls";
import type { Logger } from "../base/log.ts";
import { TRUST_INTERMEDIATES } from "../base/tls-failure.ts";
import { type FileText, pollFiles } from "./poll-files.ts";

const HOUR_MS = 3_600_000;
/** The log warns during the last tenth of a certificate's life, and for two weeks at most. */
const WARNING = { share: 0.1, msMax: 14 * 24 * HOUR_MS };

/** Paths by their settings; TLS_CERT and TLS_KEY come together. */
export type TlsPaths = Readonly<
  Partial<Record<"TLS_CERT" | "TLS_KEY" | "TLS_CA" | "TLS_CLIENT_CA", string>>
>;

/** Texts in PEM. */
export interface TlsMaterial {
  readonly own?: { readonly cert: string; readonly key: string } | undefined;
  readonly authority?: string | undefined;
  readonly clientAuthority?: string | undefined;
}

/** What a listener needs to speak TLS. */
export interface ServerTls {
  readonly cert: string;
  readonly key: string;
  readonly ca?: string;
  readonly requestCert?: true;
  readonly rejectUnauthorized?: true;
}

/** A file of TLS can't be used: `message` says which, and what to do. */
export class CertificateError extends Error {}

/** The certificate is not valid yet, which is usual until the clock is set after a boot. */
export class CertificateDateError extends CertificateError {}

export class Certificates implements Disposable {
  readonly #logger: Logger;
  readonly #stack = new DisposableStack();
  readonly #listeners: ((tls: ServerTls) => void)[] = [];
  #material: TlsMaterial | undefined;
  #retry: NodeJS.Timeout | undefined;

  /** Throws CertificateError where the files can't be used as they are now. */
  constructor(paths: TlsPaths, logger: Logger) {
    this.#logger = logger;
    if (Object.keys(paths).length === 0) return;
    this.#stack.use(pollFiles(Object.values(paths), (texts) => this.#load(paths, texts)));
    this.#stack.use(setInterval(() => this.#warnIfExpiring(), HOUR_MS).unref());
  }

  get material(): TlsMaterial {
    return this.#material ?? {};
  }

  /** Undefined where this node has no certificate. Nodes count as clients of one another. */
  get server(): ServerTls | undefined {
    const { own, authority = "", clientAuthority } = this.material;
    if (own === undefined || clientAuthority === undefined) return own;
    const ca = `${clientAuthority}\n${authority}`;
    return { ...own, ...TRUST_INTERMEDIATES, ca, requestCert: true, rejectUnauthorized: true };
  }

  /** Tells a listener of each change. */
  onRenewal(renew: (tls: ServerTls) => void): void {
    this.#listeners.push(renew);
  }

  [Symbol.dispose](): void {
    clearTimeout(this.#retry);
    this.#stack.dispose();
  }

  #load(paths: TlsPaths, texts: readonly FileText[], level: keyof Logger = "error"): void {
    clearTimeout(this.#retry);
    const before = this.#material;
    try {
      this.#material = materialOf(paths, texts);
      const { server } = this;
      if (server !== undefined) for (const renew of this.#listeners) renew(server);
    } catch (error) {
      if (before === undefined) throw error;
      this.#material = before;
      this.#logger[level]("certificate.unusable", { reason: (error as Error).message });
      // The same files may do later: a certificate becomes valid, or a listener finds room.
      this.#retry = setTimeout(() => this.#load(paths, texts, "debug"), RETRY_MS).unref();
      return;
    }
    const validUntil = this.#own()?.validToDate.toISOString();
    if (before !== undefined) this.#logger.info("certificate.renewed", { validUntil });
    this.#warnIfExpiring();
  }

  #own(): X509Certificate | undefined {
    const { own } = this.material;
    return own && new X509Certificate(own.cert);
  }

  #warnIfExpiring(): void {
    const own = this.#own();
    if (own === undefined) return;
    const [fromMs, toMs] = [own.validFromDate.getTime(), own.validToDate.getTime()];
    if (toMs - Date.now() > Math.min(WARNING.msMax, WARNING.share * (toMs - fromMs))) return;
    this.#logger.warn("certificate.expiring", { validUntil: own.validToDate.toISOString() });
  }
}

const RETRY_MS = 10_000;

function materialOf(paths: TlsPaths, texts: readonly FileText[]): TlsMaterial {
  const wrong = (name: keyof TlsPaths, what: string, cause?: unknown) =>
    new CertificateError(`${name} (${paths[name]}) ${what}.`, { cause });
  const notYetValid = (what: string) => new CertificateDateError(wrong("TLS_CERT", what).message);
  function read<T>(name: keyof TlsPaths, parse: (text: string) => T, wanted: string) {
    const found = texts[Object.keys(paths).indexOf(name)];
    if (found === undefined) return undefined;
    if (typeof found !== "string") {
      const { unreadable: code } = found;
      throw wrong(name, `can't be read (${code}): check its path and who may read it`, { code });
    }
    // Editors on Windows put a mark of byte order first.
    const text = found.trimStart();
    try {
      return { text, parsed: parse(text) };
    } catch {
      throw wrong(name, `must hold ${wanted}`);
    }
  }
  const whole = "whole certificates in PEM (-----BEGIN CERTIFICATE-----)";
  const authorities = {
    authority: read("TLS_CA", parseChain, whole)?.text,
    clientAuthority: read("TLS_CLIENT_CA", parseChain, whole)?.text,
  };
  const cert = read("TLS_CERT", parseChain, whole);
  const key = read("TLS_KEY", createPrivateKey, "a private key in PEM, without a passphrase");
  if (cert === undefined || key === undefined) return authorities;
  const place = cert.parsed.findIndex((one) => one.checkPrivateKey(key.parsed));
  if (place > 0) {
    throw wrong(
      "TLS_CERT",
      "is in the wrong order: put the certificate of TLS_KEY first, then the CA certificates",
    );
  }
  if (place < 0) {
    throw wrong("TLS_KEY", "is not the key of the first certificate in TLS_CERT: name that one's");
  }
  const { validFromDate: from, validToDate: to } = cert.parsed[0];
  if (to < new Date()) throw wrong("TLS_CERT", `has expired on ${to.toISOString()}: renew it`);
  if (from > new Date()) {
    throw notYetValid(`is not valid before ${from.toISOString()}: check the clock`);
  }
  const own = { cert: cert.text, key: key.text };
  read("TLS_KEY", () => createSecureContext(own), "a key that TLS can use: RSA or ECDSA");
  return { ...authorities, own };
}

/** Throws unless all of them can be read: a chain that is cut off would fail at the clients. */
function parseChain(text: string): [X509Certificate, ...X509Certificate[]] {
  const blocks = text.match(/-----BEGIN CERTIFICATE-----[^-]*(-----END CERTIFICATE-----)?/g) ?? [];
  const [first, ...others] = blocks.map((block) => new X509Certificate(block));
  if (first === undefined) throw new Error("no certificate");
  return [first, ...others];
}
