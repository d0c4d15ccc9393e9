/** Sends requests with the client's token and certificates, and keeps those private. */
import { invalid } from "./errors.ts";
import { createTlsFetch } from "./tls-fetch.ts";
import type { Credentials } from "./types.ts";

const PROBE_MS_MAX = 1_000;

export class Transport {
  readonly showsCertificate: boolean;
  /** The token lives in a closure, because debuggers and some runtimes print private fields. */
  readonly #authorization: () => Record<string, string>;
  readonly #fetch: (url: string, init: RequestInit) => Promise<Response>;
  readonly #answered = new Set<string>();

  constructor({ token, tls }: Credentials) {
    // Validate it here: the runtime's error for an invalid header would include the token.
    if (token !== undefined && (typeof token !== "string" || !/^[!-~]+$/.test(token.trim()))) {
      throw invalid(
        "The token contains invalid characters; pass it exactly as `kvnode token create` " +
          "printed it.",
      );
    }
    this.#authorization = () => (token ? { authorization: `Bearer ${token.trim()}` } : {});
    this.showsCertificate = tls?.cert !== undefined;
    const secure = tls && createTlsFetch(tls);
    this.#fetch = (url, init) => (secure && url.startsWith("https:") ? secure : fetch)(url, init);
  }

  /** Like `fetch`, but adds the token. */
  async send(node: string, path: string, init: RequestInit): Promise<Response> {
    const headers = { ...(init.headers as Record<string, string>), ...this.#authorization() };
    const response = await this.#fetch(node + path, { ...init, headers });
    this.#answered.add(node);
    return response;
  }

  /** Whether this node has ever responded. */
  hasAnswered(node: string): boolean {
    return this.#answered.has(node);
  }

  /**
   * Requests `/health` without the token. Resolves to the error, or to undefined for any response.
   */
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
