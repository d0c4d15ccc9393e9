/** How each command uses its keys, in the terms of COMMAND GETKEYSANDFLAGS. */

import type { Args } from "../../resp/parser.ts";
import { type Protocol, type Reply, set } from "../../resp/reply.ts";
import type { NamedCommand } from "../../session/client.ts";

const READS = "RO access";
const UPDATES = "RW access update";

/** The commands that have neither of those. The flags after a comma are for the later keys. */
const EXCEPTIONS = Object.entries({
  RO: "H?EXISTS|TOUCH|TYPE|WATCH|.*LEN|[SZ]CARD|SISMEMBER|OBJECT .*|MEMORY USAGE",
  "RW access": "PFCOUNT",
  "RW update":
    "H?P?EXPIRE(AT)?|H?PERSIST|SETRANGE|HM?SET|HSETEX|LSET|(Z|X|GEO)ADD|XACK|XCLAIM|X.*SETID",
  "RW insert": "APPEND|PFADD|HSETNX|SADD|[LR]PUSHX?|LINSERT|XGROUP CREATE.*",
  "RW delete": "[HX]DEL|[LSZ]REM.*|[LX]TRIM|XGROUP DE.*|XAUTOCLAIM",
  "RW access delete": "H?GETDEL|.*POP(MIN|MAX)?",
  "RM delete": "DEL|UNLINK|DELEX|DELIFEQ",
  "OW update": "M?SET|P?SETEX",
  "OW insert": "M?SETNX",
  "OW update,RO access": "BITOP|.*STORE",
  "RO access,OW update": "COPY|SORT|GEORADIUS(BYMEMBER)?",
  "RW access insert,RO access": "PFMERGE",
  "RW access delete,RW insert": "SMOVE|B?LMOVE|B?RPOPLPUSH",
  "RW access delete,OW update": "RENAME",
  "RW access delete,OW insert": "RENAMENX",
  [READS]: "XREADGROUP",
}).map(([flags, names]) => ({ flags, names: new RegExp(`^(${names})$`) }));

/** Returns the flags of the first key, and then those of the others if they differ. */
export function keyFlagsOf(command: NamedCommand, args: Args, protocol: Protocol): Reply[] {
  const encoded = (flags: string) => flags.split(" ").map((flag) => `+${flag}\r\n`);
  return useOf(command, args)
    .split(",")
    .map((flags) => set(protocol, encoded(flags)));
}

function useOf({ typed, kind, needs }: NamedCommand, args: Args): string {
  if (typed === "SET" && args.slice(3).some((arg) => /^get$/i.test(arg))) return UPDATES;
  if (typed === "BITFIELD" && onlyGets(args)) return READS;
  const writes = kind === "script" ? !typed.endsWith("_RO") : needs === "write";
  return EXCEPTIONS.find(({ names }) => names.test(typed))?.flags ?? (writes ? UPDATES : READS);
}

function onlyGets(args: Args): boolean {
  let at = 2;
  while (/^(get|overflow)$/i.test(args[at] ?? "")) at += args[at]?.length === 3 ? 3 : 2;
  return at === args.length;
}
