/** Connects to other nodes, with TLS and the PEER_SECRET handshake if they are configured. */

import { randomUUID } from "node:crypto";
import { isIP, type Socket } from "node:net";
import { type ConnectionOptions, checkServerIdentity } from "node:tls";
import { attempt } from "#base/attempt.ts";
import { hostnameOf } from "#base/endpoints/loopback.ts";
import { errorIn } from "#base/errors.ts";
import type { Logger } from "#base/logging/log.ts";
import {
  type Advanced,
  type Connect,
  DialError,
  type Dialer,
  overTls,
  whyClosed,
} from "#base/net/dial.ts";
import { HttpConnection, signRequests } from "#base/net/http-connection.ts";
import { whyDenied } from "#base/net/protection.ts";
import { TRUST_INTERMEDIATES, tlsFailureOf, whyUntrusted } from "#base/net/tls-failure.ts";
import { named } from "#base/text/terms.ts";
import { PEER_PATH } from "#core/contracts/interfaces/forward-port.ts";
import type { TlsMaterial } from "./certificates.ts";
import { derive, HANDSHAKE_HEADER, isSameProof, mac, PROOF_HEADER } from "./peer-proof.ts";
import { isServed, whyOutOfReach } from "./protected-mode.ts";

export interface SecureDiallerOptions {
  /** Returns the current contents of the TLS files. */
  material(): TlsMaterial;
  /** Whether nodes that use plain HTTP are rejected. */
  readonly requiresTls: boolean;
  /** If undefined, the handshake is skipped. */
  readonly secrets: readonly string[] | undefined;
  /** Whether nodes on other machines are rejected. */
  readonly staysLocal?: boolean;
  readonly logger: Logger;
}

/** What another thread needs to dial as this node. */
export interface DialCredentials extends Pick<SecureDiallerOptions, "requiresTls" | "secrets"> {
  readonly material: TlsMaterial;
}

export class SecureDialer implements Dialer {
  readonly #options: SecureDiallerOptions;

  constructor(options: SecureDiallerOptions) {
    this.#options = options;
  }

  tlsFor(address: string): ConnectionOptions | undefined {
    const { own, authority } = this.#options.material();
    if (authority === undefined) return undefined;
    const name = hostnameOf(address);
    return {
      ...own,
      ...TRUST_INTERMEDIATES,
      ca: authority,
      rejectUnauthorized: true,
      ...(isIP(name) === 0 && { servername: name }),
      // Verify the configured name, not the IP address that the connection was made to.
      checkServerIdentity: (_, certificate) => checkServerIdentity(name, certificate),
    };
  }

  async open(
    address: string,
    connect: Connect,
    signal: AbortSignal,
    advanced?: Advanced,
  ): Promise<Socket> {
    const { secrets, staysLocal, logger } = this.#options;
    let socket: Socket | undefined;
    const destroy = () => socket?.destroy();
    signal.addEventListener("abort", destroy);
    try {
      socket = await this.#connect(address, connect);
      // Only a socket that has closed again has no address.
      const ip = staysLocal ? socket.remoteAddress : undefined;
      if (ip !== undefined && !isServed("kvnode", ip)) {
        throw new DialError(whyOutOfReach(address));
      }
      if (secrets !== undefined) await shakeHands(socket, address, secrets, advanced);
      return socket;
    } catch (error) {
      destroy();
      signal.throwIfAborted();
      if (error instanceof DialError) {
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
      throw new DialError(
        `this node can't verify ${host}: set ${named("TLS_CA")} to the CA certificate of the nodes`,
      );
    }
    try {
      return await connect(tls);
    } catch (error) {
      const failure = tlsFailureOf(error);
      if (failure === undefined) throw error;
      if (failure !== "plain") throw new DialError(whyUntrusted(failure, address, named("TLS_CA")));
      if (!requiresTls) return connect(undefined);
      throw new DialError(
        `${host} uses plain HTTP: give it ${named("TLS_CERT")} and ${named("TLS_KEY")}, or set ` +
          `${named("TLS_LINKS")}=optional here until then`,
      );
    }
  }
}

/** The timeout of one handshake step. Callers usually time out sooner, by closing the socket. */
const STEP_MS_MAX = 10_000;

/**
 * Resolves once both ends have proved that they share a secret. Later requests on this socket carry
 * a proof. Rejects with DialError if either end rejects the other.
 */
async function shakeHands(
  socket: Socket,
  target: string,
  secrets: readonly string[],
  advanced: Advanced | undefined,
): Promise<void> {
  const connection = new HttpConnection(socket, target);
  const { host } = new URL(target);
  async function send(message: string) {
    const call = { method: "GET", path: PEER_PATH, headers: { [HANDSHAKE_HEADER]: message } };
    const exchange = await connection.exchange(call, STEP_MS_MAX);
    if (exchange.kind !== "answer") throw await whyClosed(target, socket);
    advanced?.();
    const denial = whyDenied(exchange.headers);
    if (denial !== undefined) throw new DialError(`${host} refuses this node, because ${denial}`);
    return { message: exchange.headers[HANDSHAKE_HEADER]?.toString(), body: exchange.body };
  }

  const { message: challenge } = await send("hello");
  if (challenge === undefined) {
    if (secrets.includes("")) return connection.release();
    throw new DialError(
      `${host} has no ${named("PEER_SECRET")}: set the same secret there, or add a trailing ` +
        "comma to this node's secret until then",
    );
  }
  const transcript = { challenge, nonce: randomUUID(), target, overTls: overTls(socket) };
  const proofs = secrets.map((secret) => derive(secret, "dialler", transcript));
  const { message = "", body } = await send(
    [challenge, transcript.nonce, target, ...proofs].join(" "),
  );
  const secret = secrets.find((each) => isSameProof(message, derive(each, "listener", transcript)));
  if (secret === undefined) {
    throw new DialError(
      isOtherAddress(body)
        ? `the node at ${host} does not recognize that address as its own: set its ` +
            `${named("ADDRESS")} to it`
        : `${host} and this node have no ${named("PEER_SECRET")} in common: use the same secret ` +
            "on all nodes",
    );
  }
  const key = derive(secret, "requests", transcript);
  let number = 0;
  signRequests(socket, () => ({ [PROOF_HEADER]: `${++number} ${mac(key, String(number))}` }));
  connection.release();
}

/** Whether the peer knows the secret, but not the address at which it was dialed. */
function isOtherAddress(body: string): boolean {
  return errorIn(attempt(() => JSON.parse(body)))?.details.target !== undefined;
}
