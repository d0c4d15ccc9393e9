/** Refuses the writes whose entries an earlier release would misread. */

import { KvError, refusal } from "#base/errors.ts";
import { hasFieldTtls } from "../../contracts/check-load.ts";
import { hasBinaryKey } from "../../contracts/keys.ts";
import { TOUCHED_BYTES_MAX, type Transaction } from "../../contracts/transaction.ts";
import { databaseOf } from "../../entries/databases.ts";
import type { Write } from "../../entries/entry.ts";
import { isCollection, toJson } from "../../entries/value.ts";

/** Throws `upgrade_first` unless 0.2 can store all of these writes. */
export function checkOldFeatures(writes: readonly Write[]): void {
  if (writes.some(({ key }) => databaseOf(key) !== 0)) {
    throw needsUpgrade("Databases other than 0", "0.3");
  }
  if (writes.some(({ type }) => isCollection(type))) throw needsUpgrade("Collections", "0.3");
  // Their frames carry bytes as JSON, which can be several times as large.
  if (writes.reduce((sum, write) => sum + jsonBytesOf(write), 0) > TOUCHED_BYTES_MAX) {
    throw needsUpgrade("Writes of this size", "0.3");
  }
}

function jsonBytesOf({ value = "", type }: Write): number {
  return type === undefined ? value.length : toJson({ value, type }).value.length;
}

/** Throws `upgrade_first` unless 0.3 can store all of these keys. */
export function checkOldKeys(keys: readonly string[]): void {
  if (hasBinaryKey(keys)) throw binaryKeysNeedUpgrade();
}

export function binaryKeysNeedUpgrade(): KvError {
  return needsUpgrade("Keys that are empty, binary or longer than 1,024 bytes");
}

export function comparisonsNeedUpgrade(): KvError {
  return needsUpgrade("IFEQ, IFNE and DELIFEQ", "0.6");
}

/** Undefined if a leader that runs 0.5 can decode the transaction. */
export function refusalBelowLevel4({ operations }: Transaction): KvError | undefined {
  if (operations.some(hasFieldTtls)) return needsUpgrade("Hash fields with a TTL", "0.6");
  return operations.some((it) => it.do === "compare") ? comparisonsNeedUpgrade() : undefined;
}

export function isUpgradeFirst(error: unknown): boolean {
  return error instanceof KvError && error.code === "upgrade_first";
}

/** `feature` is a plural, and `release` is the one that added it. */
export function needsUpgrade(feature: string, release = "0.4"): KvError {
  return refusal(
    "upgrade_first",
    `${feature} need ${release} or later on every node; upgrade or start the remaining nodes.`,
  );
}
