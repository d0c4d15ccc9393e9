/** `kvnode put`: writes one key. */
import type { Command } from "commander";
import { formatDuration } from "../base/duration.ts";
import { CommandError, EXIT } from "../base/exit-code.ts";
import { confirmation, sendWrite } from "./at-leader.ts";
import { addClientOptions, type ClientOptions } from "./client-options.ts";
import { readStdin, textOf } from "./input.ts";
import { type NodeRequest, pathOfKey, withQuery } from "./node-client.ts";
import { count, printable, printLine, showKey } from "./output.ts";
import {
  hasTerms,
  headersOf,
  idempotencyKeyOption,
  ifVersionOption,
  type TermOptions,
  ttlOption,
  ttlText,
} from "./write-options.ts";

interface PutOptions extends ClientOptions, TermOptions {
  readonly string?: boolean;
  readonly jsonValue?: boolean;
  readonly raw?: boolean;
}

/** Adds the command to the program. */
export function addPut(program: Command): void {
  const command = program
    .command("put")
    .summary("write a key")
    .description(
      "Writes a key and says when the write quorum has confirmed it. VALUE is taken as JSON " +
        'where it is JSON (7, true, null, [1,2], "text"), else as a text; what begins like an ' +
        "object, an array or a quoted text but is no JSON is refused. It is sent as it was " +
        "typed, digit by digit. Where a condition does not hold nothing is written, and the " +
        "exit code is 1.",
    )
    .argument("<key>", "any text of 1 to 1,024 bytes; a key that begins with - comes behind --")
    .argument("<value>", "the value, or - to read it from the standard input")
    .option("--string", "VALUE is a text, whatever it looks like")
    .option("--json-value", "VALUE must be JSON")
    .option("--raw", "VALUE is kept byte for byte")
    .addOption(ttlOption())
    .addOption(ifVersionOption())
    .option("--if-absent", "only if there is no such key")
    .addOption(idempotencyKeyOption())
    .action(put);
  addClientOptions(command, [
    "kvnode put greeting hello",
    'kvnode put user/7 \'{"name":"Ada"}\'',
    "kvnode put zip 01234 --string",
    "kvnode put report - < report.json",
    "kvnode put photo - --raw < photo.jpg",
    "kvnode put session/7 Ada --ttl 30m --if-absent",
    "kvnode put greeting bye --if-version 1.42",
    "kvnode put -- -dash 1",
  ]);
}

async function put(key: string, value: string, options: PutOptions): Promise<void> {
  const path = pathOfKey(key);
  const headers = headersOf(options);
  const { body, shown } = await bodyOf(value, options);
  const { raw, ttl } = options;
  const query = { ...(raw && { raw: "" }), ...(raw && ttl && { ttl: ttlText(ttl) }) };
  const request: NodeRequest = { method: "PUT", path: withQuery(path, query), body, headers };
  const reply = await sendWrite(options, request, key);
  if (options.json) return;
  const expiry = ttl === undefined ? "" : ` for ${formatDuration(ttl)}`;
  printLine(
    `${showKey(key)} = ${shown}  version ${reply.body.version}${expiry}, ${confirmation(reply)}`,
  );
}

/** What to send for VALUE, and how it is shown. */
async function bodyOf(value: string, options: PutOptions) {
  const input = value === "-" ? await readStdin() : undefined;
  if (options.raw) {
    if (options.string || options.jsonValue) {
      throw new CommandError("--raw takes no other kind of value beside it.", EXIT.usage);
    }
    const body = input ?? new TextEncoder().encode(value);
    return { body, shown: count(body.length, "byte") };
  }
  const typed = input === undefined ? value : textOf(input, "The standard input");
  const text = toJsonText(typed, options);
  // An end that says "none" is refused by nodes that know no conditions.
  const { ttl } = options;
  const ends = ttl === undefined ? "null" : `"${ttlText(ttl)}"`;
  const body = `{"value":${text}${hasTerms(options) ? `,"ttl":${ends}` : ""}}`;
  return { body, shown: printable(text.length > 60 ? `${text.slice(0, 60)}…` : text) };
}

/** Shells of Windows keep the single quotes that others take away, and take the double ones. */
const IN_KEPT_QUOTES = /^'\s*(\{.*\}|\[.*\])\s*'$/s;
const QUOTES_LOST = "; its double quotes are missing: give it as a file (put KEY - < FILE)";

/** The JSON text to store for what was typed. */
export function toJsonText(
  typed: string,
  options: { readonly string?: boolean; readonly jsonValue?: boolean },
): string {
  if (options.string && options.jsonValue) {
    throw new CommandError("--string and --json-value exclude each other: give one.", EXIT.usage);
  }
  if (options.string) return JSON.stringify(typed);
  const problem = whyNotJson(typed);
  if (problem === undefined) return typed.trim();
  if (options.jsonValue || /^\s*[[{"]/.test(typed) || IN_KEPT_QUOTES.test(typed)) {
    const advice = options.jsonValue ? "" : " (to store it as a text, add --string)";
    const lost = /^\s*'?\{[^"']+'?\s*$/.test(typed) ? QUOTES_LOST : "";
    throw new CommandError(`The value is not JSON: ${problem}${advice}${lost}.`, EXIT.usage);
  }
  return JSON.stringify(typed);
}

function whyNotJson(text: string): string | undefined {
  try {
    JSON.parse(text);
    return undefined;
  } catch (error) {
    return (error as Error).message.replace(/^JSON Parse error: /, "");
  }
}
