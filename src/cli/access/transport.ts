/** How the calls of this process travel: with which token, and over which TLS. */
import { speaksTls } from "../../base/dial.ts";
import { TRUST_INTERMEDIATES, tlsFailureOf, whyUntrusted } from "../../base/tls-failure.ts";
import { NeverSentError, UntrustedError } from "../call-errors.ts";

export interface Call {
  readonly method?: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: string | Uint8Array<ArrayBuffer>;
  readonly signal: AbortSignal;
}

export interface Transport {
  readonly hasToken: boolean;
  /** Sends it at most once; rejects with UntrustedError, or as `fetch` does. */
  send(url: string, call: Call): Promise<Response>;
}

export interface ClientIdentity {
  /** URL of the node that the person has named. */
  readonly node?: string;
  readonly token?: string | undefined;
  readonly tls?: BunFetchRequestInitTLS;
}

/** Calls as any client makes them. */
export class ClientTransport implements Transport {
  readonly #identity: ClientIdentity;
  /** Origins that have taken the client certificate. */
  readonly #admitting = new Set<string>();

  constructor(identity: ClientIdentity) {
    this.#identity = identity;
  }

  get hasToken(): boolean {
    return this.#identity.token !== undefined;
  }

  async send(url: string, call: Call): Promise<Response> {
    const { node = "", token, tls } = this.#identity;
    const { origin } = new URL(url);
    if (token !== undefined && isHttps(node) && !isHttps(url)) {
      throw new UntrustedError(
        `${origin} is plain HTTP and the token was given for https: turn TLS on there, or name ` +
          "that node by --node URL",
      );
    }
    if (isHttps(url) && tls?.cert !== undefined) await this.#showCertificate(origin, call.signal);
    const headers = { ...call.headers, ...(token && { authorization: `Bearer ${token}` }) };
    return this.#fetch(url, { ...call, headers });
  }

  /** A node refuses a certificate by hanging up, which under a write would leave that in doubt. */
  async #showCertificate(origin: string, signal: AbortSignal): Promise<void> {
    if (this.#admitting.has(origin)) return;
    try {
      await (await this.#fetch(`${origin}/health`, { signal })).body?.cancel();
      this.#admitting.add(origin);
    } catch (error) {
      if (!isReset(error)) throw error;
      if (await answersTls(origin)) throw wantsCertificate(origin);
      throw new NeverSentError(`${origin} closed the connection without an answer.`);
    }
  }

  async #fetch(url: string, call: Call): Promise<Response> {
    const tls = { ...TRUST_INTERMEDIATES, ...this.#identity.tls };
    try {
      // The runtime would send a write again by itself when a used connection closes under it.
      const once = { redirect: "manual", keepalive: false } as const;
      return await fetch(url, { ...call, ...once, ...(isHttps(url) && { tls }) });
    } catch (error) {
      throw (await explainTls(error, new URL(url).origin)) ?? error;
    }
  }
}

/** Of the whole process, since it runs one command. */
let current: Transport = new ClientTransport({});

/** From here on every call to a node goes this way. */
export function useTransport(next: Transport): void {
  current = next;
}

/** The way that calls go now. */
export function transport(): Transport {
  return current;
}

async function explainTls(error: unknown, origin: string): Promise<UntrustedError | undefined> {
  const { host } = new URL(origin);
  if (!isHttps(origin)) {
    if (!isReset(error) || !(await answersTls(origin))) return undefined;
    return new UntrustedError(`${host} speaks TLS, not plain HTTP: write https://${host}`);
  }
  const failure = tlsFailureOf(error);
  if (failure === undefined) return undefined;
  if (failure !== "plain" && failure !== "client") {
    return new UntrustedError(whyUntrusted(failure, origin, "--ca or KVNODE_CA"));
  }
  // `fetch` has one code for a port without TLS and for one that misses a client certificate.
  if (failure === "client" || (await answersTls(origin))) return wantsCertificate(origin);
  return new UntrustedError(`${host} speaks plain HTTP, not TLS: write http://${host}`);
}

function wantsCertificate(origin: string): UntrustedError {
  return new UntrustedError(`${whyUntrusted("client", origin, "")}, by --cert and --key`);
}

function answersTls(origin: string): Promise<boolean> {
  const { hostname, port } = new URL(origin);
  return speaksTls(`http://${hostname}:${port || (isHttps(origin) ? 443 : 80)}`);
}

function isHttps(url: string): boolean {
  return url.startsWith("https:");
}

function isReset(error: unknown): boolean {
  return /^(ECONNRESET|EPIPE)$/.test(String((error as { code?: unknown } | null)?.code));
}
