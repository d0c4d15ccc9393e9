/**
 * Redis commands that run at the leader as functions of the view, such as a script or `RENAME`.
 * The engine needs only their keys. It leaves their meaning to an interpreter (src/server/redis).
 */

import {
  BYTE_STRING,
  type ByteReader,
  type ByteWriter,
  type Codec,
  FLAG,
  FrameError,
  fields,
  listCodec,
  NAME,
  oneOf,
  optional,
  TEXT,
} from "#base/encoding/codec.ts";
import type { Acl, CalledScript, Grant, RedisCall } from "../../contracts/requests/operations.ts";
import { DATABASES } from "../../entries/keys/databases.ts";
import { absent } from "../results.ts";
import { type Handlers, KEY } from "./handler.ts";

export const KEYS = listCodec(KEY, 5);
const ARGS = listCodec(BYTE_STRING, 4);
const PROTOCOL = oneOf([2, 3]);
const SOURCE = optional(BYTE_STRING);

const TOKEN = fields<Omit<Grant, "acl">>({
  name: NAME,
  role: oneOf(["read", "write", "admin"]),
  prefix: TEXT,
});
const ACL = fields<Acl>({ commands: TEXT, hasKeys: FLAG, channels: ARGS });
/** Who has sent the call. A "user" is a token with an Acl. */
const CALLER = oneOf(["anyone", "token", "user"]);

/** Only a script needs the Acl, because the client's node has checked any other command. */
function writeGrant(to: ByteWriter, { grant, script }: RedisCall): void {
  const acl = script && grant?.acl;
  CALLER.write(to, acl ? "user" : grant ? "token" : "anyone");
  if (grant) TOKEN.write(to, grant);
  if (acl) ACL.write(to, acl);
}

function readGrant(from: ByteReader): Grant | undefined {
  const caller = CALLER.read(from);
  if (caller === "anyone") return undefined;
  const token = TOKEN.read(from);
  return caller === "user" ? { ...token, acl: ACL.read(from) } : token;
}

const DATABASE: Codec<number> = {
  write: (to, database) => to.byte(database),
  read(from) {
    const database = from.byte();
    if (database >= DATABASES) throw new FrameError("a database is out of range");
    return database;
  },
};

const SCRIPT = optional<CalledScript>({
  write(to, { sha, source, sendsSource }) {
    NAME.write(to, sha);
    SOURCE.write(to, sendsSource ? source : undefined);
  },
  read(from) {
    const sha = NAME.read(from);
    const source = SOURCE.read(from);
    return { sha, source, sendsSource: source !== undefined };
  },
});

export const CALL_HANDLERS: Handlers<RedisCall> = {
  call: {
    run(call, view) {
      const { work } = view;
      const touchedBefore = work.touchedBytes;
      const { reply, messages } = view.interpreter.run(call, view);
      work.endCommand();
      // Put a key in the result, so that the caller can tell which partition was written.
      const result = absent(call.key || (view.discovered?.values().next().value ?? ""));
      result.value = reply;
      result.type = "string";
      result.messages = messages;
      // Most replies consist of what the command has read, which is counted already.
      work.touched(Math.max(0, touchedBefore + reply.length - work.touchedBytes));
      return result;
    },
    codec: {
      write(to, call) {
        KEYS.write(to, call.keys);
        ARGS.write(to, call.args);
        FLAG.write(to, call.writes);
        PROTOCOL.write(to, call.protocol);
        DATABASE.write(to, call.database);
        SCRIPT.write(to, call.script);
        writeGrant(to, call);
        FLAG.write(to, call.pins === true);
      },
      read(from) {
        const keys = KEYS.read(from);
        return {
          do: "call",
          key: keys[0] ?? "",
          keys,
          args: ARGS.read(from),
          writes: FLAG.read(from),
          protocol: PROTOCOL.read(from),
          database: DATABASE.read(from),
          script: SCRIPT.read(from),
          grant: readGrant(from),
          pins: FLAG.read(from) || undefined,
        };
      },
    },
  },
};
