/** Access control for `/peer`: runs the handshake between nodes and decides who may open a link. */
import { KvError } from "../../base/errors.ts";
import type { Access } from "../../security/access.ts";
import { HANDSHAKE_HEADER, PROOF_HEADER } from "../../security/peer-proof.ts";
import { notProved } from "../../security/peer-sessions.ts";
import { errorAnswer, NO_STORE } from "../response/answers.ts";
import type { Connections } from "../server/connections.ts";

/** Responds to a handshake step or rejects an unknown peer. Undefined lets the request continue. */
export function gatePeer(
  request: Request,
  { peers, authFailures }: Access,
  connections: Connections,
): Response | Promise<Response> | undefined {
  const [connection, from] = [connections.nameOf(request), connections.addressOf(request)];
  const refuse = async (error: unknown) => {
    if (!(error instanceof KvError)) throw error;
    await authFailures.refuse(from, error.message);
    return errorAnswer(error);
  };
  const message = request.headers.get(HANDSHAKE_HEADER);
  if (message === "hello") return reply(peers.challenge(connection));
  if (message !== null) return peers.admit(connection, message).then(reply, refuse);
  const proof = request.headers.get(PROOF_HEADER) ?? "";
  return !peers.required || peers.proves(connection, proof) ? undefined : refuse(notProved());
}

function reply(message: string): Response {
  const headers = { [HANDSHAKE_HEADER]: message, "cache-control": NO_STORE };
  return new Response(null, { status: 204, headers });
}
