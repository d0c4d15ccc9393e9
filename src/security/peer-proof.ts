/**
 * What both ends compute to prove that they know PEER_SECRET; DESIGN.md has the handshake. The
 * empty secret stands for "none": everybody knows it.
 */
import { createHmac, timingSafeEqual } from "node:crypto";

/** Carries the steps of the handshake, both ways, as words with spaces between them. */
export const HANDSHAKE_HEADER = "x-kvnode-handshake";
/** On each later request of that connection: its number, and a proof of that number. */
export const PROOF_HEADER = "x-kvnode-proof";

/** What one handshake is about. A proof holds for these four and no others. */
export interface Transcript {
  /** Chosen by the node that was dialled, for this connection. */
  readonly challenge: string;
  /** Chosen by the dialler. */
  readonly nonce: string;
  /** The address that was dialled. */
  readonly target: string;
  readonly overTls: boolean;
}

/** A proof of one end, or the key of the requests that follow; none can stand in for another. */
export function derive(
  secret: string,
  purpose: "dialler" | "listener" | "requests",
  { challenge, nonce, target, overTls }: Transcript,
): string {
  return mac(secret, JSON.stringify(["kvnode peer 1", purpose, challenge, nonce, target, overTls]));
}

/** HMAC-SHA256, as one word. */
export function mac(key: string, text: string): string {
  return createHmac("sha256", key).update(text).digest("base64url");
}

/** Compares in a time that does not tell where they differ. */
export function isSameProof(one: string, other: string): boolean {
  const [first, second] = [Buffer.from(one), Buffer.from(other)];
  return first.length === second.length && timingSafeEqual(first, second);
}
