/** What a node without credentials refuses: other machines, and foreign host names. */

import type { ProtectedMode } from "#base/endpoints/loopback.ts";
import { refusal } from "#base/errors.ts";
import type { Logger } from "#base/logging/log.ts";
import { PROTECTED_HEADER } from "#base/net/protection.ts";
import { PEER_PATH } from "#core/contracts/interfaces/forward-port.ts";
import type { Access } from "../../security/access.ts";
import { PROOF_HEADER } from "../../security/peer-proof.ts";
import { isServed, logDenial, refusalIn } from "../../security/protected-mode.ts";
import type { Connections } from "../connections.ts";
import { receivedPathOf } from "../request/path.ts";
import { errorAnswer } from "../response/answers.ts";
import { createHostCheck, type HostSettings, type Members } from "./host-names.ts";

/**
 * Returns a refusal, or undefined if the request may continue. `isLocal` says that the request is
 * already known to come from this machine.
 */
export type Screen = (request: Request, isLocal?: boolean) => Response | undefined;

interface ScreenSettings {
  readonly protectedMode: ProtectedMode | undefined;
  readonly security: HostSettings;
}

interface ScreenParts {
  readonly access: Access | undefined;
  readonly connections: Pick<Connections, "addressOf">;
  readonly logger: Logger;
  readonly members: Members;
}

/** Returns undefined if every machine and every name is served. */
export function createScreen(
  { protectedMode: mode, security }: ScreenSettings,
  { access, connections, logger, members }: ScreenParts,
): Screen | undefined {
  const checkHost = createHostCheck(security, members);
  if (mode === undefined) return checkHost;
  const admitsPeers = mode === "redis" && access?.peers.required === true;
  return (request, isLocal) => {
    if (isLocal) return checkHost?.(request);
    const from = connections.addressOf(request);
    if (isServed(mode, from) || (admitsPeers && mustProve(request))) return checkHost?.(request);
    logDenial(logger, from);
    const answer = errorAnswer(refusal("forbidden", refusalIn(mode)));
    answer.headers.set(PROTECTED_HEADER, mode);
    return answer;
  };
}

/**
 * Whether the request claims to come from a node, so that its proof is checked later. The guard
 * ignores the proof of a request that has a valid token.
 */
function mustProve({ url, headers }: Request): boolean {
  if (receivedPathOf(url) === PEER_PATH) return true;
  return headers.has(PROOF_HEADER) && !headers.has("authorization");
}
