/** Sends requests with a client's token and certificates, which nothing else gets to see. */
import { invalid } from "./errors.ts";
import { createTlsFetch } from "./tls-fetch.ts";
import type { Credentials } from "./types.ts";

const PROBE_MS_MAX = 1_000;

export class Transport {
  readonly showsCertificate: boolean;
  /** A closure: debuggers and some runtimes print private fields. */
  readonly #authorization: () => Record<string, string>;
  readonly #fetch: (url: string, init: RequestInit) => Promise<Response>;
  readonly #answered = new Set<string>();

  constructor({ token, tls }: Credentials) {
    // Checked here, since a runtime's own complaint about a header quotes it.
    if (token !== undefined && (typeof token !== "string" || !/^[!-~]+$/.test(token.trim()))) {
      throw invalid("The token is not one word; give it as `kvnode token create` printed it.");
    }
    this.#authorization = () => (token ? { authorization: `Bearer ${token.trim()}` } : {});
    this.showsCertificate = tls?.cert !== undefined;
    const secure = tls && createTlsFetch(tls);
    this.#fetch = (url, init) => (secure && url.startsWith("https:") ? secure : fetch)(url, init);
  }

  /** As `fetch`, with the token. */
  async send(node: string, path: string, init: RequestInit): Promise<Response> {
    const headers = { ...(init.headers as Record<string, string>), ...this.#authorization() };
    const response = await this.#fetch(node + path, { ...init, headers });
    this.#answered.add(node);
    return response;
  }

  /** Whether any request to that address has ever got an answer. */
  hasAnswered(node: string): boolean {
    return this.#answered.has(node);
  }

  /** Asks `/health` without the token. Resolves to the error, or to undefined for any answer. */
  async probe(node: string, over: AbortSignal): Promise<unknown> {
    try {
      const signal = AbortSignal.any([over, AbortSignal.timeout(PROBE_MS_MAX)]);
      await (await this.#fetch(`${node}/health`, { signal })).text();
      return undefined;
    } catch (error) {
      return error;
    }
  }
}
