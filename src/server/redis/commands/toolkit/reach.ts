/** The check of a key that is found only at run time, by a script or a command such as SORT. */

import { refusal } from "#base/errors.ts";
import type { View } from "#core/engine/view.ts";
import { clientKey } from "#core/entries/keys/databases.ts";
import { beyondPrefix } from "../../../security/scope.ts";
import { CROSS_SLOT } from "../../resp/errors.ts";
import { ReplyError } from "../../resp/reply.ts";
import type { Session } from "../../session/client.ts";

/**
 * `reach` searches a script's declared keys only if there are at most this many. Searching more
 * would cost more than a store lookup.
 */
const SEARCHED_MAX = 16;

/**
 * Lets the running command use this stored key, and returns it. Throws if the key is beyond the
 * token's prefix or in another partition. If its last write is uncommitted, the engine discards
 * this run of the request, and repeats it after the commit.
 */
export function reach(key: string, session: Session, view: View): string {
  const { token, server, scriptKeys } = session;
  if (token && !clientKey(key).startsWith(token.prefix)) throw beyondPrefix(token);
  if (scriptKeys !== undefined && scriptKeys.length <= SEARCHED_MAX && scriptKeys.includes(key)) {
    view.checked.add(key);
    return key;
  }
  const { partition } = view;
  if (partition !== undefined && server.service.partitioned?.partitionOf(key) !== partition) {
    // A script that declares no key belongs to the partition of the first key that it uses.
    if (scriptKeys?.length === 0 && view.discovered === undefined) {
      const message = "The script's keys are in another partition.";
      throw refusal("many_partitions", message, { anchor: key });
    }
    const user = scriptKeys === undefined ? "command" : "script";
    throw new ReplyError(
      `${CROSS_SLOT}. The ${user} used keys in different partitions; give them the same hash tag.`,
    );
  }
  view.discover(key);
  return key;
}

/** Like `reach`, but forgets the command's other checked keys, so that a million take no memory. */
export function reachOnly(key: string, session: Session, view: View): string {
  view.checked.clear();
  return reach(key, session, view);
}
