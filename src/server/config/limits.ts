/** The bounds of those settings that other code checks too. */

import { formatBytes, readBytes } from "#base/text/bytes.ts";
import { FOLLOWERS_MAX } from "./address.ts";
import { NotAllowed, parseSize } from "./setting.ts";

const MIB = 1024 ** 2;

/** The lowest MAX_MEMORY: what a busy process needs without data, plus a little room for data. */
export const MEMORY_BYTES_MIN = 128 * MIB;

export function parseMaxMemory(text: string): number {
  const bytes = readBytes(text);
  if (bytes !== undefined && bytes < MEMORY_BYTES_MIN) {
    throw new NotAllowed(
      `a node needs at least ${formatBytes(MEMORY_BYTES_MIN)}; write a size such as 2GiB (a bare ` +
        "number is bytes), or leave it unset",
    );
  }
  return parseSize(MEMORY_BYTES_MIN, 65_536 * 1024 * MIB)(text);
}

export const DELAY_MS_MAX = 60_000;

/**
 * The most partitions a cluster may have. Each costs memory on every worker and a row on the
 * controller. With 1,000 workers, this still gives 65 per worker.
 */
export const PARTITIONS_MAX = 65_536;

/** A primary plus the maximum number of followers. */
export const REPLICAS_MAX = FOLLOWERS_MAX + 1;

/**
 * The highest SCRIPT_TIMEOUT. Nodes keep the link to a silent peer open for much longer than this
 * if the peer has reported being busy.
 */
export const SCRIPT_MS_MAX = 60_000;
