/** How a script or MULTI lists keys: synchronously, and in its own view. */

import { compileKeyGlob, prefixOfGlob } from "#base/keyspace/glob.ts";
import { clientKey, storedKey } from "#core/entries/keys/databases.ts";
import { storedPrefix } from "#core/entries/keys/internal-keys.ts";
import { beyondPrefix } from "../../../security/scope.ts";
import { fail } from "../../resp/reply.ts";
import type { InScript } from "../../session/client.ts";

/** Returns the stored prefix of the keys that start with `wanted` and that the script may list. */
export function listedPrefix({ view, database, token }: InScript, wanted = ""): string {
  if (view.partition !== undefined) {
    fail("A script can't list the keys of a partitioned cluster; pass them to it as KEYS.");
  }
  const allowed = token?.prefix ?? "";
  const prefix = allowed.startsWith(wanted) ? allowed : wanted;
  if (token && !prefix.startsWith(allowed)) throw beyondPrefix(token);
  return storedPrefix(database, prefix);
}

/** Returns the matches among the next `limit` keys, and the key after which to continue. */
export function walkInScript(
  script: InScript,
  pattern: string,
  after: string | null = null,
  limit = Infinity,
) {
  const { view } = script;
  const matches = compileKeyGlob(pattern);
  const keys: string[] = [];
  let left = limit;
  const last = after === null ? "" : storedKey(script.database, after);
  const prefix = listedPrefix(script, prefixOfGlob(pattern));
  // The leader serves nobody else during the walk, so a long one is refused before it starts.
  if (script.isListing) view.work.willList(Math.min(limit, view.listing.visible(prefix)));
  for (const key of view.listing.from(prefix, last)) {
    if (key === last) continue;
    script.checkTime();
    view.work.foundKey(key);
    if (matches(clientKey(key)) && view.listed(key)) {
      keys.push(clientKey(key));
      view.work.membersHeld += 1;
      view.work.touched(key.length);
      view.work.checkTouched();
    }
    if (--left === 0) return { keys, next: clientKey(key) };
  }
  return { keys, next: null };
}
