/**
 * A WAL or log that ends with a damaged record was usually torn by a crash. But a flipped bit looks
 * the same, and the files may then seem to be from different times. Recovery destroys the damaged
 * record, so the empty file `kvnode.torn` remembers the damage until a start has succeeded.
 */
import { existsSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { attempt } from "#base/attempt.ts";
import { syncDirectory } from "#base/files/drive.ts";
import { PRIVATE_FILE } from "#base/files/private.ts";
import type { StorageError } from "../../contracts/interfaces/storage.ts";
import { damageError, RECOVERY_ADVICE } from "./disk-error.ts";

const markIn = (directory: string) => join(directory, "kvnode.torn");

export function markTorn(directory: string): void {
  writeFileSync(markIn(directory), "", { mode: PRIVATE_FILE });
  syncDirectory(directory);
}

export function removeTornMark(directory: string): void {
  attempt(() => rmSync(markIn(directory), { force: true }));
}

/**
 * Returns the error for files that do not match. If a damaged record was seen earlier (`markTorn`),
 * losing that record could explain the mismatch, so the error says `corrupt` instead of `mismatch`.
 */
export function mismatchUnlessTorn(
  directory: string,
  problem: string,
  advice = RECOVERY_ADVICE,
): StorageError {
  return existsSync(markIn(directory))
    ? damageError("corrupt", `${problem}, or a record of the latest writes is damaged`, { advice })
    : damageError("mismatch", problem, { advice });
}
