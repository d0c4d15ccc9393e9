/** What the commands that write share: preconditions, TTL, idempotency key, and sending. */

import { randomUUID } from "node:crypto";
import { Option } from "commander";
import { CommandError, UsageError } from "#base/process/exit-code.ts";
import { kvnodeAtNode } from "#base/text/terms.ts";
import { shellWord } from "#base/text/words.ts";
import { parseRequestId } from "#core/contracts/requests/idempotency-key.ts";
import { TTL_MS_MAX } from "#core/contracts/requests/transaction.ts";
import { NotAllowed, parseTimeout } from "#server/config/setting.ts";
import type { Answer, NodeRequest } from "../../client/exchange.ts";
import { printLine, printNote } from "../io/output.ts";
import { selectedDatabase } from "../nodes/database.ts";
import { IndeterminateError } from "../nodes/errors.ts";
import { requestAtLeader } from "../nodes/reach.ts";
import { refusal } from "../nodes/replies.ts";
import { asOption, type ClientOptions, clientOf } from "./client-options.ts";

export interface WriteOptions {
  /** In ms. */
  readonly ttl?: number;
  readonly ifVersion?: string;
  readonly ifAbsent?: boolean;
  readonly idempotencyKey?: string | undefined;
}

/** An option for a duration up to the longest TTL, parsed to milliseconds. */
export function durationOption(flags: string, meaning: string, leastMs = 1): Option {
  return new Option(flags, meaning).argParser(asOption(parseTimeout(leastMs, TTL_MS_MAX)));
}

export function ifVersionOption(): Option {
  return new Option("--if-version <version>", "only if the key has this version").argParser(
    asOption((text) => {
      const version = /^"?(\d+\.\d+)"?$/.exec(text)?.[1];
      if (version !== undefined) return version;
      throw new NotAllowed("expected a version, such as 1.42");
    }),
  );
}

export function idempotencyKeyOption(): Option {
  const meaning = "a unique ID for this request, so that repeating it applies it only once";
  return new Option("--idempotency-key <text>", meaning).argParser(asOption(parseIdempotencyKey));
}

/** 1 to 64 visible ASCII characters, bare or in double quotes. */
export function parseIdempotencyKey(text: string): string {
  if (parseRequestId(text) !== undefined) return text;
  throw new NotAllowed("expected 1 to 64 visible ASCII characters, such as a UUID");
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

/** Formats a duration for the API. JSON and queries leave out an undefined one. */
export function ttlText(ms: number | undefined): string | undefined {
  return ms === undefined ? undefined : `${ms}ms`;
}

/**
 * Sends a write to the leader and prints the response if --json is set. Throws if the write is
 * refused or indeterminate. `key` is any key of the write; it appears in the `kvnode settle`
 * command that the error suggests.
 */
export async function sendWrite(
  options: ClientOptions,
  request: NodeRequest,
  key: string,
): Promise<Answer> {
  const onHop = (from: string, to: string) => {
    if (!options.json) printNote(`${from} is a follower; writing to its leader ${to}.`);
  };
  const idempotencyKey = request.headers?.["idempotency-key"];
  try {
    const reply = await requestAtLeader(clientOf(options), request, onHop);
    if (options.json) printLine(reply.text.trim());
    if (!reply.ok) throw refusal(reply);
    return reply.body;
  } catch (error) {
    if (idempotencyKey === undefined || !(error instanceof IndeterminateError)) throw error;
    const doubt = `${error.problem}; the write may or may not have been applied`;
    const settle = settleCommand([key, idempotencyKey], "keyEncoding" in options);
    throw new CommandError(`${doubt}: run ${settle} to find out.`, error.exitCode);
  }
}

/**
 * Sends a write that is not idempotent. It always gets an idempotency key, so that the user can
 * find out its outcome with `kvnode settle`.
 */
export function sendOnce(options: ClientOptions & WriteOptions, request: NodeRequest, key: string) {
  const { idempotencyKey = randomUUID() } = options;
  return sendWrite(options, { ...request, headers: headersOf({ idempotencyKey }) }, key);
}

/** For example, `confirmed by 3 followers (required 3)`. */
export function confirmation({ acks, required }: Answer): string {
  return `confirmed by ${acks} follower${acks === 1 ? "" : "s"} (required ${required})`;
}

function settleCommand(args: readonly string[], isBase64: boolean): string {
  const words = ["settle"];
  if (isBase64) words.push("--key-encoding base64");
  if (selectedDatabase() !== 0) words.push(`--db ${selectedDatabase()}`);
  const quoted = args.map(shellWord).join(" ");
  const looksLikeFlag = args.some((arg) => arg.startsWith("-"));
  return looksLikeFlag ? `${kvnodeAtNode(...words)} -- ${quoted}` : kvnodeAtNode(...words, quoted);
}
