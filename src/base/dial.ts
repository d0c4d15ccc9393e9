/**
 * TCP connections to other nodes.
 *
 * In a network that drops packets a connect neither succeeds nor fails for two minutes. So a
 * connect that is given up is closed, only a few are under way to one address, and after a failure
 * they are tried one at a time, with longer and longer pauses. The name is looked up for each,
 * since a node may have moved: the runtime's own `fetch` and `WebSocket` keep an address for 30 s.
 */

import { connect, type Socket } from "node:net";
import { type ConnectionOptions, connect as connectTls } from "node:tls";
import { hostnameOf } from "./loopback.ts";
import { type Random, systemRandom } from "./random.ts";
import { tlsFailureOf } from "./tls-failure.ts";

/** Most connects under way at once to an address that answers. */
export const DIALS_MAX = 16;
const PROBE_MS = 500;
const PAUSE_FIRST_MS = 10;
const PAUSE_MAX_MS = 500;

/** Gives the URL to connect to instead; rejects where the node itself can't be reached. */
export type Detour = (address: string, signal: AbortSignal) => Promise<string>;

/** Of the whole process, since it is one node: undefined but where faults are tried out. */
let detour: Detour | undefined;

/** From here on every call of this process to another node goes this way. */
export function takeDetour(next: Detour): void {
  detour = next;
}

/** Makes one connection to the node, with TLS where its options are given. */
export type Connect = (tls: ConnectionOptions | undefined) => Promise<Socket>;

/** What a connection to another node goes through before it is used. */
export interface Dialler {
  open(address: string, connect: Connect, signal: AbortSignal): Promise<Socket>;
  /** Undefined where this node can check no certificate. */
  tlsFor(address: string): ConnectionOptions | undefined;
}

/** The other node is there, and one end does not admit the other: half a sentence on what to do. */
export class DialError extends Error {}

let dialler: Dialler = { open: (_, connect) => connect(undefined), tlsFor: () => undefined };

/** From here on every connection of this process to another node is opened by it. */
export function useDialler(next: Dialler): void {
  dialler = next;
}

/** For clients that connect by themselves to what `locate` has found. */
export function tlsFor(address: string): ConnectionOptions | undefined {
  return dialler.tlsFor(address);
}

/**
 * Resolves with an open connection to the host and port of this URL; a failed one leaves nothing
 * open.
 */
export function dial(address: string, signal: AbortSignal): Promise<Socket> {
  const connect: Connect = async (tls) =>
    connectTo(detour === undefined ? address : await detour(address, signal), signal, tls);
  return dialler.open(address, connect, signal);
}

/** As `dial`, whatever detour there is. */
export function dialDirectly(address: string, signal: AbortSignal): Promise<Socket> {
  return dialler.open(address, (tls) => connectTo(address, signal, tls), signal);
}

/** A bare connection, on which nothing has been said. */
export function connectTo(
  address: string,
  signal: AbortSignal,
  tls?: ConnectionOptions,
): Promise<Socket> {
  if (signal.aborted) return Promise.reject(signal.reason);
  const { promise, resolve, reject } = Promise.withResolvers<Socket>();
  const place = { host: hostnameOf(address), port: Number(new URL(address).port || 80) };
  const socket = tls === undefined ? connect(place) : connectTls({ ...tls, ...place });
  const giveUp = () => {
    socket.destroy();
    reject(signal.reason);
  };
  signal.addEventListener("abort", giveUp, { once: true });
  // It stays when the socket has another owner: an error without a listener would end the process.
  socket.on("error", reject);
  socket.once(tls === undefined ? "connect" : "secureConnect", () => {
    socket.setNoDelay(true);
    resolve(socket);
  });
  return promise.finally(() => signal.removeEventListener("abort", giveUp));
}

/**
 * The node's URL with an IP address that takes connections now in place of the name, for clients
 * that dial by themselves.
 */
