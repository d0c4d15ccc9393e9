/** The hooks by which `kvnode redis-server` takes part in the start and the end of a node. */

import type { YoungGarbage } from "#base/memory/young-garbage.ts";
import type { Interpreter } from "#core/engine/interpreter.ts";
import type { AcceptLink } from "#core/links/network.ts";
import type { Node } from "#core/replication/node/node.ts";
import type { OldClock } from "#core/storage/migrations/clock-origin.ts";
import type { RedisParts } from "../redis/session/parts.ts";
import type { Origin } from "../redis-files/records.ts";
import { removeFlagFiles } from "./flag-files.ts";
import type { NodeStorage } from "./load-storage.ts";
import type { LoadProgress } from "./loading-port.ts";
import type { ProcessParts } from "./process.ts";
import type { Rescue, RescueFormat } from "./rescue.ts";

export interface Extension extends Pick<Interpreter, "wrote"> {
  readonly redis?: Pick<RedisParts, "persistence" | "flushedAll" | "configuration" | "syncs">;
  /** Describes the Redis or Valkey version that the RDB files must suit. */
  readonly origin?: () => Partial<Origin>;
  readonly unixClock?: OldClock;
  /** How many copies of the data one save writes. */
  readonly savedCopies?: number;
  wrap?(storage: NodeStorage): NodeStorage;
  /**
   * Returns advice for the operator if there are Redis files that have not been loaded. Starting a
   * new, empty group would hide their data.
   */
  readonly unloadedData?: () => string | undefined;
  /** Returns advice for a node whose files in use are lost, if the usual advice does not apply. */
  readonly adviceOnLoss?: () => string | undefined;
  /** The folder for rescued data, if the extension may move the data directory away. */
  readonly rescueDirectory?: string | undefined;
  /** Returns the format for rescued data, if a backup does not suit. */
  readonly rescueFormat?: () => RescueFormat | undefined;
  /** Whether data that is only in memory must be saved, once `end` has run. The default is true. */
  readonly wantsRescue?: () => boolean;
  /** Called once the node has started. No client is served before it resolves. */
  start?(parts: ExtensionParts): Promise<void>;
  /** Called after the last write, and before the storage is closed. */
  end?(): Promise<void>;
}

export interface ExtensionParts extends Pick<ProcessParts, "stopping" | "stop" | "connections"> {
  readonly node: Node;
  readonly server: Pick<
    RedisParts,
    | "service"
    | "libraries"
    | "maxValueBytes"
    | "budgets"
    | "clientLimits"
    | "scripts"
    | "transfers"
    | "discovery"
  >;
  readonly garbage: YoungGarbage;
  /** Undefined for a node in memory. */
  readonly rescue: Rescue | undefined;
  readonly onProgress?: ((progress: LoadProgress) => void) | undefined;
}

/** The state of a starting node, as its port reports it to clients and peers. */
export interface Loading {
  /** The progress of the load, as a phrase. */
  progress: string;
  /** Accepts a link. Undefined while the node loads, so that its peers consider it down. */
  accept?: AcceptLink | undefined;
}

/**
 * Applies the extension's `wrap` to the storage. If there is no `wrap`, this removes the flag
 * files of `kvnode redis-server` instead. The next write would make them wrong, and nothing
 * else would remove them.
 */
export function extendStorage(storage: NodeStorage, directory?: string, extension?: Extension) {
  if (extension?.wrap !== undefined) return extension.wrap(storage);
  if (directory !== undefined) removeFlagFiles(directory);
  return storage;
}

/**
 * Starts the extension. The node is already running, but it reports that it is loading until the
 * extension has started.
 */
export async function startExtension(extension: Extension, host: Loading, parts: ExtensionParts) {
  const { accept } = host;
  [host.accept, host.progress] = [undefined, "Redis's files"];
  await extension.start?.(parts);
  host.accept = accept;
}
