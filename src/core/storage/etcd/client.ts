/**
 * A client for the JSON gateway of etcd's v3 API. It uses one endpoint until that fails, and then
 * the next. Messages name endpoints without a scheme, because a node with TLS shows every
 * `http://` address as `https://`.
 */

import { readFileSync } from "node:fs";
import { isIP } from "node:net";
import type { ConnectionOptions } from "node:tls";
import { timeoutSignal } from "#base/clock.ts";
import { tryParse } from "#base/encoding/json-text.ts";
import { hostnameOf } from "#base/endpoints/loopback.ts";
import { connectTo, noteReached } from "#base/net/dial.ts";
import { HttpConnection } from "#base/net/http-connection.ts";
import { TRUST_INTERMEDIATES, tlsFailureOf, whyUntrusted } from "#base/net/tls-failure.ts";
import { systemClock } from "#base/scheduling/system-clock.ts";
import { StorageError } from "../../contracts/interfaces/storage.ts";

/**
 * A request's timeout: longer than an election in etcd, and short enough to try two endpoints
 * within one lease.
 */
const TIMEOUT_MS = 2_000;
/** How long a rejected password is not tried again. Each check costs etcd 100 ms of CPU time. */
const LOGIN_PAUSE_MS = 3_000;

export interface EtcdOptions {
  /** Each is `http://host:port` or `https://host:port`. */
  readonly endpoints: readonly string[];
  /** The paths of PEM files. They are read for each connection, so renewal needs no restart. */
  readonly caFile?: string | undefined;
  readonly certFile?: string | undefined;
  readonly keyFile?: string | undefined;
  readonly user?: string | undefined;
  readonly password?: string | undefined;
}

interface Call {
  readonly path: string;
  readonly body: object;
  readonly token?: string;
}

export class EtcdClient {
  readonly #options: EtcdOptions;
  readonly #idle = new Map<string, HttpConnection>();
  /** By endpoint, the token of the last login. It is empty if etcd has no authentication. */
  readonly #tokens = new Map<string, Promise<string>>();
  #current = 0;

  constructor(options: EtcdOptions) {
    this.#options = options;
  }

  /** Sends a request that is safe to repeat, to one endpoint after another until one answers. */
  async call<T>(path: string, body: object): Promise<T> {
    const { endpoints } = this.#options;
    for (let tried = 1; ; tried++) {
      try {
        return await this.callOnce<T>(path, body);
      } catch (error) {
        if (tried === endpoints.length) throw error;
      }
    }
  }

