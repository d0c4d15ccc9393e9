/** COMMAND and ACL CAT, which describe the commands to client libraries and to redis-cli. */

import { compileGlob } from "#base/keyspace/glob.ts";
import { badSubcommand, syntaxError } from "../../resp/errors.ts";
import type { Args } from "../../resp/parser.ts";
import {
  array,
  bulk,
  echoed,
  fail,
  integer,
  map,
  nil,
  type Protocol,
  type Reply,
  set,
} from "../../resp/reply.ts";
import type { Client, Commands, NamedCommand, NodeCommand } from "../../session/client.ts";
import type { CommandGroup, KeyFlags, ParentFacts } from "../../session/command-facts.ts";
import { keyArguments } from "../toolkit/plans.ts";
import { atNode, inGroup } from "../toolkit/shapes.ts";
import { type Argument, parseSyntax } from "./syntax.ts";

export type Parent = ParentFacts & { readonly group: CommandGroup };

interface Table {
  readonly commands: ReadonlyMap<string, NamedCommand>;
  readonly parents: ReadonlyMap<string, Parent>;
  /** The names of all commands and parents, without those of subcommands. */
  readonly names: ReadonlySet<string>;
  find(args: Args): NamedCommand | "unknown" | "arity";
}

type Run = NodeCommand["run"];

/** The ACL categories, in the order in which Redis lists them. */
export const CATEGORIES: readonly string[] = `keyspace read write set sortedset list hash string
  bitmap hyperloglog geo stream pubsub admin fast slow blocking dangerous connection transaction
  scripting`.split(/\s+/);

const NO_KEYS = "-ERR The command has no key arguments\r\n";

/** Returns the rows of COMMAND. `table` is filled later, because it includes these rows. */
export function commandsAbout(table: Table): Commands {
  const shownTo = (client: Client) => enabledFor(client, table);
  const info: Run = (args, client) => describeAll(args, shownTo(client), client.protocol);
  const getKeys: Run = (args, client) => keysIn(args, shownTo(client), client.protocol);
  return inGroup("server", {
    command: {
      summary: "Returns the arity, flags and key positions of every command.",
      since: "2.8.13",
      helpSince: "5.0.0",
      categories: ["connection"],
      ...atNode(-1, info),
    },
    "command|info": {
      summary: "Like COMMAND, for the named commands.",
      syntax: "[command-name [command-name ...]]",
      since: "2.8.13",
      categories: ["connection"],
      ...atNode(-2, info),
    },
    "command|docs": {
      summary: "Returns summaries and syntax.",
      syntax: "[command-name [command-name ...]]",
      since: "7.0.0",
      categories: ["connection"],
      ...atNode(-2, (args, client) => documentAll(args, shownTo(client), client.protocol)),
    },
    "command|getkeys": {
      summary: "Tells which arguments of a command are keys.",
      syntax: "command [arg [arg ...]]",
      since: "2.8.13",
      categories: ["connection"],
      ...atNode(-3, getKeys),
    },
    "command|getkeysandflags": {
      summary: "Also tells how each key is used.",
      syntax: "command [arg [arg ...]]",
      since: "7.0.0",
      categories: ["connection"],
      ...atNode(-3, getKeys),
    },
    "command|count": {
      summary: "Counts the supported commands.",
      since: "2.8.13",
      categories: ["connection"],
      ...atNode(2, (_, client) => integer(shownTo(client).names.size)),
    },
    "command|list": {
      summary: "Names the supported commands and subcommands.",
      syntax: "[FILTERBY <MODULE module-name | ACLCAT category | PATTERN pattern>]",
      since: "7.0.0",
      categories: ["connection"],
      ...atNode(-2, (args, client) => list(args.slice(2), shownTo(client))),
    },
  });
}

export function commandsAboutCategories(table: Table): Commands {
  return inGroup("server", {
    "acl|cat": {
      summary: "Names the ACL categories, or the commands in one.",
      syntax: "[category]",
      since: "6.0.0",
      ...atNode(-2, (args, client) => listCategory(args, enabledFor(client, table))),
    },
  });
}

