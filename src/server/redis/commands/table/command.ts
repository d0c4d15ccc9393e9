/** COMMAND, which describes the commands to client libraries and to redis-cli. */

import { compileGlob } from "#base/glob.ts";
import { syntaxError } from "../../resp/errors.ts";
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
import type { Commands, NamedCommand } from "../../session/client.ts";
import { runsInScripts } from "../scripting/script-commands.ts";
import { keysOf } from "../toolkit/plans.ts";
import { atNode } from "../toolkit/shapes.ts";
import { MANUAL } from "./catalog.ts";
import { keyFlagsOf } from "./key-flags.ts";
import { REMOVALS } from "./removals.ts";
import { type Argument, parseSyntax } from "./syntax.ts";

type Table = ReadonlyMap<string, NamedCommand>;
type Find = (args: Args) => NamedCommand | "unknown" | "arity";

const NO_KEYS = "-ERR The command has no key arguments\r\n";

/** `table` and `names` (without subcommands) are filled later, as they include these commands. */
export function commandsAbout(table: Table, names: ReadonlySet<string>, find: Find): Commands {
  const exists = (name: string) => names.has(name) || table.has(name);
  const asked = (args: Args) =>
    args.length > 2 ? args.slice(2).map((arg) => arg.toLowerCase()) : [...names];

  function info(args: Args, { protocol }: { protocol: Protocol }): Reply {
    const one = (name: string) => (exists(name) ? infoOf(name, table, protocol) : nil(protocol));
    return array(asked(args).map(one));
  }

  function docs(args: Args, { protocol }: { protocol: Protocol }): Reply {
    const found = [...new Set(asked(args))].filter(exists);
    return map(protocol, docsOf(found, [...table.keys()], protocol));
  }

  function getKeys([, form = "", ...args]: Args, { protocol }: { protocol: Protocol }): Reply {
    const command = find(args);
    if (command === "unknown") {
      const lacksSubcommand = args.length === 1 && names.has(`${args[0]}`.toLowerCase());
      return lacksSubcommand ? NO_KEYS : "-ERR Invalid command specified\r\n";
    }
    if (command === "arity") return "-ERR Invalid number of arguments specified for command\r\n";
    const keys = keyArguments(command, args);
    if (keys.length > 0 || command.kind === "script") {
      if (/^getkeys$/i.test(form)) return array(keys.map(echoed));
      const [first, others = first] = keyFlagsOf(command, args, protocol);
      return array(keys.map((key, at) => array([echoed(key), (at > 0 ? others : first) ?? ""])));
    }
    return command.keys ? "-ERR Invalid arguments specified for command\r\n" : NO_KEYS;
  }

  function list([, , ...filter]: Args): Reply {
    const matches = filterOf(filter.map((arg) => arg.toLowerCase()));
    const all = [...names.union(table)];
    return array(all.filter((name) => matches(name, table.get(name))).map(bulk));
  }

  return {
    command: atNode(-1, info),
    "command|info": atNode(-2, info),
    "command|docs": atNode(-2, docs),
    "command|getkeys": atNode(-3, getKeys),
    "command|getkeysandflags": atNode(-3, getKeys),
    "command|count": atNode(2, () => integer(names.size)),
    "command|list": atNode(-2, list),
  };
}

function filterOf(args: Args): (name: string, command: NamedCommand | undefined) => boolean {
  const [word, kind, value = ""] = args;
  if (word === undefined) return () => true;
  if (word !== "filterby" || args.length !== 3) throw syntaxError();
  if (kind === "pattern") return compileGlob(value);
  if (kind === "module") return () => false;
  if (kind !== "aclcat") throw syntaxError();
  if (value === "fast" || value === "slow") {
    fail(`Commands are not classed as ${value}; filter by another category.`);
  }
  return (_, command) => command !== undefined && categoriesOf(command).includes(value);
}

/** The ACL categories whose names differ from those of their groups in the manual. */
const CATEGORIES: Readonly<Record<string, string>> = {
  generic: "keyspace",
  "sorted-set": "sortedset",
  transactions: "transaction",
};

function categoriesOf(command: NamedCommand): string[] {
  const { typed, kind, needs } = command;
  const flags = flagsOf(command);
  const group = /^(WAIT|COMMAND)/.test(typed) ? "connection" : (manualOf(command)?.group ?? "");
  const belongs = {
    read: flags.includes("readonly") && kind !== "script",
    keyspace: /^(DBSIZE|FLUSH)/.test(typed),
    dangerous: needs === "admin" || /^(FLUSH|KEYS|INFO|SORT)/.test(typed),
  };
  const types = typed.startsWith("SORT")
    ? ["list", "set", "sortedset"]
    : [CATEGORIES[group] ?? group];
  return [
    ...(group === "server" || typed === "PUBSUB HELP" ? [] : types),
    ...flags.filter((flag) => /^(write|admin|blocking)$/.test(flag)),
    ...Object.entries(belongs).flatMap(([category, isIn]) => (isIn ? category : [])),
  ];
}

