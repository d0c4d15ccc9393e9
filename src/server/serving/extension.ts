/** The hooks by which `kvnode redis-server` takes part in the start and the end of a node. */

import type { YoungGarbage } from "#base/memory/young-garbage.ts";
import type { Interpreter } from "#core/engine/view.ts";
import type { AcceptLink } from "#core/links/network.ts";
import type { Node } from "#core/replication/node/node.ts";
import type { NodeSettings } from "#core/replication/options.ts";
import type { RedisParts } from "../redis/session/parts.ts";
import type { Origin } from "../redis-files/records.ts";
import type { NodeStorage } from "./load-storage.ts";
import type { LoadProgress } from "./loading-port.ts";
import { removeMarks } from "./marks.ts";
import type { ProcessParts } from "./process.ts";

export interface Extension extends Pick<Interpreter, "wrote"> {
  readonly redis?: Pick<RedisParts, "persistence" | "flushedAll" | "configuration" | "syncs">;
  /** The server for which RDB files are written. */
  readonly origin?: () => Partial<Origin>;
  readonly unixClock?: NodeSettings["unixClock"];
  wrap?(storage: NodeStorage): NodeStorage;
  /** See MembershipCheckParts. */
  readonly unloadedData?: () => string | undefined;
  /** Called once the node has started. No client is served before it resolves. */
  start?(parts: ExtensionParts): Promise<void>;
  /** Called after the last write, and before the storage is closed. */
  end?(): Promise<void>;
}

export interface ExtensionParts extends Pick<ProcessParts, "stopping" | "stop" | "connections"> {
  readonly node: Node;
  readonly server: Pick<
    RedisParts,
    "service" | "libraries" | "maxValueBytes" | "budgets" | "clientLimits" | "scripts" | "transfers"
  >;
  readonly garbage: YoungGarbage;
  readonly onProgress?: ((progress: LoadProgress) => void) | undefined;
}

/** What a starting node shows to others. */
export interface Loading {
  /** The progress of the load, as a phrase. */
  progress: string;
  /** Undefined while the node loads. It accepts no links then, so the others consider it down. */
  accept?: AcceptLink | undefined;
}

/** Without `wrap`, nothing would remove the marks when a write makes them false. */
export function extendStorage(storage: NodeStorage, directory?: string, extension?: Extension) {
  if (extension?.wrap !== undefined) return extension.wrap(storage);
  if (directory !== undefined) removeMarks(directory);
  return storage;
}

/** The node has started, but counts as loading until the extension has too. */
export async function startExtension(extension: Extension, host: Loading, parts: ExtensionParts) {
  const { accept } = host;
  [host.accept, host.progress] = [undefined, "Redis's files"];
  await extension.start?.(parts);
  host.accept = accept;
}
