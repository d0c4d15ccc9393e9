/** COMMAND, which describes the commands to client libraries and to redis-cli. */

import type { Commands } from "../client.ts";
import type { Args } from "../parser.ts";
import { array, bulk, integer, map, nil, type Protocol, type Reply, set } from "../reply.ts";
import { MANUAL } from "./catalog.ts";
import { atNode } from "./shapes.ts";
import { type Argument, parseSyntax } from "./syntax.ts";

/** `table` is a function because the table includes these commands. */
export function commandsAbout(table: () => Commands): Commands {
  let known: ReadonlySet<string> | undefined;
  const names = () => {
    known ??= new Set(Object.keys(table()).map((name) => name.replace(/\|.*/, "")));
    return known;
  };
  const asked = (args: Args) =>
    args.length > 2 ? args.slice(2).map((arg) => arg.toLowerCase()) : [...names()];

  function info(args: Args, { protocol }: { protocol: Protocol }): Reply {
    const one = (name: string) =>
      names().has(name) ? infoOf(name, table(), protocol) : nil(protocol);
    return array(asked(args).map(one));
  }

  function docs(args: Args, { protocol }: { protocol: Protocol }): Reply {
    const exists = (name: string) => names().has(name) || Object.hasOwn(table(), name);
    const found = [...new Set(asked(args))].filter(exists);
    return map(protocol, docsOf(found, Object.keys(table()), protocol));
  }

  return {
    command: atNode(-1, info),
    "command|info": atNode(-2, info),
    "command|docs": atNode(-2, docs),
    "command|count": atNode(2, () => integer(names().size)),
    "command|list": atNode(2, () => array([...names()].map(bulk))),
  };
}

function infoOf(name: string, table: Commands, protocol: Protocol): Reply {
  const { arity = -2, needs, kind = "node", keys = [0, 0, 0] } = table[name] ?? {};
  const flags = kind === "node" ? [] : [needs === "write" ? "+write\r\n" : "+readonly\r\n"];
  // ACL categories, tips, key specifications and subcommands.
  const unreported = Array<Reply>(4).fill(set(protocol, []));
  return array([
    bulk(name),
    integer(arity),
    set(protocol, flags),
    ...keys.map(integer),
    ...unreported,
  ]);
}

const LINE = /^(\S+) ([A-Z_]+(?: [A-Z-]+)?)(.*?): (.+)$/gm;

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
