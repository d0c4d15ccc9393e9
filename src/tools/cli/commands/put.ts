/** `kvnode put`: writes one key. */

import type { Command } from "commander";
import { whyNotJson } from "#base/encoding/json-text.ts";
import { UsageError } from "#base/process/exit-code.ts";
import { formatDuration } from "#base/text/duration.ts";
import { kvnode } from "#base/text/terms.ts";
import { nameOfInput, readInput, textOf } from "../io/input.ts";
import { count, printable, printLine, showKey } from "../io/output.ts";
import { keyPath } from "../nodes/node-client.ts";
import { addKeyOptions, type KeyOptions, keyEncodingOption } from "../options/client-options.ts";
import {
  confirmation,
  durationOption,
  headersOf,
  idempotencyKeyOption,
  ifVersionOption,
  sendWrite,
  ttlText,
  type WriteOptions,
} from "../options/writes.ts";

type PutOptions = KeyOptions & WriteOptions & ValueOptions;

interface ValueOptions {
  readonly string?: boolean;
  readonly jsonValue?: boolean;
  readonly raw?: boolean;
}

export function addPut(program: Command): void {
  const command = program
    .command("put")
    .summary("write a key")
    .description(
      "Writes a key and waits until the write quorum has confirmed it. VALUE is stored as " +
        'JSON if it is valid JSON (7, true, null, [1,2], "text"), and as a string otherwise. ' +
        "Invalid JSON that starts like an object, an array or a quoted string is rejected. " +
        "Numbers keep all their digits. If a condition fails, nothing is written and the exit " +
        "code is 1.",
    )
    .argument("<key>", "the key, 1 to 1,024 bytes (put -- before a key that starts with -)")
    .argument("<value>", "the value, or - to read it from standard input")
    .option("--string", "store VALUE as a string, even if it looks like JSON")
    .option("--json-value", "fail unless VALUE is valid JSON")
    .option("--raw", "store VALUE as raw bytes")
    .addOption(
      durationOption("--ttl <duration>", "expire the key after this time (default: never)"),
    )
    .addOption(ifVersionOption())
    .option("--if-absent", "only if the key does not exist")
    .addOption(idempotencyKeyOption())
    .addOption(keyEncodingOption())
    .action(put);
  addKeyOptions(command, [
    kvnode("put greeting hello"),
    kvnode('put user/7 \'{"name":"Ada"}\''),
    kvnode("put zip 01234 --string"),
    kvnode("put report - < report.json"),
    kvnode("put photo - --raw < photo.jpg"),
    kvnode("put session/7 Ada --ttl 30m --if-absent"),
    kvnode("put greeting bye --if-version 1.42"),
    kvnode("put -- -dash 1"),
  ]);
}

async function put(key: string, value: string, options: PutOptions): Promise<void> {
  const { raw, ttl, keyEncoding } = options;
  const headers = headersOf(options);
  const asRaw = raw && { raw: "", ttl: ttlText(ttl) };
  const path = keyPath(key, { ...asRaw, keyEncoding });
  const { body, shown } = await bodyOf(value, options);
  const answer = await sendWrite(options, { method: "PUT", path, body, headers }, key);
  if (options.json) return;
  const expiry = ttl === undefined ? "" : ` for ${formatDuration(ttl)}`;
  printLine(
    `${showKey(key)} = ${shown}  version ${answer.version}${expiry}, ${confirmation(answer)}`,
  );
}

/** Returns the request body for VALUE, and a short form for display. */
async function bodyOf(value: string, options: PutOptions) {
  const input = value === "-" ? await readInput(value) : undefined;
  if (options.raw) {
    if (options.string || options.jsonValue) {
      throw new UsageError("--raw cannot be combined with --string or --json-value.");
    }
    const body = input ?? new TextEncoder().encode(value);
    return { body, shown: count(body.length, "byte") };
  }
  const typed = input === undefined ? value : textOf(input, nameOfInput(value));
  const text = toJsonText(typed, options);
  // `"ttl":null` is part of a request's fingerprint, which must survive an upgrade of this command.
  const hasTtlField = (options.ttl ?? options.idempotencyKey) !== undefined;
  const expiry = hasTtlField ? `,"ttl":${JSON.stringify(ttlText(options.ttl) ?? null)}` : "";
  const body = `{"value":${text}${expiry}}`;
  return { body, shown: printable(text.length > 60 ? `${text.slice(0, 60)}…` : text) };
}

/**
 * Matches JSON that is still in single quotes. Unlike Unix shells, Windows shells keep single
 * quotes and strip double quotes.
 */
const IN_KEPT_QUOTES = /^'\s*(\{.*\}|\[.*\])\s*'$/s;
const QUOTES_LOST = "; its double quotes are missing: pass it as a file (put KEY - < FILE)";

export function toJsonText(typed: string, options: ValueOptions): string {
  if (options.string && options.jsonValue) {
    throw new UsageError("--string and --json-value cannot be combined: use only one.");
  }
  if (options.string) return JSON.stringify(typed);
  const problem = whyNotJson(typed);
  if (problem === undefined) return typed.trim();
  if (options.jsonValue || /^\s*[[{"]/.test(typed) || IN_KEPT_QUOTES.test(typed)) {
    const advice = options.jsonValue ? "" : " (to store it as a string, add --string)";
    const lost = /^\s*'?\{[^"']+'?\s*$/.test(typed) ? QUOTES_LOST : "";
    throw new UsageError(`The value is not JSON: ${problem}${advice}${lost}.`);
  }
  return JSON.stringify(typed);
}
