/**
 * Overwrites a file in place and syncs each write. Where possible it bypasses the page cache
 * (O_DIRECT), so one system call writes and syncs, with no copy and no search for dirty pages. That
 * saves a fifth of a commit's CPU time and a tenth of its latency.
 */

import { ptr } from "bun:ffi";
import { closeSync, constants, ftruncateSync, writeSync } from "node:fs";
import { own, syncData } from "#base/files/drive.ts";
import { PRIVATE_FILE } from "#base/files/private.ts";
import { openFile } from "#base/net/open-files.ts";
import { hasCode } from "#base/tolerate.ts";

/** O_DIRECT requires file offsets, lengths and memory addresses to be multiples of this. */
export const BLOCK_BYTES = 512;

/** Allocates a zeroed buffer that is aligned for O_DIRECT. */
export function allocateAligned(bytes: number): Buffer {
  const buffer = Buffer.from(new ArrayBuffer(bytes + BLOCK_BYTES));
  const beyond = Number(ptr(buffer)) % BLOCK_BYTES;
  const start = beyond === 0 ? 0 : BLOCK_BYTES - beyond;
  return buffer.subarray(start, start + bytes);
}

/** A file that is written, but never read, while it is open. */
export class DirectFile {
  readonly #handle: number;
  readonly #direct: boolean;

  /** Creates or truncates the file. */
  constructor(path: string) {
    const direct = openDirect(path);
    this.#direct = direct !== undefined;
    this.#handle = direct ?? openFile(path, "w", PRIVATE_FILE);
  }

  /** Returns once the bytes are durable. Their length and position must be whole blocks. */
  write(bytes: Uint8Array, position: number): void {
    own.write(this.#handle, bytes, position);
    if (!this.#direct) syncData(this.#handle);
  }

  /** Shortens the file. This need not be durable. */
  truncate(bytes: number): void {
    ftruncateSync(this.#handle, bytes);
  }

  close(): void {
    closeSync(this.#handle);
  }
}

/** Returns undefined if the file system lacks O_DIRECT or the disk needs larger blocks. */
function openDirect(path: string): number | undefined {
  const { O_CREAT, O_TRUNC, O_WRONLY, O_DIRECT, O_DSYNC } = constants;
  if (O_DIRECT === undefined) return undefined;
  let handle: number | undefined;
  try {
    handle = openFile(path, O_CREAT | O_TRUNC | O_WRONLY | O_DIRECT | O_DSYNC, PRIVATE_FILE);
    const block = allocateAligned(BLOCK_BYTES);
    writeSync(handle, block, 0, BLOCK_BYTES, BLOCK_BYTES);
    return handle;
  } catch (error) {
    if (handle !== undefined) closeSync(handle);
    if (hasCode(error, ["EINVAL"])) return undefined;
    throw error;
  }
}
