/** What the Redis port of a node is made from. */
import type { KvService, WriteMeter } from "../api/service.ts";
import type { Logger } from "../base/log.ts";
import type { Access } from "../security/access.ts";

export interface RedisParts {
  /** Takes any key, and sends it on where another node leads. */
  readonly service: KvService;
  readonly meter: WriteMeter;
  readonly logger: Logger;
  /** Undefined where everybody gets in. */
  readonly access: Access | undefined;
  /** Of the executable. */
  readonly version: string;
  readonly port: number;
  readonly maxValueBytes: number;
  readonly maxConnections: number;
  /** Of what all clients together have sent and is not carried out yet. */
  readonly pendingBytes: number;
  readonly durable: boolean;
}
