/** The operation that runs a Redis command at the leader; see engine/types/calls.ts. */

/** What the caller's token allows. */
export interface Grant {
  readonly name: string;
  readonly role: "read" | "write" | "admin";
  readonly prefix: string;
}

export interface CalledScript {
  readonly sha: string;
  /** Undefined if the call was forwarded without it. */
  readonly source: string | undefined;
  /** Whether a forwarded call includes the source. Usually the leader has it already. */
  readonly sendsSource: boolean;
}

export interface Call {
  readonly do: "call";
  /** The first of `keys`, or empty if there is none. */
  readonly key: string;
  /** The keys that it declares. A script may use others too. */
  readonly keys: readonly string[];
  /** The command as byte strings. For a script: the number of keys, the keys and the arguments. */
  readonly args: readonly string[];
  /** Whether it may write. */
  readonly writes: boolean;
  /** The version of RESP in which to reply. */
  readonly protocol: 2 | 3;
  readonly database: number;
  readonly script: CalledScript | undefined;
  /** Limits the commands of a script. Undefined if access control is off. */
  readonly grant: Grant | undefined;
  /** Set if the command does not run. The reply is its pinned arguments instead, as JSON. */
  readonly pins?: boolean | undefined;
}
