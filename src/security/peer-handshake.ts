/** The dialing side of the handshake between nodes. */
import { randomUUID } from "node:crypto";
import type { Socket } from "node:net";
import { PEER_PATH } from "../api/forward-port.ts";
import { DialError, overTls, whyClosed } from "../base/dial.ts";
import { HttpConnection, headerIn, requestTo, signRequests } from "../base/http-connection.ts";
import { derive, HANDSHAKE_HEADER, isSameProof, mac, PROOF_HEADER } from "./peer-proof.ts";

/** An upper limit. Callers time out sooner by closing the socket. */
const STEP_MS_MAX = 10_000;

/**
 * Resolves once both ends have proved that they share a secret. Later requests on this socket carry
 * a proof. Rejects with DialError if either end rejects the other.
 */
export async function shakeHands(
  socket: Socket,
  target: string,
  secrets: readonly string[],
): Promise<void> {
  const connection = new HttpConnection(socket);
  const { host } = new URL(target);
  async function send(message: string) {
    const call = { method: "GET", path: PEER_PATH, headers: [`${HANDSHAKE_HEADER}: ${message}`] };
    const exchange = await connection.exchange(requestTo(target, call), STEP_MS_MAX);
    if (exchange.kind !== "answer") throw await whyClosed(target, socket);
    return { message: headerIn(exchange.head, HANDSHAKE_HEADER), body: exchange.body };
  }

  const { message: challenge } = await send("hello");
  if (challenge === undefined) {
    if (secrets.includes("")) return connection.release();
    throw new DialError(
      `${host} has no PEER_SECRET: set the same secret there, or add a trailing comma to ` +
        "this node's secret until then",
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
      body.includes("ADDRESS")
        ? `the node at ${host} does not recognize that address as its own: set its ADDRESS to it`
        : `${host} and this node have no PEER_SECRET in common: use the same secret on all nodes`,
    );
  }
  const key = derive(secret, "requests", transcript);
  let number = 0;
  signRequests(socket, () => `${PROOF_HEADER}: ${++number} ${mac(key, String(number))}`);
  connection.release();
}
