/** The calls that carry a flush to a partition's leader, and what the leader does with them. */

import { KvError, refusal } from "#base/errors.ts";
import { flush } from "#core/engine/flush/flush.ts";
import type { View } from "#core/engine/view.ts";
import { FLUSH_KEY } from "#core/entries/flush-entry.ts";
import { ALL_DATABASES } from "#core/entries/keys/databases.ts";
import { storedPrefix } from "#core/entries/keys/internal-keys.ts";
import type { Args } from "../../resp/parser.ts";
import type { Reply } from "../../resp/reply.ts";
import type { Session } from "../../session/client.ts";
import type { Found } from "../../session/keyspace.ts";

/** The options after the command's name in a flush call. */
export const FLUSH_OPTIONS = {
  /**
   * Allows a flush entry, which hides the keys until a background sweep has deleted them. Two
   * limits follow, up to which the keys are deleted at once, without a flush entry. The first
   * applies if the reply would wait for the sweep, and the second if it would not. The text is
   * part of the protocol between nodes.
   */
  mayHide: "MAYMARK",
  /** Flushes nothing, and only asks whether a sweep is still deleting flushed keys. */
  poll: "POLL",
} as const;

/**
 * The results of a flush that has only hidden its keys. After SWEEPING, the caller must wait until
 * the background sweep has deleted them. After HIDDEN, it may reply at once.
 */
const SWEEPING = "sweeping";
const HIDDEN = "hidden";

/** Runs a flush at the leader. The result is for `isSweeping` or `mayReplyEarly`. */
export function evaluateFlush(args: Args, session: Session, view: View): Reply {
  const [name = "", option, keysMax, earlyKeysMax] = args;
  if (option === FLUSH_OPTIONS.poll) {
    return view.getInternal(FLUSH_KEY) && view.sweep?.isRunning ? SWEEPING : "";
  }
  // A token with a prefix removes only its own keys.
  const own = session.token?.prefix ?? "";
  const prefixes = databasesOf(name, session).map((database) => storedPrefix(database, own));
  if (option === FLUSH_OPTIONS.mayHide) {
    // A flush of a key prefix must wait for the sweep before it replies. No replica counts the keys
    // that remain after such a flush, so key counts are wrong until the sweep ends.
    const isEarly = own === "" && view.sweep?.allowsEarlyReply;
    if (!flush(view, prefixes, Number(isEarly ? earlyKeysMax : keysMax))) return "";
    return isEarly ? HIDDEN : SWEEPING;
  }
  try {
    for (const prefix of prefixes) view.deleteAll(prefix);
  } catch (error) {
    throw error instanceof KvError && error.code === "too_large" ? tooLarge() : error;
  }
  return "";
}

/** Replaces the limit's own error, whose advice to split the request does not fit a flush. */
function tooLarge(): KvError {
  return refusal(
    "too_large",
    "There are too many keys to flush inside MULTI or a script, so nothing was changed; send the " +
      "flush by itself.",
  );
}

export function isSweeping([found]: readonly Found[]): boolean {
  return found?.value === SWEEPING;
}

export function mayReplyEarly([found]: readonly Found[]): boolean {
  return found?.value === HIDDEN;
}

function databasesOf(name: string, { database }: Session): readonly number[] {
  return name === "FLUSHDB" ? [database] : ALL_DATABASES;
}