function enabledFor({ server: { isDisabled } }: Client, table: Table): Table {
  if (isDisabled === undefined) return table;
  const isShown = (name: string) => !isDisabled(name.split("|"));
  return {
    commands: new Map(table.commands.entries().filter(([name]) => isShown(name))),
    parents: new Map(table.parents.entries().filter(([name]) => isShown(name))),
    names: new Set(table.names.values().filter(isShown)),
    find: (args) => (isDisabled(args) ? "unknown" : table.find(args)),
  };
}

/** Returns the command names that follow the subcommand, or all names if none follows. */
function namesAsked(args: Args, { names }: Table): string[] {
  return args.length > 2 ? args.slice(2).map((arg) => arg.toLowerCase()) : [...names];
}

function describeAll(args: Args, table: Table, protocol: Protocol): Reply {
  const { commands, names } = table;
  const one = (name: string) =>
    names.has(name) || commands.has(name) ? infoOf(name, commands, protocol) : nil(protocol);
  return array(namesAsked(args, table).map(one));
}

function documentAll(args: Args, table: Table, protocol: Protocol): Reply {
  return map(protocol, docsOf([...new Set(namesAsked(args, table))], table, protocol));
}

function keysIn([, form = "", ...args]: Args, { names, find }: Table, protocol: Protocol): Reply {
  const command = find(args);
  if (command === "unknown") {
    const lacksSubcommand = args.length === 1 && names.has(`${args[0]}`.toLowerCase());
    return lacksSubcommand ? NO_KEYS : "-ERR Invalid command specified\r\n";
  }
  if (command === "arity") return "-ERR Invalid number of arguments specified for command\r\n";
  const keys = keyArguments(command, args);
  if (keys.length > 0 || command.kind === "script") {
    if (/^getkeys$/i.test(form)) return array(keys.map(echoed));
    const [first, others = first] = keyFlagsOf(command, args);
    const flagsAt = (at: number) => setOfFlags((at > 0 ? others : first).split(" "), protocol);
    return array(keys.map((key, at) => array([echoed(key), flagsAt(at)])));
  }
  return command.keys ? "-ERR Invalid arguments specified for command\r\n" : NO_KEYS;
}

function listCategory(args: Args, table: Table): Reply {
  const [, , name] = args;
  if (args.length > 3) throw badSubcommand(args);
  if (name === undefined) return array(CATEGORIES.map(bulk));
  if (!CATEGORIES.includes(name.toLowerCase())) fail(`Unknown category '${name.slice(0, 128)}'`);
  return list(["filterby", "aclcat", name], table);
}

function list(filter: Args, { commands, names }: Table): Reply {
  const matches = filterOf(filter.map((arg) => arg.toLowerCase()));
  const all = [...names.union(commands)];
  return array(all.filter((name) => matches(name, commands.get(name))).map(bulk));
}

function filterOf(args: Args): (name: string, command: NamedCommand | undefined) => boolean {
  const [word, kind, value = ""] = args;
  if (word === undefined) return () => true;
  if (word !== "filterby" || args.length !== 3) throw syntaxError();
  if (kind === "pattern") return compileGlob(value);
  if (kind === "module") return () => false;
  if (kind !== "aclcat") throw syntaxError();
  return (_, command) => categoriesOf(command).includes(value);
}

function subcommandsOf(name: string, commands: Table["commands"]): string[] {
  const prefix = `${name}|`;
  return [...commands.keys()].filter((each) => each.startsWith(prefix));
}

function infoOf(name: string, commands: Table["commands"], protocol: Protocol): Reply {
  const command = commands.get(name);
  const own = subcommandsOf(name, commands);
  const categories = categoriesOf(command).map((category) => `@${category}`);
  const none = set(protocol, []);
  return array([
    bulk(name),
    integer(command?.arity ?? -2),
    setOfFlags(command ? flagsOf(command) : [], protocol),
    ...(command?.keys ?? command?.shardChannels ?? [0, 0, 0]).map(integer),
    setOfFlags(categories, protocol),
    // The command's tips and key specifications, which are always empty.
    ...[none, none],
    own.length > 0 ? array(own.map((each) => infoOf(each, commands, protocol))) : none,
  ]);
}