export async function locate(url: string, signal: AbortSignal): Promise<string> {
  const socket = await dial(url, signal);
  const { remoteAddress = "", remoteFamily, remotePort } = socket;
  socket.destroy();
  const host = remoteFamily === "IPv6" ? `[${remoteAddress}]` : remoteAddress;
  return `${overTls(socket) ? "https" : "http"}://${host}:${remotePort}`;
}

/** Whether the connection is encrypted. */
export function overTls(socket: Socket): boolean {
  return (socket as { encrypted?: boolean }).encrypted === true;
}

/** Whether the port of this URL answers a TLS handshake. Nothing else is sent to it. */
export async function speaksTls(url: string): Promise<boolean> {
  try {
    (await connectTo(url, AbortSignal.timeout(PROBE_MS), {})).destroy();
    return true;
  } catch (error) {
    return (tlsFailureOf(error) ?? "plain") !== "plain";
  }
}

/** Why a node closed a new connection without a word; a DialError where TLS may be the cause. */
export async function whyClosed(address: string, socket?: Socket): Promise<Error> {
  const { host } = new URL(address);
  if (!(await speaksTls(address))) return new Error(`${host} closed the connection`);
  const triedTls = socket === undefined ? tlsFor(address) !== undefined : overTls(socket);
  return new DialError(
    triedTls
      ? `${host} closed the connection: if it has TLS_CLIENT_CA, give this node a certificate ` +
          "with clientAuth from the nodes' authority, followed by any intermediate CA certificates"
      : `${host} speaks TLS, and this node plain HTTP: set TLS_CA, TLS_CERT and TLS_KEY here`,
  );
}

/** All connects of this process to one node: they share what is known of its failures. */
export class Way {
  readonly #address: string;
  readonly #random: Random;
  #underWay = 0;
  /** Failed connects in a row. */
  #failures = 0;
  #pauseEndsMs = 0;
  /** Why the last connect has failed, where a person has to mend that. */
  refusal: DialError | undefined;
  #located: Promise<string | undefined> | undefined;

  constructor(address: string, random: Random = systemRandom) {
    this.#address = address;
    this.#random = random;
  }

  /** Whether the last connect has failed. */
  get fails(): boolean {
    return this.#failures > 0;
  }

  /** Whether one more connect may be tried now. */
  get free(): boolean {
    return this.fails
      ? this.#underWay === 0 && performance.now() >= this.#pauseEndsMs
      : this.#underWay < DIALS_MAX;
  }

  /** Undefined where no connection is made in time. To be called only while it is `free`. */
  dial(timeoutMs: number): Promise<Socket | undefined> {
    return this.#attempt(dial(this.#address, AbortSignal.timeout(timeoutMs)));
  }

  /**
   * As `locate`, with one connect for all who ask at the same time; undefined where nobody answers
   * in time, or nobody did a moment ago.
   */
  locate(timeoutMs: number): Promise<string | undefined> {
    if (this.#located === undefined && this.free) {
      const located = this.#attempt(locate(this.#address, AbortSignal.timeout(timeoutMs)));
      this.#located = located.finally(() => {
        this.#located = undefined;
      });
    }
    return this.#located ?? Promise.resolve(undefined);
  }

  async #attempt<T>(connecting: Promise<T>): Promise<T | undefined> {
    const failures = this.#failures;
    this.#underWay += 1;
    try {
      const connected = await connecting;
      this.#failures = 0;
      this.refusal = undefined;
      return connected;
    } catch (error) {
      this.refusal = error instanceof DialError ? error : undefined;
      // Connects that fail together count once.
      this.#failures = failures + 1;
      const pauseMs = Math.min(PAUSE_MAX_MS, PAUSE_FIRST_MS * 2 ** failures);
      this.#pauseEndsMs = performance.now() + pauseMs * (0.5 + this.#random.next() / 2);
      return undefined;
    } finally {
      this.#underWay -= 1;
    }
  }
}
