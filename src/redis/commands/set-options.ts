/** Parses the options of SET and GETEX. */
import { TIME_UNITS, type TimeUnit } from "../arguments.ts";
import { syntaxError } from "../errors.ts";
import type { Args } from "../parser.ts";

export interface SetOptions {
  /** NX or XX. */
  only: "absent" | "present" | undefined;
  gets: boolean;
  expiry: TimeUnit | "KEEPTTL" | "PERSIST" | undefined;
  /** The argument of a time unit. */
  time: string | undefined;
}

const NAMES = {
  set: byName([...TIME_UNITS, "NX", "XX", "GET", "KEEPTTL"]),
  getex: byName([...TIME_UNITS, "PERSIST"]),
};

/** Lowercase is included, so that most lookups need no conversion. */
function byName<const Name extends string>(names: readonly Name[]): ReadonlyMap<string, Name> {
  return new Map(names.flatMap((name) => [name, name.toLowerCase()].map((key) => [key, name])));
}

/** As in Redis, an option may be repeated, but not combined with one that contradicts it. */
export function readOptions(args: Args, command: "set" | "getex"): SetOptions {
  const names = command === "set" ? NAMES.set : NAMES.getex;
  const options: SetOptions = { only: undefined, gets: false, expiry: undefined, time: undefined };
  for (let at = command === "set" ? 3 : 2; at < args.length; at++) {
    const arg = args[at] as string;
    const name = names.get(arg) ?? names.get(arg.toUpperCase());
    if (name === undefined) throw syntaxError();
    if (name === "GET") {
      options.gets = true;
    } else if (name === "NX" || name === "XX") {
      options.only = unlessOther(options.only, name === "NX" ? "absent" : "present");
    } else {
      options.expiry = unlessOther(options.expiry, name);
      if (name === "KEEPTTL" || name === "PERSIST") continue;
      options.time = args[++at];
      if (options.time === undefined) throw syntaxError();
    }
  }
  return options;
}

function unlessOther<T>(before: T | undefined, now: T): T {
  if (before !== undefined && before !== now) throw syntaxError();
  return now;
}
