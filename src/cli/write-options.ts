/**
 * The options of a write: preconditions, TTL and idempotency key.
 *
 * Older nodes ignore the headers for these options and would write anyway. Every request with such
 * a header therefore also contains something that those nodes reject.
 */

import { Option } from "commander";
import { parseRequestId } from "../api/idempotency-key.ts";
import { UsageError } from "../base/exit-code.ts";
import { NotAllowed, parseTimeout } from "../config/setting.ts";
import { asOption } from "./client-options.ts";

/** Ten years, the same limit as on the nodes. */
const TTL_MS_MAX = 87_600 * 3_600_000;

export interface WriteOptions {
  /** In ms. */
  readonly ttl?: number;
  readonly ifVersion?: string;
  readonly ifAbsent?: boolean;
  readonly idempotencyKey?: string;
}

/** `--ttl 30s`; a bare number is seconds. */
export function ttlOption(meaning = "expire the key after this time (default: never)"): Option {
  return durationOption("--ttl <duration>", meaning);
}

/** An option for a duration of up to ten years, parsed to milliseconds. */
export function durationOption(flags: string, meaning: string, leastMs = 1): Option {
  return new Option(flags, meaning).argParser(asOption(parseTimeout(leastMs, TTL_MS_MAX)));
}

/** `--if-version 1.42`. */
export function ifVersionOption(): Option {
  return new Option("--if-version <version>", "only if the key has this version").argParser(
    asOption((text) => {
      const version = /^"?(\d+\.\d+)"?$/.exec(text)?.[1];
      if (version !== undefined) return version;
      throw new NotAllowed("expected a version, such as 1.42");
    }),
  );
}

/** `--idempotency-key TEXT`. */
export function idempotencyKeyOption(
  meaning = "a unique ID for this request, so that repeating it applies it only once",
): Option {
  const parse = asOption(parseIdempotencyKey);
  return new Option("--idempotency-key <text>", meaning).argParser(parse);
}

/** 1 to 64 visible ASCII characters, bare or in double quotes. */
export function parseIdempotencyKey(text: string): string {
  if (parseRequestId(text) !== undefined) return text;
  throw new NotAllowed("expected 1 to 64 visible ASCII characters, such as a UUID");
}

/** Whether any of these options is set. */
export function hasWriteOptions({
  ttl,
  ifVersion,
  ifAbsent,
  idempotencyKey,
}: WriteOptions): boolean {
  return (
    ifAbsent === true || [ttl, ifVersion, idempotencyKey].some((option) => option !== undefined)
  );
}

/** Returns the headers for the options. Throws CommandError if they conflict. */
export function headersOf(options: WriteOptions): Record<string, string> {
  const { ifVersion, ifAbsent, idempotencyKey } = options;
  if (ifAbsent && ifVersion !== undefined) {
    throw new UsageError("--if-absent and --if-version cannot be combined: use only one.");
  }
  return {
    ...(ifAbsent ? { "if-none-match": "*" } : {}),
    ...(ifVersion === undefined ? {} : { "if-match": `"${ifVersion}"` }),
    ...(idempotencyKey === undefined ? {} : { "idempotency-key": idempotencyKey }),
  };
}

/** Formats a TTL for the API. */
export function ttlText(ttlMs: number): string {
  return `${ttlMs}ms`;
}
