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
  | "cluster"
  | "server";

/**
 * How a command uses a key, as COMMAND GETKEYSANDFLAGS reports it. The key is only read (RO), read
 * and written (RW), overwritten (OW) or removed (RM). `access` means that its data is
 * returned or copied.
 */
type KeyUse =
  `${"RO" | "RW" | "OW" | "RM"}${"" | " access"}${"" | " update" | " insert" | " delete"}`;

/** How the command uses its first key, and how it uses the other keys if that differs. */
export type KeyFlags = readonly [first: KeyUse, others?: KeyUse];

/** Positions of arguments. A negative `last` counts from the end. */
export type Positions = readonly [first: number, last: number, step: number];

interface Documented {
  readonly summary: string;
  /** The Redis version that introduced the command. */
  readonly since: string;
  /** The command's group in the Redis manual. The default is the argument of `inGroup`. */
  readonly group?: CommandGroup;
  /**
   * The ACL categories. The default is the category of the command's group. The command's flags may
   * add more categories.
   */
  readonly categories?: readonly string[] | undefined;
}

export interface CommandFacts extends Documented {
  /** The arguments after the command's name, in the notation of ../commands/table/syntax.ts. */
  readonly syntax?: string;
  /** The default is `RO access`, or `RW access update` for a command that may write. */
  readonly keyFlags?: KeyFlags | ((args: Args) => KeyFlags) | undefined;
  /**
   * Whether the command only removes data. After such a command, a script may add data even if
   * memory is full. Set for the writes that Redis allows when its memory is full. Also set for
   * moves between lists, which the workers of a queue use to take their jobs.
   */
  readonly removes?: boolean;
  /**
   * The positions of the values that the command stores without reading them. A large one is not
   * decoded, so the plan must take them with `valueAt` and be wrapped by `releasing`.
   */
  readonly stores?: Positions | undefined;
  /** Whether Redis has the command in the ACL category `fast`. All others are in `slow`. */
  readonly fast?: boolean;
  /** The flags of COMMAND INFO that do not follow from how the command runs. */
  readonly flags?: readonly ("readonly" | "denyoom" | "blocking")[] | undefined;
  /** The positions of the shard channels among the arguments, which Redis reports like keys. */
  readonly shardChannels?: Positions;
}

/** The row of a command that has subcommands. The table adds a HELP subcommand. */
export interface ParentFacts extends Documented {
  /** The Redis version that introduced the HELP subcommand. */
  readonly helpSince: string;
  /**
   * Set if the error for an unsupported Redis subcommand must begin with "unknown command". Client
   * libraries detect a missing feature by that text.
   */
  readonly refusedAsUnknown?: true;
  /** What to use in place of any subcommand that the table lacks. */
  readonly advice?: string;
}
