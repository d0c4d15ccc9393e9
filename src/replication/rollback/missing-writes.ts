/** Decides which writes of an old state a newer one lacks, and formats them. This file is pure. */
import { clientKey, databaseOf } from "../../entries/databases.ts";
import { type Entry, versionOf } from "../../entries/entry.ts";
import { isInternal } from "../../entries/internal-keys.ts";
import { toJson } from "../../entries/value.ts";
import { compareVersions } from "../../entries/version.ts";
import type { Fork } from "./history.ts";

/** Returns the newer state's entry for a key that the old state wrote after the fork. */
export type Lookup = (key: string) => Entry | undefined;

/**
 * Whether the newer state may lack this client write, which is above `fork.shared`. Up to
 * `fork.last` the history cannot tell, because the sources of the election may have had gaps.
 */
export function isMissing(entry: Entry, fork: Fork, lookup: Lookup | undefined): boolean {
  if (isInternal(entry.key)) return false;
  if (lookup === undefined) return true;
  const theirs = lookup(entry.key);
  if (theirs === undefined) return entry.value !== undefined;
  const isSame =
    theirs.value === entry.value &&
    theirs.type === entry.type &&
    theirs.expiresAtMs === entry.expiresAtMs;
  const isOlder = compareVersions(versionOf(theirs), versionOf(entry)) < 0;
  return !isSame && (isOlder || entry.sequence > fork.last);
}

/** Formats an entry as a line for `kvnode import`. One that has expired counts as deleted. */
export function lineOf(entry: Entry, clockMs: number): string {
  const database = databaseOf(entry.key);
  const db = database === 0 ? "" : `,"db":${database}`;
  const key = `"key":${JSON.stringify(clientKey(entry.key))}${db}`;
  const ttlMs = Math.ceil((entry.expiresAtMs ?? Number.POSITIVE_INFINITY) - clockMs);
  if (entry.value === undefined || ttlMs <= 0) return `{${key},"deleted":true}\n`;
  const { value, raw } = toJson(entry);
  const ttl = Number.isFinite(ttlMs) ? `,"ttl":"${ttlMs}ms"` : "";
  // In JSON text, a line break can only be white space.
  return `{${key},"${raw ? "base64" : "value"}":${value.replace(/[\r\n]+/g, " ")}${ttl}}\n`;
}
