import type { NodeSettings } from "#core/replication/options.ts";
import { PLAIN_SETTINGS } from "#playground/simulation/plain-settings.ts";

const MEBIBYTE = 1024 * 1024;

/** The settings of a node or worker in the test's process. A test changes those that it needs. */
export function settingsOf(nodeId: string) {
  return {
    ...PLAIN_SETTINGS,
    nodeId,
    address: `http://${nodeId}`,
    cluster: "test",
    writeQuorum: 0,
    minDelayMs: 0,
    maxDelayMs: 0,
    replicationTimeoutMs: 2_000,
    linkQueueBytes: 16 * MEBIBYTE,
    pendingBytes: 64 * MEBIBYTE,
  } satisfies Partial<NodeSettings>;
}
