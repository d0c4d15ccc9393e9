/** `/peer` where access is limited: the handshake of nodes, and who may open a link. */
import { KvError } from "../../base/errors.ts";
import type { Access } from "../../security/access.ts";
import { HANDSHAKE_HEADER, PROOF_HEADER } from "../../security/peer-proof.ts";
import { notProved } from "../../security/peer-sessions.ts";
import { errorAnswer, NOT_STORED } from "../response/answers.ts";
import type { Connections } from "../server/connections.ts";

/** Answers a step of the handshake, or refuses a stranger; undefined: the request may go on. */
export function gatePeer(
  request: Request,
  { peers, wrongTries }: Access,
  connections: Connections,
): Response | Promise<Response> | undefined {
  const [connection, from] = [connections.nameOf(request), connections.addressOf(request)];
  const refuse = async (error: unknown) => {
    if (!(error instanceof KvError)) throw error;
    await wrongTries.refuse(from, error.message);
    return errorAnswer(error);
  };
  const words = request.headers.get(HANDSHAKE_HEADER);
  if (words === "hello") return say(peers.challenge(connection));
  if (words !== null) return peers.admit(connection, words).then(say, refuse);
  const proof = request.headers.get(PROOF_HEADER) ?? "";
  return !peers.required || peers.proves(connection, proof) ? undefined : refuse(notProved());
}

function say(words: string): Response {
  const headers = { [HANDSHAKE_HEADER]: words, "cache-control": NOT_STORED };
  return new Response(null, { status: 204, headers });
}
