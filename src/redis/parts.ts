/** The dependencies of a node's Redis port. */

import type { Peers } from "../api/peers.ts";
import type { KvService, WriteMeter } from "../api/service.ts";
import type { SlowLog } from "../api/slow-log.ts";
import type { ReadStalls } from "../api/status.ts";
import type { Logger } from "../base/log.ts";
import type { Access } from "../security/access.ts";
import type { Channels } from "./pubsub/channels.ts";
import type { Notifier } from "./pubsub/notifier.ts";
import type { Scripts } from "./scripts/scripts.ts";
import type { Discovery } from "./sentinel/discovery.ts";

export interface RedisParts {
  /** Accepts any key, and forwards the request if another node is the leader. */
  readonly service: KvService;
  readonly peers: Peers;
  readonly scripts: Scripts;
  readonly channels: Channels;
  readonly notifier: Notifier;
  readonly discovery: Discovery;
  readonly counts: Counts;
  readonly meter: WriteMeter;
  readonly slowLog: SlowLog;
  readonly stalls: ReadStalls;
  readonly logger: Logger;
  /** Undefined if access control is off. */
  readonly access: Access | undefined;
  /** The executable's version. */
  readonly version: string;
  readonly port: number;
  readonly maxValueBytes: number;
  readonly maxMemoryBytes: number;
  readonly maxConnections: number;
  /** The limit on buffered commands across all clients, in bytes. */
  readonly pendingBytes: number;
  readonly durable: boolean;
  /** Called with the size of each chunk of input, and of each large reply. */
  madeGarbage(bytes: number): void;
}

/** Totals since the start, unless noted. */
export class Counts {
  connections = 0;
  refused = 0;
  commands = 0;
  /** Key lookups by read commands that found a value (`hits`) or none (`misses`). */
  hits = 0;
  misses = 0;
  receivedBytes = 0;
  sentBytes = 0;
  /** The number of clients currently blocked, in WAIT or on keys. */
  blocked = 0;
  /** The bytes currently buffered, which `pendingBytes` limits. */
  heldBytes = 0;
  /** The further bytes of commands that wait for earlier ones of their connection. */
  backlogBytes = 0;
  readonly byCommand = new Map<string, { calls: number; ms: number }>();
  /** The rate of commands between the last two calls of `sample`. */
  rate = { perSecond: 0, commands: 0, atMs: 0 };

  addCalls(name: string, calls: number, ms: number): void {
    const total = this.byCommand.get(name);
    if (total === undefined) this.byCommand.set(name, { calls, ms });
    else {
      total.calls += calls;
      total.ms += ms;
    }
  }

  sample(atMs: number): void {
    const { commands, rate } = this;
    const perMs = Math.max(0, commands - rate.commands) / (atMs - rate.atMs);
    this.rate = { perSecond: Math.round(1_000 * perMs), commands, atMs };
  }
}
