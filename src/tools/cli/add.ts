/** `kvnode add`: increments or decrements a number. */

import { randomUUID } from "node:crypto";
import type { Command } from "commander";
import { NotAllowed } from "#server/config/setting.ts";
import { addKeyOptions, asOption, type ClientOptions } from "./client-options.ts";
import { type KeyEncoding, keyEncodingOption } from "./key-encoding.ts";
import { keyPath } from "./nodes/node-client.ts";
import { printLine, showKey, showTtl } from "./output.ts";
import {
  confirmation,
  headersOf,
  idempotencyKeyOption,
  sendWrite,
  ttlOption,
  ttlText,
  type WriteOptions,
} from "./writes.ts";

export function addAdd(program: Command): void {
  const command = program
    .command("add")
    .summary("increment or decrement a number")
    .description(
      "Adds an integer to the number stored at a key and prints the result. A missing key " +
        "counts as 0. An existing key keeps its TTL unless you pass --ttl.",
    )
    .argument("<key>", "the key (put -- before a key that starts with -)")
    .argument("[by]", "the amount to add; a negative amount subtracts", asOption(parseSummand), 1)
    .addOption(ttlOption("set a new TTL for the key"))
    .addOption(idempotencyKeyOption())
    .addOption(keyEncodingOption())
    .action(add);
  addKeyOptions(command, [
    "kvnode add visits",
    "kvnode add stock/apples -3",
    "kvnode add tries/7 --ttl 10m",
  ]);
}

function parseSummand(text: string): number {
  const number = /^[+-]?\d+$/.test(text) ? Number(text) : Number.NaN;
  if (Number.isSafeInteger(number)) return number;
  throw new NotAllowed("expected an integer below 2^53, such as 1 or -3");
}

async function add(
  key: string,
  by: number,
  options: ClientOptions & WriteOptions & KeyEncoding,
): Promise<void> {
  // If the response is lost, a retry would add twice. The key lets the user settle the request.
  const { idempotencyKey = randomUUID(), ttl } = options;
  const body = { add: by, ttl: ttlText(ttl) };
  const headers = headersOf({ idempotencyKey });
  const request = {
    method: "PATCH",
    path: keyPath(key, { keyEncoding: options.keyEncoding }),
    body,
    headers,
  } as const;
  const answer = await sendWrite(options, request, key);
  if (options.json) return;
  const { value, version, ttl: left } = answer;
  const expiry = typeof left === "string" ? `, ${showTtl(left)} left` : "";
  printLine(`${showKey(key)} = ${value}  version ${version}${expiry}, ${confirmation(answer)}`);
}
