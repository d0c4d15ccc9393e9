/** What a command on keys may know about its caller, which is a connection or a script. */
import type { Grant } from "../api/operations.ts";
import type { Channels } from "./pubsub/channels.ts";
import type { Protocol } from "./reply.ts";
import type { Scripts } from "./scripts/scripts.ts";

export interface Session {
  readonly protocol: Protocol;
  readonly database: number;
  readonly token: Grant | undefined;
  readonly server: {
    readonly scripts: Scripts;
    readonly channels: Channels;
    readonly maxValueBytes: number;
    /** Key lookups by read commands that found a value, or none. */
    readonly counts: { hits: number; misses: number };
  };
}
