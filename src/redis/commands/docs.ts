/** Turns the lines of manual.ts into the reply of COMMAND DOCS. */
import { array, bulk, map, type Protocol, type Reply, set } from "../reply.ts";
import { MANUAL } from "./manual.ts";
import { type Argument, parseSyntax } from "./syntax.ts";

const LINE = /^(\S+) ([A-Z_]+(?: [A-Z]+)?)(.*?): (.+)$/gm;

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
