/** Where an import sends its entries. */

import { printNote } from "../io/output.ts";
import { type ClientOptions, clientOf } from "../options/client-options.ts";
import { BulkWriter } from "../transfer/bulk-writer.ts";

export interface WriterOptions extends ClientOptions {
  readonly dryRun?: boolean;
  /** Whether --node or KVNODE_URL is set. */
  readonly hasNode?: boolean;
}

/**
 * Whether this is a dry run without --node. Users also run one before they replace Redis with
 * `kvnode redis-server`, so its notes must not assume that an import follows.
 */
export function isDryRunWithoutNode({ dryRun = false, hasNode = false }: WriterOptions): boolean {
  return dryRun && !hasNode;
}

/** Undefined for a dry run that has no node to check the entries. */
export async function writerFor(options: WriterOptions): Promise<BulkWriter | undefined> {
  if (isDryRunWithoutNode(options)) return undefined;
  const { dryRun } = options;
  return BulkWriter.at(clientOf(options), { distinct: true, dryRun }).catch((error: Error) => {
    if (!dryRun) throw error;
    return void printNote(`The node's limits were not checked. ${error.message}`);
  });
}
