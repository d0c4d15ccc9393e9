/** Answers to transactions as JSON text, with the values as they were sent. */
import type { Result, TransactionAnswer } from "../../api/transaction.ts";
import { formatDuration } from "../../base/duration.ts";
import type { ReadEntry } from "../../entries/sealed-value.ts";
import { formatVersion, type Version } from "../../entries/version.ts";
import { quote } from "./answers.ts";

/** `"value": …` or `"base64": …` of what stands; raw bytes are kept as their base64. */
export function valueField({ value, raw }: { readonly value?: string | undefined; raw?: true }) {
  return `"${raw ? "base64" : "value"}":${value ?? "null"}`;
}

/** From here on a time to live is told in whole seconds. */
const IN_SECONDS_MS = 10_000;

/** `,"ttl":"30s"`, or nothing where there is no end. */
export function ttlField({ ttlMs }: Pick<ReadEntry, "ttlMs">): string {
  if (ttlMs === undefined) return "";
  // The nearest second: for a follower the end may be some milliseconds later than for its leader.
  const shownMs = ttlMs > IN_SECONDS_MS ? Math.round(ttlMs / 1_000) * 1_000 : Math.ceil(ttlMs);
  return `,"ttl":"${formatDuration(shownMs)}"`;
}

/** A version as clients write it; null where there is none. */
export function versionText(version: Version | null): string {
  return version === null ? "null" : `"${formatVersion(version)}"`;
}

/** Who confirmed what: the end of each answer to a write. */
export function confirmedFields({ acks, required }: TransactionAnswer, node: string): string {
  return `"acks":${acks},"required":${required},"node":${node}`;
}

/** What stands after an operation; only the version where it was put, since the client has it. */
export function resultText(result: Result): string {
  const { key, version, value, existed } = result;
  const valueText = value === undefined ? "" : `${valueField(result)},`;
  const was = existed === undefined ? "" : `,"existed":${existed}`;
  const about = `${versionText(version)}${ttlField(result)}${was}`;
  return `{"key":${quote(key)},${valueText}"version":${about}}`;
}
