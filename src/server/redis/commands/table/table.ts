/** Looks commands up by name, and adds those that describe the others: COMMAND and HELP. */

import { invariant } from "#base/invariant.ts";
import { wrongArity } from "../../resp/errors.ts";
import type { Args } from "../../resp/parser.ts";
import { array, fail, type Reply, ReplyError } from "../../resp/reply.ts";
import type { Command, Commands, NamedCommand, NodeSession } from "../../session/client.ts";
import { atNode } from "../toolkit/shapes.ts";
import { CATALOG } from "./catalog.ts";
import { commandsAbout, commandsAboutCategories, type Parent } from "./command.ts";
import { adviceFor } from "./refusals.ts";

/** How many characters of the client's arguments an error message quotes. */
const QUOTED_MAX = 128;

/** Defaults for what a row may leave out. */
const DEFAULTS = {
  summary: "",
  syntax: "",
  since: "",
  group: "server",
  fast: false,
  removes: false,
} as const;

const BY_NAME = new Map<string, NamedCommand>();
const NAMES = new Set<string>();
export const PARENTS = new Map<string, Parent>();
/**
 * Commands without subcommands, by lowercase and uppercase name, so most lookups convert nothing.
 */
const AS_WRITTEN = new Map<string, NamedCommand | undefined>();

const TABLE = { commands: BY_NAME, parents: PARENTS, names: NAMES, find: findCommand };
const OWN = { ...commandsAbout(TABLE), ...commandsAboutCategories(TABLE) };
const ROWS = { ...CATALOG, ...OWN };
/**
 * Every command gets the fields of all rows, if only as undefined. With one object shape, the
 * runtime reads a field without a lookup, however many kinds of commands a node serves.
 */
const BLANK: object = Object.fromEntries(
  Object.values(ROWS).flatMap((row) => Object.keys(row).map((field) => [field, undefined])),
);
for (const [name, row] of Object.entries(ROWS)) add(name, row);
for (const name of NAMES) {
  if (PARENTS.has(name)) addHelp(name);
  else AS_WRITTEN.set(name, BY_NAME.get(name)).set(name.toUpperCase(), BY_NAME.get(name));
}

/** The commands and subcommands that can be run. */
export const COMMANDS: Readonly<Record<string, NamedCommand>> = Object.fromEntries(BY_NAME);

function add(name: string, row: Commands[string]): void {
  const [first = name, subcommand] = name.split("|");
  invariant(
    subcommand === undefined || PARENTS.has(first),
    "a subcommand follows its parent's row",
  );
  NAMES.add(first);
  if ("helpSince" in row) PARENTS.set(name, row);
  if ("kind" in row) BY_NAME.set(name, { ...BLANK, typed: asTyped(name), ...DEFAULTS, ...row });
}

/** Adds commands that only this process has. Returns a function that removes them. */
export function addCommands(rows: Commands): () => void {
  for (const [name, row] of Object.entries(rows)) add(name, row);
  for (const name of Object.keys(rows)) if (PARENTS.has(name)) addHelp(name);
  return () => {
    for (const name of Object.keys(rows)) for (const all of [BY_NAME, NAMES]) all.delete(name);
  };
}

function addHelp(name: string): void {
  const { helpSince, group, categories } = PARENTS.get(name) as Parent;
  const summary = `Lists the subcommands of ${asTyped(name)}.`;
  add(`${name}|help`, { summary, since: helpSince, group, categories, ...atNode(2, help) });
}

/** Looks up a command. Throws if it is unknown or has the wrong number of arguments. */
export function commandOf(args: Args): NamedCommand {
  const command = AS_WRITTEN.get(args[0] ?? "") ?? BY_NAME.get(nameOf(args));
  if (command !== undefined && fitsArity(command, args)) return command;
  throw wrongArity(nameOf(args));
}

/**
 * Like `commandOf`, but treats a disabled command as unknown. Use it for what a client has sent.
 */
export function commandFor(args: Args, { server }: NodeSession): NamedCommand {
  if (server.isDisabled?.(args)) throw new ReplyError(unknown(args[0] ?? "", args.slice(1)));
  return commandOf(args);
}

/** Like `commandOf`, but returns what is wrong instead of throwing. */
export function findCommand(args: Args): NamedCommand | "unknown" | "arity" {
  const command = lookUp(args);
  if (command === undefined) return "unknown";
  return fitsArity(command, args) ? command : "arity";
}

/** Finds a command whatever its number of arguments. */
export function lookUp(args: Args): NamedCommand | undefined {
  const first = args[0] ?? "";
  return (
    AS_WRITTEN.get(first) ??
    BY_NAME.get(`${first}|${args[1] ?? ""}`.toLowerCase()) ??
    BY_NAME.get(first.toLowerCase())
  );
}

/** Whether the command that starts with these arguments only stores its next argument. */
export function storesNext(args: Args): boolean {
  // Cut the name, because it may be as large as a value.
  const stores = BY_NAME.get((args[0] ?? "").slice(0, QUOTED_MAX).toLowerCase())?.stores;
  if (stores === undefined) return false;
  const [first, last, step] = stores;
  const at = args.length;
  return at >= first && (last < 0 || at <= last) && (at - first) % step === 0;
}

function fitsArity({ arity }: Command, { length }: Args): boolean {
  return arity < 0 ? length >= -arity : length === arity;
}

function nameOf([first = "", ...others]: Args): string {
  const name = first.toLowerCase();
  const [second] = others;
  const whole = `${name}|${second?.toLowerCase() ?? ""}`;
  if (BY_NAME.has(whole)) return whole;
  // Libraries compare this whole text to detect a standalone server.
  if (name === "cluster" && !NAMES.has(name)) fail("This instance has cluster support disabled");
  const advice = PARENTS.get(name)?.advice ?? adviceFor(whole);
  if (!NAMES.has(name) || (advice && PARENTS.get(name)?.refusedAsUnknown)) {
    throw new ReplyError(unknown(first, others) + (advice ? `(${advice})` : ""));
  }
  if (second === undefined || !PARENTS.has(name)) return name;
  const shown = second.slice(0, QUOTED_MAX);
  const error = `ERR unknown subcommand '${shown}'. Try ${name.toUpperCase()} HELP.`;
  throw new ReplyError(advice ? `${error} ${advice}` : error);
}

function unknown(name: string, others: Args): string {
  let shown = "";
  for (const arg of others) {
    if (shown.length < QUOTED_MAX) shown += `'${arg.slice(0, QUOTED_MAX - shown.length)}' `;
  }
  return `ERR unknown command '${name.slice(0, QUOTED_MAX)}', with args beginning with: ${shown}`;
}

function help([name = ""]: Args): Reply {
  const own = [...BY_NAME.keys()].filter((each) => each.startsWith(`${name.toLowerCase()}|`));
  return array(own.map((each) => `+${asTyped(each)}\r\n`));
}

export function asTyped(name: string): string {
  return name.toUpperCase().replace("|", " ");
}