function setOfFlags(flags: readonly string[], protocol: Protocol): Reply {
  const lines = flags.map((flag) => `+${flag}\r\n`);
  return set(protocol, lines);
}

/** The ACL categories of the groups that have none of the same name. */
const OF_GROUP: Partial<Record<CommandGroup, readonly string[]>> = {
  generic: ["keyspace"],
  "sorted-set": ["sortedset"],
  transactions: ["transaction"],
  server: [],
  cluster: [],
};

function ownCategoriesOf({ categories, group }: NamedCommand): readonly string[] {
  return categories ?? OF_GROUP[group] ?? [group];
}

/**
 * Returns a command's ACL categories. `command` is undefined for a parent that can't run itself.
 */
export function categoriesOf(command: NamedCommand | undefined): string[] {
  if (command === undefined) return ["slow"];
  const flags = flagsOf(command);
  const all = [
    ...ownCategoriesOf(command),
    ...flags.filter((flag) => /^(write|admin|blocking)$/.test(flag)),
    ...(flags.includes("readonly") && command.kind !== "script" ? ["read"] : []),
    ...(command.needs === "admin" ? ["dangerous"] : []),
    command.fast ? "fast" : "slow",
  ];
  return CATEGORIES.filter((category) => all.includes(category));
}

function flagsOf(command: NamedCommand): string[] {
  const { kind, needs, removes, syntax } = command;
  const isOnKeys = kind === "plan" || kind === "view";
  const lists = kind === "node" && command.inMulti === "lists";
  const flags = {
    write:
      needs === "write" && (isOnKeys || (kind === "node" && command.planInMulti !== undefined)),
    readonly: needs === "read" && (isOnKeys || lists),
    denyoom: needs === "write" && isOnKeys && !removes,
    admin: needs === "admin",
    pubsub: ownCategoriesOf(command).includes("pubsub"),
    noscript: !runsInScripts(command),
    blocking: kind === "view" && command.blocking !== undefined,
    fast: command.fast,
    no_auth: needs === "nothing",
    movablekeys: /numkeys|STREAMS|STORE key|BY pattern/.test(syntax),
  };
  for (const stated of command.flags ?? []) flags[stated] = true;
  return Object.entries(flags).flatMap(([flag, isSet]) => (isSet ? flag : []));
}

export function runsInScripts(command: NamedCommand): boolean {
  return command.kind === "node" ? command.inScript !== undefined : command.kind !== "script";
}

export function keyFlagsOf({ keyFlags, kind, needs }: NamedCommand, args: Args): KeyFlags {
  if (typeof keyFlags === "function") return keyFlags(args);
  return keyFlags ?? [needs === "write" || kind === "script" ? "RW access update" : "RO access"];
}

/** Describes each of the `names`, with its subcommands. */
function docsOf(names: readonly string[], table: Table, protocol: Protocol): Record<string, Reply> {
  const docs: Record<string, Reply> = {};
  for (const name of names) {
    const command = table.commands.get(name);
    const row = command ?? table.parents.get(name);
    if (row === undefined) continue;
    const all = parseSyntax(command?.syntax ?? "");
    const own = subcommandsOf(name, table.commands);
    docs[name] = map(protocol, {
      summary: bulk(row.summary),
      since: bulk(row.since),
      group: bulk(row.group),
      ...(all.length > 0 && { arguments: argumentsOf(all, protocol) }),
      ...(own.length > 0 && { subcommands: map(protocol, docsOf(own, table, protocol)) }),
    });
  }
  return docs;
}

function argumentsOf(all: readonly Argument[], protocol: Protocol): Reply {
  const described = all.map(({ name, type, token, optional, multiple, arguments: parts }) => {
    const flags = [...(optional ? ["+optional\r\n"] : []), ...(multiple ? ["+multiple\r\n"] : [])];
    return map(protocol, {
      name: bulk(name),
      type: bulk(type),
      ...(token !== undefined && { token: bulk(token) }),
      ...(flags.length > 0 && { flags: set(protocol, flags) }),
      ...(parts !== undefined && { arguments: argumentsOf(parts, protocol) }),
    });
  });
  return array(described);
}
