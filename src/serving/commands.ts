/** What Redis commands need on every node. A leader runs them even without a Redis port. */
import type { Peers } from "../api/peers.ts";
import type { KvService } from "../api/service.ts";
import { systemClock } from "../base/clock.ts";
import type { Logger } from "../base/log.ts";
import type { GroupNodeSettings, WorkerSettings } from "../config/settings.ts";
import { createInterpreter } from "../redis/interpreter/interpreter.ts";
import { Counts } from "../redis/parts.ts";
import { Channels } from "../redis/pubsub/channels.ts";
import { Scripts } from "../redis/scripts/scripts.ts";

export interface CommandParts {
  readonly settings: GroupNodeSettings | WorkerSettings;
  readonly service: KvService;
  readonly peers: Peers;
  readonly logger: Logger;
}

/** `server` is for the Redis port, and `interpreter` for the node's engines. */
export function createCommands({ settings, service, peers, logger }: CommandParts) {
  const parts = { ...settings, peers, logger, clock: systemClock };
  const server = {
    service,
    peers,
    counts: new Counts(),
    maxValueBytes: settings.maxValueBytes,
    scripts: new Scripts(parts),
    channels: new Channels(parts),
  };
  const partitionOf = (key: string) => service.partitioned?.partitionOf(key) ?? 0;
  return { server, interpreter: createInterpreter({ server, partitionOf }) };
}
