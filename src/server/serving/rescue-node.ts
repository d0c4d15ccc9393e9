/** The rescue of a single node, a member or a worker: a backup of the replicas in its memory. */
import { open } from "node:fs/promises";
import { KvError } from "#base/errors.ts";
import type { Logger } from "#base/logging/log.ts";
import type { YoungGarbage } from "#base/memory/young-garbage.ts";
import { UNSTOPPABLE } from "#base/scheduling/time-slice.ts";
import { kvnode } from "#base/text/terms.ts";
import { shellWord } from "#base/text/words.ts";
import type { KvService } from "#core/contracts/interfaces/service.ts";
import { StorageError } from "#core/contracts/interfaces/storage.ts";
import type { Node } from "#core/replication/node/node.ts";
import type { CommonSettings } from "../config/settings.ts";
import type { Extension } from "./extension.ts";
import { nodeFlagOf } from "./file-guard.ts";
import type { NodeStorage } from "./load-storage.ts";
import { Rescue, type RescueFormat } from "./rescue.ts";

interface Parts {
  readonly settings: CommonSettings;
  readonly served: { readonly node: Node; readonly service: KvService };
  readonly storage: NodeStorage;
  readonly extension?: Extension | undefined;
  readonly garbage: YoungGarbage;
  readonly logger: Logger;
}

/** Returns undefined for a node in memory. */
export function createRescue(parts: Parts): Rescue | undefined {
  const { settings, served, storage, extension, logger } = parts;
  if (settings.dataDirectory === undefined) return undefined;
  return new Rescue({
    directory: extension?.rescueDirectory ?? settings.dataDirectory,
    nodeId: settings.nodeId,
    logger,
    findLoss: () => storage.checkFiles?.(),
    dataBytes: () => rescuableBytes(served.node),
    format: () => extension?.rescueFormat?.() ?? asBackup(parts),
  });
}

function asBackup(parts: Parts): RescueFormat {
  const { node } = parts.served;
  const nodeFlag = nodeFlagOf(parts.settings);
  return {
    suffix: ".kvbackup",
    write: (path) => write(path, parts),
    howToLoad: (path) =>
      "Copy it to a safe place before you empty any directory. " +
      (node.settings.role === "worker"
        ? "The file has only this worker's partitions. If no other worker has them, load it into " +
          `an empty single node with \`${kvnode("restore", shellWord(path))}\`, and copy the ` +
          `keys into a new cluster with \`${kvnode("export")}\` and \`${kvnode("import")}\`.`
        : "If no other node has the data, start this node on an empty directory, and run " +
          `\`${kvnode("restore", shellWord(path), nodeFlag)}\`.`),
  };
}

/** The memory of the replicas that have data. Undefined if none has. */
function rescuableBytes({ groups }: Node): number | undefined {
  const filled = [...groups.values()].filter(({ reads }) => reads.rescue() !== undefined);
  return filled.length > 0 ? filled.reduce((sum, it) => sum + it.replica.bytes, 0) : undefined;
}

async function write(path: string, { served, garbage }: Parts): Promise<void> {
  const { node, service } = served;
  const { clock, groups } = node;
  const { scheduler } = clock;
  // A node without an HTTP port saves memory by not loading these modules at its start.
  const { ownBackup } = await import("../http/kv/backup-local.ts");
  const { BackupText } = await import("../http/kv/backup-text.ts");
  const source = ownBackup(service, [...groups.keys()]);
  const parts = { service, clock, scheduler, madeGarbage: (bytes: number) => garbage.made(bytes) };
  const text = new BackupText(source, parts, scheduler.slice(UNSTOPPABLE));
  await using file = await open(path, "a");
  try {
    const partial = source.isPartial === true;
    for await (const bytes of text.stream({ stale: true, ...(partial && { partial }) }))
      await file.appendFile(bytes);
  } catch (error) {
    // The stream ends without a reason if a replica has become unreadable.
    if (error !== undefined && !(error instanceof KvError)) throw error;
    throw new StorageError("the data changed too much meanwhile");
  }
}
