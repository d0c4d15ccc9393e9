/**
 * The listening side of the handshake between nodes, and the sessions that it creates. A connection
 * is identified by its remote address and port. No state is kept until a connection has proved the
 * secret.
 */

import { randomUUID } from "node:crypto";
import type { Clock } from "#base/clock.ts";
import { hostnameOf, isSamePlace } from "#base/endpoints/loopback.ts";
import { type KvError, refusal } from "#base/errors.ts";
import type { Resolver } from "#base/net/dial.ts";
import { named } from "#base/text/terms.ts";
import { derive, isSameProof, mac } from "./peer-proof.ts";
import { interfaceAddresses } from "./protected-mode.ts";

const CHALLENGE_MS = 10_000;
/**
 * How long an unused session is kept. It must exceed the lifetime of a challenge, to prevent
 * replays, and the duration of any request.
 */
const SESSION_MS = 660_000;
const SESSIONS_MAX = 100_000;

interface Session {
  readonly key: string;
  /**
   * When the session's challenge was issued. A new handshake from the same port needs a newer one.
   */
  readonly challengedMs: number;
  usedMs: number;
  /** The counter of the last request. It only increases. */
  number: number;
}

export interface PeerSessionsOptions {
  readonly secrets: readonly string[];
  readonly overTls: boolean;
  readonly clock: Pick<Clock, "nowMs">;
  isOwnAddress(address: string): Promise<boolean>;
}

export class PeerSessions {
  readonly #options: PeerSessionsOptions;
  readonly #challengeKey = randomUUID();
  readonly #sessions = new Map<string, Session>();
  #sweptMs = 0;

  constructor(options: PeerSessionsOptions) {
    this.#options = options;
  }

  /** Whether nodes without a secret are rejected. */
  get required(): boolean {
    return !this.#options.secrets.includes("");
  }

  /** Step 1: returns the challenge for this connection. */
  challenge(connection: string, atMs = this.#options.clock.nowMs()): string {
    return `${atMs}:${mac(this.#challengeKey, `${atMs} ${connection}`)}`;
  }

  /** Step 2: verifies the dialing node's message and returns this node's proof. Throws KvError. */
  async admit(connection: string, message: string): Promise<string> {
    const { secrets, overTls, clock } = this.#options;
    const [challenge = "", nonce = "", target = "", ...proofs] = message.split(" ", 5);
    const transcript = { challenge, nonce, target, overTls };
    const challengedMs = Number.parseFloat(challenge);
    const isFresh =
      clock.nowMs() - challengedMs < CHALLENGE_MS &&
      isSameProof(challenge, this.challenge(connection, challengedMs));
    const secret = secrets.find((each) =>
      proofs.some((proof) => isSameProof(proof, derive(each, "dialler", transcript))),
    );
    if (!isFresh || secret === undefined) throw notProved();
    if (!(await this.#options.isOwnAddress(target))) {
      const shown = target.slice(0, 300);
      throw refusal(
        "unauthenticated",
        `The proof was made for ${shown}; if that is this node, set ${named("ADDRESS")} to it.`,
        { target: shown },
      );
    }
    if (challengedMs <= (this.#sessions.get(connection)?.challengedMs ?? -1)) throw notProved();
    const key = derive(secret, "requests", transcript);
    this.#makeRoom(clock.nowMs());
    this.#sessions.set(connection, { key, challengedMs, usedMs: clock.nowMs(), number: 0 });
    return derive(secret, "listener", transcript);
  }

  /** Whether a request's proof is valid. Each proof is accepted only once. */
  proves(connection: string, message: string): boolean {
    const session = this.#sessions.get(connection);
    const [number = "", proof = ""] = message.split(" ", 2);
    if (session === undefined || !(Number(number) > session.number)) return false;
    if (!isSameProof(proof, mac(session.key, number))) return false;
    session.number = Number(number);
    session.usedMs = this.#options.clock.nowMs();
    return true;
  }

  #makeRoom(nowMs: number): void {
    if (nowMs - this.#sweptMs > CHALLENGE_MS) {
      this.#sweptMs = nowMs;
      const keptMs = this.#sessions.size < SESSIONS_MAX / 2 ? SESSION_MS : CHALLENGE_MS;
      for (const [connection, { usedMs }] of this.#sessions) {
        if (nowMs - usedMs > keptMs) this.#sessions.delete(connection);
      }
    }
    if (this.#sessions.size >= SESSIONS_MAX) {
      throw refusal("overloaded", "Too many nodes have connected; try again soon.");
    }
  }
}

/** The error for a failed proof. It deliberately does not reveal which check failed. */
export function notProved(): KvError {
  return refusal(
    "unauthenticated",
    `This endpoint is only for nodes that know the secret; set the same ${named("PEER_SECRET")} ` +
      "on all nodes.",
  );
}

interface OwnPlace {
  /** The values of ADDRESS, HOST and PORT. */
  readonly address: string;
  readonly host: string;
  readonly port: number;
}

/**
 * Whether `target` is an address of this node: either its ADDRESS, or its port on any host name
 * that resolves to an IP address on which it listens. A proof that names any other address was
 * meant for another server, and has been relayed.
 */
export async function isOwnAddress(
  own: OwnPlace,
  target: string,
  names: Resolver,
): Promise<boolean> {
  const addressesOf = (name: string) => names.resolve(name).catch((): readonly string[] => []);
  if (isSamePlace(own.address, target)) return true;
  const url = URL.parse(target);
  if (url === null || Number(url.port || 80) !== own.port) return false;
  const isEverywhere = own.host === "0.0.0.0" || own.host === "::";
  const listening = isEverywhere ? interfaceAddresses() : await addressesOf(own.host);
  return (await addressesOf(hostnameOf(target))).some(
    (ip) => listening.includes(ip) || (isEverywhere && ip.startsWith("127.")),
  );
}
