/** `kvnode add`: adds to a number. */
import { randomUUID } from "node:crypto";
import type { Command } from "commander";
import { NotAllowed } from "../config/setting.ts";
import { confirmation, sendWrite } from "./at-leader.ts";
import { addClientOptions, asOption, type ClientOptions } from "./client-options.ts";
import { type NodeRequest, pathOfKey } from "./node-client.ts";
import { printLine, showKey, showTtl } from "./output.ts";
import {
  headersOf,
  idempotencyKeyOption,
  type TermOptions,
  ttlOption,
  ttlText,
} from "./write-options.ts";

/** Adds the command to the program. */
export function addAdd(program: Command): void {
  const command = program
    .command("add")
    .summary("add to a number")
    .description(
      "Adds a whole number to the one that stands at a key, and prints the sum. A key that is " +
        "not there counts as 0. What stands there keeps its time to live, unless --ttl names one.",
    )
    .argument("<key>", "the key; one that begins with - comes behind --")
    .argument("[by]", "what to add; below 0 it is taken away", asOption(parseSummand), 1)
    .addOption(ttlOption("how long the key lives from now on"))
    .addOption(idempotencyKeyOption())
    .action(add);
  addClientOptions(command, [
    "kvnode add visits",
    "kvnode add stock/apples -3",
    "kvnode add tries/7 --ttl 10m",
  ]);
}

function parseSummand(text: string): number {
  const number = /^[+-]?\d+$/.test(text) ? Number(text) : Number.NaN;
  if (Number.isSafeInteger(number)) return number;
  throw new NotAllowed("allowed is a whole number below 2^53, such as 1 or -3");
}

async function add(key: string, by: number, options: ClientOptions & TermOptions): Promise<void> {
  // An answer may be lost, and a second try would add again: so the first can be settled.
  const { idempotencyKey = randomUUID(), ttl } = options;
  const request: NodeRequest = {
    method: "PATCH",
    path: pathOfKey(key),
    body: JSON.stringify({ add: by, ...(ttl === undefined ? {} : { ttl: ttlText(ttl) }) }),
    headers: headersOf({ idempotencyKey }),
  };
  const reply = await sendWrite(options, request, key);
  if (options.json) return;
  const { value, version, ttl: left } = reply.body;
  const expiry = typeof left === "string" ? `, ${showTtl(left)} left` : "";
  printLine(`${showKey(key)} = ${value}  version ${version}${expiry}, ${confirmation(reply)}`);
}
