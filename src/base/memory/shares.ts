/** How much memory requests may hold besides the data. See DESIGN.md. */

const MIB = 1024 ** 2;

export interface ShareSettings {
  /** Unlimited by default. */
  readonly maxMemoryBytes?: number | undefined;
  readonly maxValueBytes: number;
  /** By default a sixteenth of MAX_MEMORY, and at most 64 MiB. */
  readonly pendingBytes: number;
  readonly scriptMemoryBytes?: number;
}

/** The shares in bytes. By default, they add up to at most MAX_MEMORY / 4 + SCRIPT_MEMORY. */
export function memorySharesOf(settings: ShareSettings) {
  const { maxMemoryBytes = Number.POSITIVE_INFINITY, maxValueBytes, pendingBytes } = settings;
  const sixteenth = maxMemoryBytes / 16;
  return {
    input: Math.max(Math.min(sixteenth, 512 * MIB), pendingBytes),
    /** The leaders enforce it themselves, because they know what waits for a quorum. */
    writes: pendingBytes,
    // An overwrite that returns the old value touches two of the largest values.
    replies: MIB * Math.ceil(Math.max(sixteenth, 16 * MIB, 2 * maxValueBytes) / MIB),
    messages: pendingBytes,
    scripts: settings.scriptMemoryBytes ?? 0,
  };
}

/** What the one request that is running may use. Even a full node needs some to be emptied. */
export function workBytesOf(maxMemoryBytes: number, freeBytes: number): number {
  return Math.max(64 * MIB, freeBytes + maxMemoryBytes / 8);
}

/** Traffic between nodes counts toward its sender's shares. This limit is for when that fails. */
export function peerBytesOf(settings: Pick<ShareSettings, "maxMemoryBytes">): number {
  return Math.min(256 * MIB, Math.max(64 * MIB, (settings.maxMemoryBytes ?? 1024 * MIB) / 4));
}
