/** Gives the HTTP API the function libraries, with its own errors instead of those of Redis. */
import { refusal } from "#base/errors.ts";
import type { LibraryService } from "../http/kv/functions.ts";
import type { Libraries } from "../redis/functions/libraries.ts";
import { ReplyError } from "../redis/resp/reply.ts";

export function libraryService(libraries: Libraries): LibraryService {
  return {
    list: (partition) => libraries.list(partition, false).catch(translate),
    change: (change) => libraries.change(change).catch(translate),
  };
}

function translate(error: unknown): never {
  if (!(error instanceof ReplyError)) throw error;
  throw refusal("invalid_request", `${error.message.replace(/^ERR |\.$/g, "")}.`);
}
