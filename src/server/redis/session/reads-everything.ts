/** Guards the commands that show all keys and values, such as MONITOR. */

import { readsEverything } from "../../security/scope.ts";
import type { Token } from "../../security/tokens.ts";
import { NO_KEY_ACCESS } from "../resp/errors.ts";
import { ReplyError } from "../resp/reply.ts";

export function checkReadsEverything(token: Token | undefined, typed: string): void {
  if (token === undefined || readsEverything(token)) return;
  throw new ReplyError(
    `NOPERM ${NO_KEY_ACCESS}. ${typed} shows all keys and values, so the user ${token.name} ` +
      "needs the rules ~* +@read +select.",
  );
}