  /** Sends a request at most once. After a rejection, it may or may not take effect. */
  async callOnce<T>(path: string, body: object): Promise<T> {
    const { endpoints } = this.#options;
    const index = this.#current;
    try {
      return await this.callAt<T>(endpoints[index] as string, path, body);
    } catch (error) {
      if (this.#current === index) this.#current = (index + 1) % endpoints.length;
      throw error;
    }
  }

  /**
   * Sends a request to this endpoint only. If etcd refuses it because the auth token is outdated,
   * logs in and sends it once more.
   */
  async callAt<T>(endpoint: string, path: string, body: object): Promise<T> {
    if (this.#options.user === undefined) return this.#send(endpoint, { path, body });
    for (let mayRepeat = true; ; mayRepeat = false) {
      const login = this.#tokens.get(endpoint) ?? this.#logIn(endpoint);
      const token = await login;
      try {
        return await this.#send<T>(endpoint, { path, body, token });
      } catch (error) {
        const isOutdated = isRefusal(error, OUTDATED_TOKEN);
        // Also drop the token if there was no answer. An etcd that was restored from a snapshot
        // never answers a request whose token is newer than the snapshot.
        const drops = isOutdated || !(error instanceof Refusal);
        if (drops && this.#tokens.get(endpoint) === login) this.#tokens.delete(endpoint);
        if (!isOutdated || !mayRepeat) throw error;
      }
    }
  }

  #logIn(endpoint: string): Promise<string> {
    const body = { name: this.#options.user, password: this.#options.password };
    const answer = this.#send<{ token: string }>(endpoint, { path: "/v3/auth/authenticate", body });
    const token = answer.then((it) => it.token);
    const login = token.catch((error: unknown) => {
      // Go on without a token. Controllers are given their user before etcd enables authentication,
      // so that they keep working through that change.
      if (isRefusal(error, /authentication is not enabled/)) return "";
      const forget = () => this.#tokens.delete(endpoint);
      if (isRefusal(error, WRONG_PASSWORD)) systemClock.after(LOGIN_PAUSE_MS, forget);
      else forget();
      throw error;
    });
    this.#tokens.set(endpoint, login);
    return login;
  }

  async #send<T>(endpoint: string, { path, body, token }: Call): Promise<T> {
    const connection = await this.#connect(endpoint);
    const headers = token ? { authorization: token } : {};
    const request = { method: "POST", path, headers, body: JSON.stringify(body) };
    const startedMs = performance.now();
    const exchange = await connection.exchange(request, TIMEOUT_MS);
    this.#idle.get(endpoint)?.close();
    this.#idle.set(endpoint, connection);
    if (exchange.kind === "answer") return answerOf<T>(endpoint, exchange);
    // Timers have a resolution of one millisecond.
    const timedOut = performance.now() - startedMs > TIMEOUT_MS - 1;
    throw failure(endpoint, timedOut ? NO_ANSWER : whyClosed(endpoint));
  }

  close(): void {
    for (const connection of this.#idle.values()) connection.close();
  }

  async #connect(endpoint: string): Promise<HttpConnection> {
    const idle = this.#idle.get(endpoint);
    this.#idle.delete(endpoint);
    if (idle?.usable) return idle;
    try {
      // Parse the URL as `http:`, because an `https:` URL would drop an explicit port 443.
      const address = endpoint.replace(/^https:/, "http:");
      const signal = timeoutSignal(systemClock, TIMEOUT_MS);
      const socket = await connectTo(address, signal, this.#tls(endpoint));
      noteReached(address, socket);
      return new HttpConnection(socket.unref(), endpoint);
    } catch (error) {
      throw failure(endpoint, whyNotConnected(endpoint, error));
    }
  }

  #tls(endpoint: string): ConnectionOptions | undefined {
    if (!endpoint.startsWith("https:")) return undefined;
    const { caFile, certFile, keyFile } = this.#options;
    const name = hostnameOf(endpoint);
    return {
      ...TRUST_INTERMEDIATES,
      rejectUnauthorized: true,
      ...(isIP(name) === 0 && { servername: name }),
      ...(caFile && { ca: readFileSync(caFile) }),
      ...(certFile && keyFile && { cert: readFileSync(certFile), key: readFileSync(keyFile) }),
    };
  }
}

/** etcd has answered with an error of its own. */
class Refusal extends StorageError {}

function isRefusal(error: unknown, reason: RegExp): boolean {
  return error instanceof Refusal && reason.test(error.message);
}

/** The token has expired, or etcd has restarted, changed its users or enabled authentication. */
const OUTDATED_TOKEN =
  /invalid auth token|revision (of|in) .*(store|header) is old|user name is empty/;
const WRONG_PASSWORD = /authentication failed/;

/** What to do about a refusal, by etcd's reason. */
const ADVICE: readonly (readonly [RegExp, string])[] = [
  [WRONG_PASSWORD, "correct CONTROLLER_STORE_USER and CONTROLLER_STORE_PASSWORD"],
  [/user name is empty/, "set CONTROLLER_STORE_USER and CONTROLLER_STORE_PASSWORD"],
  [/permission denied/, "grant the user's role readwrite on the prefix /kvnode/CLUSTER/"],
  [/space exceeded/, "compact and defragment it, and then run etcdctl alarm disarm"],
];

const NO_ANSWER = "did not answer in time; check that a majority of its members are running";
const CLIENT_CERTIFICATE =
  "set CONTROLLER_STORE_CERT and CONTROLLER_STORE_KEY to a client certificate that it trusts";

function failure(endpoint: string, what: string): StorageError {
  return new StorageError(`etcd at ${hostOf(endpoint)} ${what}.`);
}

/** The endpoint's `host:port`. */
export function hostOf(endpoint: string): string {
  return endpoint.replace(/^https?:\/\//, "");
}

function whyNotConnected(endpoint: string, error: unknown): string {
  const tls = tlsFailureOf(error);
  const { code, syscall } = error as NodeJS.ErrnoException;
  if (tls === "plain" || (code === "ECONNRESET" && endpoint.startsWith("https:"))) {
    return "did not complete a TLS handshake; if it has no TLS, write http in CONTROLLER_STORE";
  }
  if (tls === "client") return `rejects this controller; ${CLIENT_CERTIFICATE}`;
  if (tls !== undefined) {
    return `is not trusted, because ${whyUntrusted(tls, endpoint, "CONTROLLER_STORE_CA")}`;
  }
  if (syscall === "open" || /^ERR_(OSSL|BORINGSSL|SSL)/.test(String(code))) {
    return (
      `can't be used with these TLS files (${code}); check CONTROLLER_STORE_CA, ` +
      "CONTROLLER_STORE_CERT and CONTROLLER_STORE_KEY"
    );
  }
  return "is unreachable; start it, or correct CONTROLLER_STORE";
}

function whyClosed(endpoint: string): string {
  return endpoint.startsWith("https:")
    ? `closed the connection; if it is running, ${CLIENT_CERTIFICATE}`
    : "closed the connection; if it uses TLS, write https instead of http in CONTROLLER_STORE";
}

/** A streaming call, such as the renewal of a lease, wraps its response in `result` or `error`. */
interface Envelope {
  readonly header?: object;
  readonly result?: Envelope;
  readonly error?: string | { readonly message?: string };
  readonly code?: number;
  readonly message?: string;
}

function answerOf<T>(endpoint: string, answer: { status: number; body: string }): T {
  const parsed: Envelope = tryParse(answer.body) ?? {};
  const result = parsed.result ?? parsed;
  if (result.header !== undefined) return result as T;
  const { error, code, message } = parsed;
  const reason = typeof error === "object" ? error?.message : code && message;
  if (typeof reason === "string") {
    const advice = ADVICE.find(([known]) => known.test(reason))?.[1];
    const remedy = advice ?? "check it with etcdctl endpoint status";
    const what = `refused a request (${reason}); ${remedy}`;
    throw new Refusal(failure(endpoint, what).message);
  }
  throw failure(
    endpoint,
    `did not respond as etcd does (HTTP ${answer.status}); ${whyNoApi(answer)}`,
  );
}

function whyNoApi({ status, body }: { status: number; body: string }): string {
  if (body.includes("CommonName")) {
    return "with a user, it needs a CONTROLLER_STORE_CERT that has no common name (CN)";
  }
  const urls = "set CONTROLLER_STORE to the client URLs of etcd 3.4 or newer";
  // With --config-file, etcd 3.4 turns its JSON gateway off by default.
  return status === 404 ? `set enable-grpc-gateway: true in its configuration, or ${urls}` : urls;
}
