/** MEMORY USAGE: a key's share of the data that MAX_MEMORY limits. */
import { utf8Length } from "../../base/utf8.ts";
import { bodyLength } from "../../entries/body.ts";
import { memoryOfMembers } from "../../entries/collections/metadata.ts";
import { ENTRY_BYTES, EXPIRY_INDEX_BYTES } from "../../entries/replica.ts";
import { isCollection } from "../../entries/value.ts";
import { toInteger, toKey } from "../arguments.ts";
import type { Commands, Plan } from "../client.ts";
import { syntaxError } from "../errors.ts";
import type { Args } from "../parser.ts";
import { integer, nil } from "../reply.ts";
import type { Session } from "../session.ts";

export const MEMORY: Commands = {
  "memory|usage": { kind: "plan", arity: -3, needs: "read", keys: [2, 2, 1], plan: usage },
};

function usage(args: Args, session: Session): Plan {
  // SAMPLES is checked as in Redis, but the size is known without sampling.
  for (let at = 3; at < args.length; at += 2) {
    const [option, count] = [args[at]?.toUpperCase(), args[at + 1]];
    if (option !== "SAMPLES" || count === undefined || toInteger(count) < 0) throw syntaxError();
  }
  const key = toKey(args[2], session);
  return {
    operations: [{ do: "get", key }],
    reply([{ value, type, ttlMs } = {}]) {
      if (value === undefined) return nil(session.protocol);
      const expires = ttlMs !== undefined;
      const body = bodyLength({ key, value, type, ...(expires && { expiresAtMs: ttlMs }) });
      const members = isCollection(type) ? memoryOfMembers(value) : 0;
      return integer(
        ENTRY_BYTES + utf8Length(key) + body + members + (expires ? EXPIRY_INDEX_BYTES : 0),
      );
    },
  };
}
