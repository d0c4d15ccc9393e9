/**
 * What a write may ask for beside itself: a condition, a time to live, to be done only once.
 *
 * Nodes of earlier versions ignore the headers for this and would write without them. So whatever
 * has such a header also has something that those nodes refuse.
 */
import { Option } from "commander";
import { parseRequestId } from "../api/idempotency-key.ts";
import { CommandError, EXIT } from "../base/exit-code.ts";
import { NotAllowed, parseTimeout } from "../config/setting.ts";
import { asOption } from "./client-options.ts";

/** Ten years, as the nodes bound it. */
const TTL_MS_MAX = 87_600 * 3_600_000;

export interface TermOptions {
  /** In ms. */
  readonly ttl?: number;
  readonly ifVersion?: string;
  readonly ifAbsent?: boolean;
  readonly idempotencyKey?: string;
}

/** `--ttl 30s`; a bare number is seconds. */
export function ttlOption(meaning = "how long the key lives; without it, for good"): Option {
  return durationOption("--ttl <duration>", meaning);
}

/** A duration of up to ten years, in ms. */
export function durationOption(flags: string, meaning: string, leastMs = 1): Option {
  return new Option(flags, meaning).argParser(asOption(parseTimeout(leastMs, TTL_MS_MAX)));
}

/** `--if-version 1.42`. */
export function ifVersionOption(): Option {
  return new Option("--if-version <version>", "only if this version stands there").argParser(
    asOption((text) => {
      const version = /^"?(\d+\.\d+)"?$/.exec(text)?.[1];
      if (version !== undefined) return version;
      throw new NotAllowed("allowed is a version as kvnode shows it, such as 1.42");
    }),
  );
}

/** `--idempotency-key TEXT`. */
export function idempotencyKeyOption(
  meaning = "a new text for each request: the same request with the same one is done once",
): Option {
  const parse = asOption(parseIdempotencyKey);
  return new Option("--idempotency-key <text>", meaning).argParser(parse);
}

/** 1 to 64 visible ASCII characters, bare or in double quotes. */
export function parseIdempotencyKey(text: string): string {
  if (parseRequestId(text) !== undefined) return text;
  throw new NotAllowed("allowed are 1 to 64 visible characters of ASCII, such as a UUID");
}

/** Whether a write is more than a plain one. */
export function hasTerms({ ttl, ifVersion, ifAbsent, idempotencyKey }: TermOptions): boolean {
  return ifAbsent === true || [ttl, ifVersion, idempotencyKey].some((term) => term !== undefined);
}

/** The headers for the options; throws CommandError where they exclude each other. */
export function headersOf(options: TermOptions): Record<string, string> {
  const { ifVersion, ifAbsent, idempotencyKey } = options;
  if (ifAbsent && ifVersion !== undefined) {
    throw new CommandError(
      "--if-absent and --if-version exclude each other: give one.",
      EXIT.usage,
    );
  }
  return {
    ...(ifAbsent ? { "if-none-match": "*" } : {}),
    ...(ifVersion === undefined ? {} : { "if-match": `"${ifVersion}"` }),
    ...(idempotencyKey === undefined ? {} : { "idempotency-key": idempotencyKey }),
  };
}

/** A time to live as nodes read it. */
export function ttlText(ttlMs: number): string {
  return `${ttlMs}ms`;
}
