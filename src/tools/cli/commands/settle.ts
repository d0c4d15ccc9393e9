/** `kvnode settle`: finds out whether a write was applied after its response was lost. */

import type { Command } from "commander";
import { CommandError, EXIT } from "#base/process/exit-code.ts";
import { kvnode } from "#base/text/terms.ts";
import { pathWith } from "../../client/keys.ts";
import { printLine } from "../io/output.ts";
import { requestAtLeader } from "../nodes/reach.ts";
import { refusal } from "../nodes/replies.ts";
import {
  addKeyOptions,
  asOption,
  clientOf,
  type KeyOptions,
  keyEncodingOption,
} from "../options/client-options.ts";
import { durationOption, parseIdempotencyKey, ttlText } from "../options/writes.ts";

interface SettleOptions extends KeyOptions {
  /** In ms. */
  readonly age?: number;
}

export function addSettle(program: Command): void {
  const command = program
    .command("settle")
    .summary("find out whether an indeterminate write was applied")
    .description(
      "Determines the final outcome of a write that had an idempotency key. Exit code 0 " +
        "means applied. Exit code 1 means void: the write was not applied and never will be, " +
        "even if it arrives later. Exit code 4 means unknown, because the idempotency key may " +
        "have expired.",
    )
    .argument("<key>", "any key of the write")
    .argument("<idempotency-key>", "the write's idempotency key", asOption(parseIdempotencyKey))
    .addOption(
      durationOption(
        "--age <duration>",
        "how long ago the write was sent; makes an unknown result less likely",
      ),
    )
    .addOption(keyEncodingOption())
    .action(settle);
  addKeyOptions(command, [
    kvnode("settle visits 0d2f3a9a-1c55-4f0e-9a57-b1f6c1d27a6e"),
    kvnode("settle order/7 order-7-paid --age 5s"),
  ]);
}

async function settle(key: string, idempotencyKey: string, options: SettleOptions): Promise<void> {
  const { age } = options;
  const body = { idempotencyKey, key, age: ttlText(age) };
  const path = pathWith("/settle", { keyEncoding: options.keyEncoding });
  const request = { method: "POST", path, body } as const;
  const reply = await requestAtLeader(clientOf(options), request);
  if (options.json) printLine(reply.text.trim());
  if (!reply.ok) throw refusal(reply);
  const { outcome, version } = reply.body;
  if (outcome === "void") {
    throw new CommandError("Void: the write was not applied, and never will be.");
  }
  if (outcome !== "applied") {
    const advice =
      age === undefined ? "; try again with --age, the time since the write was sent" : "";
    throw new CommandError(
      `Unknown: that idempotency key may have expired${advice}.`,
      EXIT.indeterminate,
    );
  }
  if (options.json) return;
  printLine(version === null ? "applied  nothing was written" : `applied  version ${version}`);
}
