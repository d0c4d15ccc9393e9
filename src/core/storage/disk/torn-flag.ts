/**
 * A WAL or log that ends with a damaged record was usually torn by a crash. But a flipped bit looks
 * the same, and the files may then seem to be from different times. Recovery destroys the damaged
 * record, so the empty file `kvnode.torn` remembers the damage until a start has succeeded.
 */

import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { syncDirectory } from "#base/files/drive.ts";
import { PRIVATE_FILE } from "#base/files/private.ts";
import { isPresent, removeIfPossible } from "#base/tolerate.ts";
import type { StorageError } from "../../contracts/interfaces/storage.ts";
import { damageError, RECOVERY_ADVICE } from "./disk-error.ts";
import { withAdvice } from "./refused-access.ts";

const flagFileIn = (directory: string) => join(directory, "kvnode.torn");

export function setTornFlag(directory: string): void {
  writeFileSync(flagFileIn(directory), "", { mode: PRIVATE_FILE });
  syncDirectory(directory);
}

/** A flag file that stays only makes a later start more careful. */
export function removeTornFlag(directory: string): void {
  removeIfPossible(flagFileIn(directory));
}

/**
 * Returns the error for files that do not match. If a damaged record was seen earlier
 * (`setTornFlag`), losing that record could explain the mismatch, so the error says `corrupt`
 * instead of `mismatch`.
 */
export function mismatchUnlessTorn(
  directory: string,
  problem: string,
  advice = RECOVERY_ADVICE,
): StorageError {
  const flagFile = flagFileIn(directory);
  return withAdvice(() => isPresent(flagFile), { directory, what: `${flagFile} can't be read` })
    ? damageError("corrupt", `${problem}, or a record of the latest writes is damaged`, { advice })
    : damageError("mismatch", problem, { advice });
}
