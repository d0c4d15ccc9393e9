/** Checks and advice for the arguments as a whole, as shells and copied pages hand them over. */
import { readFileSync } from "node:fs";
import type { CommanderError } from "commander";
import { CommandError, EXIT } from "../base/exit-code.ts";
import { quoteGiven } from "../config/setting.ts";
import { CALLED } from "./self-command.ts";

/** Throws CommandError where an argument has lost bytes: it would name another key. */
export function refuseLostBytes(args: readonly string[]): void {
  const broken = args.find((arg) => arg.includes("\ufffd"));
  if (broken === undefined || areBytesText()) return;
  throw new CommandError(
    `The argument ${quoteGiven(broken)} is not UTF-8 text: ` +
      "set the terminal, or the script's file, to UTF-8.",
    EXIT.usage,
  );
}

/** Whether somebody typed the sign for lost bytes itself; only Linux shows the bytes. */
function areBytesText(): boolean {
  // Node has passed the arguments on, with that sign for what it could not read.
  if (process.env[CALLED] !== undefined) return false;
  try {
    new TextDecoder("utf-8", { fatal: true }).decode(readFileSync("/proc/self/cmdline"));
    return true;
  } catch {
    return false;
  }
}

/** `WRITE_QUORUM=1`, which a shell takes for a variable only before the command. */
export function isAssignment(arg: string): boolean {
  return /^[A-Z_]+=/.test(arg);
}

/** The text without what was typed as a secret, or as the password in a URL. */
export function withoutSecretArguments(text: string): string {
  return text
    .replace(/(--token|--peer-secret|KVNODE_TOKEN|PEER_SECRET)=[^\s']+/g, "$1=…")
    .replace(/(rediss?:\/\/)\S+@/g, "$1…@")
    .replace(/(:\/\/[^\s:/]*:)\S+@/g, "$1…@");
}

/** Commands whose arguments are any text. */
const OF_KEYS = new Set(["get", "put", "delete", "add", "settle", "watch"]);

/** What was probably meant by arguments that are refused, in brackets; else an empty text. */
export function adviceFor(error: CommanderError, args: readonly string[]): string {
  if (error.code === "commander.unknownOption" && /'--token(-file)?['=]/.test(error.message)) {
    return " (a token has no flag: set KVNODE_TOKEN or KVNODE_TOKEN_FILE)";
  }
  const dashed = args.find((arg) => /^[\u2010-\u2015\u2212]+\w/.test(arg));
  if (dashed !== undefined) {
    const meant = dashed.replace(/^[^\w]+(\w+).*/s, "--$1");
    return ` (${quoteGiven(dashed)} begins with a long dash: write ${meant})`;
  }
  if (args[0] === "lock" && error.code === "commander.unknownOption" && !args.includes("--")) {
    return " (the command stands behind --: kvnode lock NAME -- COMMAND)";
  }
  const ofKeys = OF_KEYS.has(args[0] ?? "");
  if (error.code === "commander.unknownOption") {
    const clear = !ofKeys || error.message.includes("Did you mean");
    return clear ? "" : " (a key or value that begins with - comes behind --)";
  }
  if (error.code !== "commander.excessArguments") return "";
  const variable = args.find(isAssignment);
  if (!ofKeys && variable !== undefined) {
    return ` (${withoutSecretArguments(variable)} stands before kvnode)`;
  }
  const end = args.indexOf("--");
  if (end >= 0 && args.slice(end + 1).some((arg) => arg.startsWith("--"))) {
    return " (options stand before --)";
  }
  const takesBlanks = ofKeys || args.some((arg) => /^--(followers|workers)$/.test(arg));
  return takesBlanks ? " (what has blanks in it stands in quotes)" : "";
}
