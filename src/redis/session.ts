/** What a command on keys may know about its caller, which is a connection or a script. */
import type { Grant } from "../api/operations.ts";
import type { RedisParts } from "./parts.ts";
import type { Protocol } from "./reply.ts";

export interface Session {
  readonly protocol: Protocol;
  readonly database: number;
  readonly token: Grant | undefined;
  readonly server: Pick<RedisParts, "scripts" | "channels" | "maxValueBytes" | "counts">;
}
