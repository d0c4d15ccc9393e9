/** A queue on a consumer group. One request adds, reads and acknowledges an entry. */
import { type Codec, SERVED } from "../protocol.ts";
import { type RedisOptions, redis, toCommand, waitCommand } from "./redis.ts";

const [STREAM, GROUP] = ["tasks", "workers"];
/** More than there can be connections, so that no entry is trimmed before it is read. */
const LENGTH = "10000";
const ENTRY_ID = /^\d+-\d+/m;

export function consumerRequests(value: string, options: RedisOptions) {
  const wait = waitCommand(options);
  const encode = (...words: string[]) => Buffer.from(toCommand(...words) + wait);
  const add = encode("XADD", STREAM, "MAXLEN", "~", LENGTH, "*", "field", value);
  let consumers = 0;
  const codec = (): Codec => {
    const name = `consumer${consumers++}`;
    const read = encode("XREADGROUP", "GROUP", GROUP, name, "COUNT", "1", "STREAMS", STREAM, ">");
    const replies = redis({ replicas: options.replicas }).codec();
    let sent: Uint8Array | undefined;
    let outgoing: Uint8Array | undefined;
    let text = "";
    const prepare = (request: Uint8Array) => {
      [sent, text] = [request, ""];
      return replies.prepare?.(request) ?? request;
    };
    return {
      prepare,
      feed(chunk) {
        text += chunk.toString("latin1");
        const answer = replies.feed(chunk);
        if (answer !== SERVED) return answer;
        if (sent !== add && sent !== read) {
          if (text.startsWith(":1\r")) return SERVED;
          return { status: 0, body: "the entry was not pending", last: false, failure: "wrong" };
        }
        const acknowledge = () => encode("XACK", STREAM, GROUP, ENTRY_ID.exec(text)?.[0] ?? "");
        outgoing = prepare(sent === add ? read : acknowledge());
        return undefined;
      },
      takeOutgoing() {
        const taken = outgoing;
        outgoing = undefined;
        return taken;
      },
    };
  };
  const setup = [["XGROUP", "CREATE", STREAM, GROUP, "$", "MKSTREAM"]];
  return { setup, codec, request: () => add };
}
