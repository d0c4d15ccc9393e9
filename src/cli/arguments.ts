/** Detects mistakes in the command line that come from shell syntax or from copy and paste. */

import { readFileSync } from "node:fs";
import type { CommanderError } from "commander";
import { UsageError } from "../base/exit-code.ts";
import { quoteGiven } from "../config/setting.ts";
import { CALLED } from "./process.ts";

/** Throws CommandError if an argument is not valid UTF-8: it would address a different key. */
export function refuseLostBytes(args: readonly string[]): void {
  const broken = args.find((arg) => arg.includes("\ufffd"));
  if (broken === undefined || areBytesText()) return;
  throw new UsageError(
    `The argument ${quoteGiven(broken)} is not valid UTF-8: set the encoding of your ` +
      "terminal or script to UTF-8.",
  );
}

/** Whether the user really typed U+FFFD. Only Linux exposes the original bytes. */
function areBytesText(): boolean {
  // The npm launcher runs on Node, which has already replaced invalid bytes with U+FFFD.
  if (process.env[CALLED] !== undefined) return false;
  try {
    new TextDecoder("utf-8", { fatal: true }).decode(readFileSync("/proc/self/cmdline"));
    return true;
  } catch {
    return false;
  }
}

/** Matches `WRITE_QUORUM=1`, which a shell treats as a variable only before the command. */
export function isAssignment(arg: string): boolean {
  return /^[A-Z_]+=/.test(arg);
}

/** Redacts tokens, secrets and passwords in URLs. */
export function withoutSecretArguments(text: string): string {
  return text
    .replace(/(--token|--peer-secret|KVNODE_TOKEN|PEER_SECRET)=[^\s']+/g, "$1=…")
    .replace(/(rediss?:\/\/)\S+@/g, "$1…@")
    .replace(/(:\/\/[^\s:/]*:)\S+@/g, "$1…@");
}

/** Commands whose arguments are arbitrary strings. */
const KEY_COMMANDS = new Set(["get", "put", "delete", "add", "settle", "watch"]);

/** Returns a hint in parentheses for rejected arguments, or an empty string. */
export function adviceFor(error: CommanderError, args: readonly string[]): string {
  if (error.code === "commander.unknownOption" && /'--token(-file)?['=]/.test(error.message)) {
    return " (there is no flag for the token: set KVNODE_TOKEN or KVNODE_TOKEN_FILE)";
  }
  const dashed = args.find((arg) => /^[\u2010-\u2015\u2212]+\w/.test(arg));
  if (dashed !== undefined) {
    const meant = dashed.replace(/^[^\w]+(\w+).*/s, "--$1");
    return ` (${quoteGiven(dashed)} starts with a typographic dash: use ${meant})`;
  }
  if (args[0] === "lock" && error.code === "commander.unknownOption" && !args.includes("--")) {
    return " (put -- before the command: kvnode lock NAME -- COMMAND)";
  }
  const takesKeys = KEY_COMMANDS.has(args[0] ?? "");
  if (error.code === "commander.unknownOption") {
    const clear = !takesKeys || error.message.includes("Did you mean");
    return clear ? "" : " (put -- before a key or value that starts with -)";
  }
  if (error.code !== "commander.excessArguments") return "";
  const variable = args.find(isAssignment);
  if (!takesKeys && variable !== undefined) {
    return ` (put ${withoutSecretArguments(variable)} before kvnode)`;
  }
  const end = args.indexOf("--");
  if (end >= 0 && args.slice(end + 1).some((arg) => arg.startsWith("--"))) {
    return " (put options before --)";
  }
  const mayNeedQuotes = takesKeys || args.some((arg) => /^--(followers|workers)$/.test(arg));
  return mayNeedQuotes ? " (quote arguments that contain spaces)" : "";
}
