/** `kvnode settle`: finds out what became of a write whose answer was lost. */
import type { Command } from "commander";
import { CommandError, EXIT } from "../base/exit-code.ts";
import { refusalOfWrite, requestAtLeader } from "./at-leader.ts";
import { addClientOptions, asOption, type ClientOptions, clientOf } from "./client-options.ts";
import { printLine } from "./output.ts";
import { durationOption, parseIdempotencyKey, ttlText } from "./write-options.ts";

interface SettleOptions extends ClientOptions {
  /** In ms. */
  readonly age?: number;
}

/** Adds the command to the program. */
export function addSettle(program: Command): void {
  const command = program
    .command("settle")
    .summary("find out what became of a write whose answer was lost")
    .description(
      "Says for good what became of a write that had an idempotency key. Applied: exit code 0. " +
        "Void, which means that it was not done and never will be, even if it arrives later: " +
        "exit code 1. Unknown, since the key may have been forgotten: exit code 4.",
    )
    .argument("<key>", "a key that the write named")
    .argument("<idempotency-key>", "the write's own", asOption(parseIdempotencyKey))
    .addOption(
      durationOption("--age <duration>", "how long ago it was sent; makes an unknown end rarer"),
    )
    .action(settle);
  addClientOptions(command, [
    "kvnode settle visits 0d2f3a9a-1c55-4f0e-9a57-b1f6c1d27a6e",
    "kvnode settle order/7 order-7-paid --age 5s",
  ]);
}

async function settle(key: string, idempotencyKey: string, options: SettleOptions): Promise<void> {
  const { age } = options;
  const asked = { idempotencyKey, key, ...(age === undefined ? {} : { age: ttlText(age) }) };
  const request = { method: "POST", path: "/settle", body: JSON.stringify(asked) } as const;
  const reply = await requestAtLeader(clientOf(options), request);
  if (options.json) printLine(reply.text.trim());
  if (!reply.ok) throw refusalOfWrite(reply);
  const { outcome, version } = reply.body;
  if (outcome === "void") {
    throw new CommandError("Void: the write was not done, and never will be.", EXIT.no);
  }
  if (outcome !== "applied") {
    const advice = age === undefined ? "; --age may help: how long ago it was sent" : "";
    throw new CommandError(
      `Unknown: the group may have forgotten that idempotency key${advice}.`,
      EXIT.indeterminate,
    );
  }
  if (options.json) return;
  printLine(version === null ? "applied  it wrote nothing" : `applied  version ${version}`);
}
