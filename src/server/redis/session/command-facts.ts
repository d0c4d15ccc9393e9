/** What a row of the command table states about its command, besides how it runs. */

import type { Args } from "../resp/parser.ts";

/** The groups of the Redis manual. */
export type CommandGroup =
  | "string"
  | "bitmap"
  | "hyperloglog"
  | "hash"
  | "set"
  | "list"
  | "sorted-set"
  | "geo"
  | "stream"
  | "generic"
  | "transactions"
  | "scripting"
  | "pubsub"
  | "connection"
  | "server";

/**
 * How a command uses a key, as COMMAND GETKEYSANDFLAGS reports it. The key is only read (RO), read
 * and written (RW), overwritten (OW) or removed (RM). `access` means that its data is
 * returned or copied.
 */
type KeyUse =
  `${"RO" | "RW" | "OW" | "RM"}${"" | " access"}${"" | " update" | " insert" | " delete"}`;

/** The use of the first key, and that of the others if it differs. */
export type KeyFlags = readonly [first: KeyUse, others?: KeyUse];

/** Positions of arguments. A negative `last` counts from the end. */
export type Positions = readonly [first: number, last: number, step: number];

interface Documented {
  readonly summary: string;
  /** The Redis version that introduced it. */
  readonly since: string;
  /** By default, the group that `inGroup` names. */
  readonly group?: CommandGroup;
  /**
   * The feature level of the first kvnode release that has it. It is refused below that level,
   * because an older leader would fail only this command, and apply the rest of its MULTI.
   */
  readonly level: number;
  /** Its ACL categories, if not that of its group. Those that follow from its flags are added. */
  readonly categories?: readonly string[] | undefined;
}

export interface CommandFacts extends Documented {
  /** The arguments after its name, in the notation of ../commands/table/syntax.ts. */
  readonly syntax?: string;
  /** The default is `RO access`, or `RW access update` for a command that may write. */
  readonly keyFlags?: KeyFlags | ((args: Args) => KeyFlags) | undefined;
  /**
   * It only removes data, so a script may add some afterward even if the group is full. These are
   * the writes that Redis runs when its memory is full, and the moves between lists, with which
   * workers take their jobs.
   */
  readonly removes?: boolean;
  /** Redis has it in the ACL category `fast`. All others are in `slow`. */
  readonly fast?: boolean;
  /** The flags of COMMAND INFO that do not follow from how it runs. */
  readonly flags?: readonly ("readonly" | "denyoom" | "blocking")[] | undefined;
  /** Redis reports these in the place of keys. */
  readonly shardChannels?: Positions;
}

/** The row of a command that has subcommands. The table adds HELP to those. */
export interface ParentFacts extends Documented {
  /** The Redis version that introduced its HELP. */
  readonly helpSince: string;
  /**
   * The refusal of one of Redis's subcommands begins with "unknown command", by which libraries
   * recognize a missing feature.
   */
  readonly refusedAsUnknown?: true;
}