/** Redis reports shard channels in the place of keys. */
const CHANNELS: Readonly<Record<string, readonly number[]>> = {
  spublish: [1, 1, 1],
  ssubscribe: [1, -1, 1],
  sunsubscribe: [1, -1, 1],
};

function infoOf(name: string, table: Table, protocol: Protocol): Reply {
  const command = table.get(name);
  const prefix = `${name}|`;
  const own = [...table.keys()].filter((each) => each.startsWith(prefix));
  const none = set(protocol, []);
  return array([
    bulk(name),
    integer(command?.arity ?? -2),
    set(protocol, command ? flagsOf(command).map((flag) => `+${flag}\r\n`) : []),
    ...(command?.keys ?? CHANNELS[name] ?? [0, 0, 0]).map(integer),
    // ACL categories, tips and key specifications.
    ...[none, none, none],
    own.length > 0 ? array(own.map((each) => infoOf(each, table, protocol))) : none,
  ]);
}

function flagsOf(command: NamedCommand): string[] {
  const { kind, needs, typed } = command;
  const { group, syntax = "" } = manualOf(command) ?? {};
  const isOnKeys = kind === "plan" || kind === "view";
  const lists = kind === "node" && command.inMulti === "lists";
  const flags = {
    write: needs === "write" && (isOnKeys || "planInMulti" in command),
    readonly: needs === "read" && (isOnKeys || lists || typed.endsWith("_RO")),
    denyoom: (needs === "write" && isOnKeys && !REMOVALS.has(typed)) || typed === "FUNCTION LOAD",
    admin: needs === "admin",
    pubsub: group === "pubsub" && !typed.endsWith(" HELP"),
    noscript: !runsInScripts(command),
    blocking: "blocking" in command || typed.startsWith("WAIT"),
    no_auth: needs === "nothing",
    movablekeys: /numkeys|STREAMS|STORE key|BY pattern/.test(syntax),
  };
  return Object.entries(flags).flatMap(([flag, isSet]) => (isSet ? flag : []));
}

/** The arguments that are keys, wherever the syntax puts them. None if they can't be located. */
export function keyArguments(command: NamedCommand, args: Args): Args {
  const words = manualOf(command)?.syntax.split(" ") ?? [];
  if (words.includes("STREAMS")) {
    // A group or consumer may be named "streams".
    const first = /^group$/i.test(args[1] ?? "") ? 4 : 1;
    const start = 1 + args.findIndex((arg, at) => at >= first && /^streams$/i.test(arg));
    return start === 0 ? [] : args.slice(start, (start + args.length) >>> 1);
  }
  const start = 1 + words.indexOf("numkeys");
  if (start === 0) return keysOf(command, args);
  const end = start + Number(args[start - 1]);
  const isValid = end > start && end <= args.length;
  return isValid ? [...keysOf(command, args), ...args.slice(start, end)] : [];
}

function manualOf({ typed }: NamedCommand) {
  return DOCUMENTED.get(typed.toLowerCase().replace(" ", "|"));
}

const LINE = /^(\S+) ([A-Z_]+(?: (?!GROUP )[A-Z-]+)?)(.*?): (.+)$/gm;

/** The manual's lines by command name, as the table writes it. */
export const DOCUMENTED = new Map(
  Object.entries(MANUAL).flatMap(([group, lines]) =>
    [...lines.replaceAll("\n  ", " ").matchAll(LINE)].map(
      ([, since = "", typed = "", syntax = "", summary = ""]) =>
        [typed.toLowerCase().replace(" ", "|"), { summary, since, group, syntax }] as const,
    ),
  ),
);

/** Describes each of the `names`, with those of its subcommands that are in `supported`. */
export function docsOf(
  names: readonly string[],
  supported: readonly string[],
  protocol: Protocol,
): Record<string, Reply> {
  const docs: Record<string, Reply> = {};
  for (const name of names) {
    const line = DOCUMENTED.get(name);
    if (line === undefined) continue;
    const all = parseSyntax(line.syntax);
    const own = supported.filter((each) => each.startsWith(`${name}|`));
    docs[name] = map(protocol, {
      summary: bulk(line.summary),
      since: bulk(line.since),
      group: bulk(line.group),
      ...(all.length > 0 && { arguments: argumentsOf(all, protocol) }),
      ...(own.length > 0 && { subcommands: map(protocol, docsOf(own, [], protocol)) }),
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
