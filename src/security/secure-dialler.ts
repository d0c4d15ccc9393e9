/** Connections to other nodes with TLS and the secret, as far as this node has them. */
import { isIP, type Socket } from "node:net";
import { type ConnectionOptions, checkServerIdentity } from "node:tls";
import { type Connect, DialError, type Dialer } from "../base/dial.ts";
import type { Logger } from "../base/log.ts";
import { hostnameOf } from "../base/loopback.ts";
import { TRUST_INTERMEDIATES, tlsFailureOf, whyUntrusted } from "../base/tls-failure.ts";
import type { TlsMaterial } from "./certificates.ts";
import { shakeHands } from "./peer-handshake.ts";

export interface SecureDiallerOptions {
  /** What the files hold now. */
  material(): TlsMaterial;
  /** Whether a node that speaks plain HTTP is refused. */
  readonly requiresTls: boolean;
  /** Undefined: no handshake. */
  readonly secrets: readonly string[] | undefined;
  readonly logger: Logger;
}

export class SecureDialler implements Dialer {
  readonly #options: SecureDiallerOptions;
  /** By address, why it was refused last: the log is told once. */
  readonly #refused = new Map<string, string>();

  constructor(options: SecureDiallerOptions) {
    this.#options = options;
  }

  tlsFor(address: string): ConnectionOptions | undefined {
    const { own, authority } = this.#options.material();
    if (authority === undefined) return undefined;
    const name = hostnameOf(address);
    return {
      ...{ ...own, ...TRUST_INTERMEDIATES, ca: authority, rejectUnauthorized: true },
      ...(isIP(name) === 0 && { servername: name }),
      // The name that was meant counts, whichever address the connection was made to.
      checkServerIdentity: (_, certificate) => checkServerIdentity(name, certificate),
    };
  }

  async open(address: string, connect: Connect, signal: AbortSignal): Promise<Socket> {
    const { secrets, logger } = this.#options;
    let socket: Socket | undefined;
    const destroy = () => socket?.destroy();
    signal.addEventListener("abort", destroy);
    try {
      socket = await this.#connect(address, connect);
      if (secrets !== undefined) await shakeHands(socket, address, secrets);
      this.#refused.delete(address);
      return socket;
    } catch (error) {
      destroy();
      signal.throwIfAborted();
      if (error instanceof DialError && this.#refused.get(address) !== error.message) {
        this.#refused.set(address, error.message);
        logger.warn("peer.untrusted", { address, reason: error.message });
      }
      throw error;
    } finally {
      signal.removeEventListener("abort", destroy);
    }
  }

  async #connect(address: string, connect: Connect): Promise<Socket> {
    const { requiresTls } = this.#options;
    const { host } = new URL(address);
    const tls = this.tlsFor(address);
    if (tls === undefined && requiresTls) {
      throw new DialError(`this node can't check ${host}: set TLS_CA to the nodes' authority`);
    }
    try {
      return await connect(tls);
    } catch (error) {
      const failure = tlsFailureOf(error);
      if (failure === undefined) throw error;
      if (failure !== "plain") throw new DialError(whyUntrusted(failure, address, "TLS_CA"));
      if (!requiresTls) return connect(undefined);
      throw new DialError(
        `${host} speaks plain HTTP: give it TLS_CERT and TLS_KEY, or set TLS_LINKS=optional here ` +
          "until then",
      );
    }
  }
}
