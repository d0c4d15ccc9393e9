/**
 * The values that both ends compute to prove that they know PEER_SECRET. DESIGN.md describes the
 * handshake. "No secret" is represented by the empty secret, which every node knows.
 */
import { createHmac, timingSafeEqual } from "node:crypto";

/** Carries the handshake messages in both directions, as space-separated fields. */
export const HANDSHAKE_HEADER = "x-kvnode-handshake";
/** Sent with each later request on the connection: a counter and its MAC. */
export const PROOF_HEADER = "x-kvnode-proof";

/** The inputs of one handshake. A proof is valid only for these four values. */
export interface Transcript {
  /** Chosen by the listening node for this connection. */
  readonly challenge: string;
  /** Chosen by the dialing node. */
  readonly nonce: string;
  /** The address that was dialed. */
  readonly target: string;
  readonly overTls: boolean;
}

/** Derives one end's proof or the session key. Each purpose yields an unrelated value. */
export function derive(
  secret: string,
  purpose: "dialler" | "listener" | "requests",
  { challenge, nonce, target, overTls }: Transcript,
): string {
  return mac(secret, JSON.stringify(["kvnode peer 1", purpose, challenge, nonce, target, overTls]));
}

export function mac(key: string, text: string): string {
  return createHmac("sha256", key).update(text).digest("base64url");
}

/** Compares two proofs in constant time. */
export function isSameProof(one: string, other: string): boolean {
  const [first, second] = [Buffer.from(one), Buffer.from(other)];
  return first.length === second.length && timingSafeEqual(first, second);
}
