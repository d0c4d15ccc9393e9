/** Applies a user's ACL rules to a command as Redis does, or else a token's role. */

import { compileGlob } from "#base/keyspace/glob.ts";
import type { Acl, Grant } from "#core/contracts/requests/operations.ts";
import { beyondPrefix, beyondRole } from "../../../security/scope.ts";
import { includesRole } from "../../../security/tokens-file.ts";
import { prefixOf } from "../../pubsub/channels.ts";
import {
  mayNotRun,
  NO_CHANNEL_ACCESS,
  NO_KEY_ACCESS,
  RefusalWithSentence,
} from "../../resp/errors.ts";
import type { Args } from "../../resp/parser.ts";
import type { NamedCommand, NodeCommand } from "../../session/client.ts";
import { keyArguments } from "../toolkit/plans.ts";
import { categoriesOf } from "./command.ts";

/** `true` allows the command. A list allows it only with one of these first arguments. */
type Verdict = true | readonly string[];

/**
 * Caches of the verdicts, by the text of the rules, and of the compiled channel patterns. They need
 * no limit, because they hold only what the nodes' configurations contain.
 */
const VERDICTS = new Map<string, Map<NamedCommand, Verdict>>();
const GLOBS = new Map<string, (channel: string) => boolean>();

/** The commands that reveal keys which are not among their arguments. */
const LISTINGS = new Set(["KEYS", "SCAN", "RANDOMKEY"]);

const newVerdicts = () => new Map<NamedCommand, Verdict>();

/** Redis's words for why the user may not run the command. Undefined if no ACL rule forbids it. */
export function denialOf(user: Grant, command: NamedCommand, args: Args): string | undefined {
  const { acl } = user;
  if (acl === undefined) return undefined;
  const verdict = verdictOf(acl.commands, command);
  if (verdict !== true && !verdict.includes(args[1]?.toLowerCase() ?? "")) {
    return mayNotRun(user.name, nameOf(command));
  }
  if (!acl.hasKeys && LISTINGS.has(command.typed)) {
    return `${NO_KEY_ACCESS}. Give the user ${user.name} a key pattern, such as ~*.`;
  }
  if (!acl.hasKeys || user.prefix !== "") {
    const prefix = prefixOf(user);
    for (const key of keyArguments(command, args)) {
      if (!acl.hasKeys || !key.startsWith(prefix)) return NO_KEY_ACCESS;
    }
  }
  const lacksChannel = command.kind === "node" && !hasChannels(acl, command, args);
  return lacksChannel ? NO_CHANNEL_ACCESS : undefined;
}

/** Throws unless a token without ACL rules may run the command, whatever its keys. */
export function checkCommand(token: Grant, command: NamedCommand): void {
  const { needs } = command;
  if (needs === "nothing") return;
  if (!includesRole(token.role, needs)) {
    throw new RefusalWithSentence(mayNotRun(token.name, nameOf(command)), beyondRole(token, needs));
  }
  if (needs === "admin" && token.prefix !== "") {
    throw new RefusalWithSentence(mayNotRun(token.name, nameOf(command)), beyondPrefix(token));
  }
}

export function verdictOf(rules: string, command: NamedCommand): Verdict {
  const verdicts = VERDICTS.getOrInsertComputed(rules, newVerdicts);
  return verdicts.get(command) ?? verdicts.getOrInsert(command, applyRules(rules, command));
}

function applyRules(rules: string, command: NamedCommand): Verdict {
  if (command.needs === "nothing") return true;
  const name = nameOf(command);
  const [parent] = name.split("|");
  const targets = [name, parent, "@all", ...categoriesOf(command).map((each) => `@${each}`)];
  let isAllowed = false;
  let firstArguments: string[] = [];
  for (const rule of rules.split(" ")) {
    if (targets.includes(rule.slice(1))) [isAllowed, firstArguments] = [rule.startsWith("+"), []];
    else if (rule.startsWith(`+${name}|`)) firstArguments.push(rule.slice(`+${name}|`.length));
  }
  return isAllowed || firstArguments;
}

function nameOf({ typed }: NamedCommand): string {
  return typed.toLowerCase().replace(" ", "|");
}

function hasChannels({ channels }: Acl, command: NamedCommand & NodeCommand, args: Args): boolean {
  const usesChannels = command.publishes || command.subscription === "subscribe";
  if (!usesChannels || channels.includes("*")) return true;
  const names = command.publishes ? args.slice(1, 2) : args.slice(1);
  // As in Redis, the pattern of a PSUBSCRIBE must be the same text as one in the user's rules.
  if (command.typed === "PSUBSCRIBE") return names.every((name) => channels.includes(name));
  const globs = channels.map((pattern) => GLOBS.getOrInsertComputed(pattern, compileGlob));
  return names.every((name) => globs.some((matches) => matches(name)));
}
