/** Gives the HTTP API the function libraries, with its own errors instead of those of Redis. */
import { refusal } from "#base/errors.ts";
import type { Peers } from "#core/contracts/interfaces/peers.ts";
import { isUpgradeFirst, LEVEL_PENDING } from "#core/contracts/protocol/protocol.ts";
import type { LibraryService } from "../http/kv/functions.ts";
import type { Libraries } from "../redis/functions/libraries.ts";
import { ReplyError } from "../redis/resp/reply.ts";

export function libraryService(libraries: Libraries, peers: Peers): LibraryService {
  return {
    list: (partition) => libraries.list(partition, false).catch(translate),
    change: (change) =>
      libraries.change(change).catch((error: unknown) => {
        // A restore often meets a group that has just started, and repeats the request after this.
        return translate(isUpgradeFirst(error) && peers.isLevelPending ? LEVEL_PENDING : error);
      }),
  };
}

function translate(error: unknown): never {
  if (!(error instanceof ReplyError)) throw error;
  throw refusal("invalid_request", `${error.message.replace(/^ERR |\.$/g, "")}.`);
}
