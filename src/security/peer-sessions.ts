/**
 * The handshake at the node that is dialled, and the connections that have passed it. A connection
 * is named by the address and port that it comes from. Nothing is kept for one without a proof.
 */
import { randomUUID } from "node:crypto";
import type { Clock } from "../base/clock.ts";
import { type KvError, refusal } from "../base/errors.ts";
import { derive, isSameProof, mac } from "./peer-proof.ts";

const CHALLENGE_MS = 10_000;
/** Longer than a challenge holds, or a handshake could be replayed; and than any call takes. */
const SESSION_MS = 660_000;
const SESSIONS_MAX = 100_000;

interface Session {
  readonly key: string;
  /** When its challenge was made; a later handshake from this port needs a later one. */
  readonly challengedMs: number;
  usedMs: number;
  /** Of the last request; it only grows. */
  number: number;
}

export interface PeerSessionsOptions {
  readonly secrets: readonly string[];
  readonly overTls: boolean;
  readonly clock: Clock;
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

  /** Whether a node without a secret is refused. */
  get required(): boolean {
    return !this.#options.secrets.includes("");
  }

  /** The first step: what this connection has to prove. */
  challenge(connection: string, atMs = this.#options.clock.nowMs()): string {
    return `${atMs}:${mac(this.#challengeKey, `${atMs} ${connection}`)}`;
  }

  /** The second step: checks the dialler's words, and gives this node's proof. Throws KvError. */
  async admit(connection: string, message: string): Promise<string> {
    const { secrets, overTls, clock, isOwnAddress } = this.#options;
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
    if (!(await isOwnAddress(target))) {
      throw refusal(
        "unauthenticated",
        `The proof was made for ${target.slice(0, 300)}; set ADDRESS to that, if it is this node.`,
      );
    }
    if (challengedMs <= (this.#sessions.get(connection)?.challengedMs ?? -1)) throw notProved();
    const key = derive(secret, "requests", transcript);
    this.#makeRoom(clock.nowMs());
    this.#sessions.set(connection, { key, challengedMs, usedMs: clock.nowMs(), number: 0 });
    return derive(secret, "listener", transcript);
  }

  /** Whether a request with these words comes from a node; they are used up by it. */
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

/** All that a stranger is told. */
export function notProved(): KvError {
  return refusal(
    "unauthenticated",
    "Only nodes that prove the secret may ask for this; give all nodes the same PEER_SECRET.",
  );
}
