/** COMMAND, which describes the commands to client libraries and to redis-cli. */
import type { Commands } from "../client.ts";
import type { Args } from "../parser.ts";
import { array, bulk, integer, map, nil, type Protocol, type Reply, set } from "../reply.ts";
import { docsOf } from "./docs.ts";

const needs = "read";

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
    command: { arity: -1, needs, run: info },
    "command|info": { arity: -2, needs, run: info },
    "command|docs": { arity: -2, needs, run: docs },
    "command|count": { arity: 2, needs, run: () => integer(names().size) },
    "command|list": { arity: 2, needs, run: () => array([...names()].map(bulk)) },
  };
}

function infoOf(name: string, table: Commands, protocol: Protocol): Reply {
  const { arity = -2, needs, plan, keys = [0, 0, 0] } = table[name] ?? {};
  const flags = plan === undefined ? [] : [needs === "write" ? "+write\r\n" : "+readonly\r\n"];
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
