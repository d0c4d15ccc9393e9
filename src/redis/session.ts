/** What a command on keys may know about its caller, which is a connection or a script. */
import type { Protocol } from "./reply.ts";

export interface Session {
  readonly protocol: Protocol;
  readonly database: number;
  readonly server: {
    readonly maxValueBytes: number;
    /** Key lookups by read commands that found a value, or none. */
    readonly counts: { hits: number; misses: number };
  };
}
