/**
 * A directory as people type it. In a shell `~`, `$HOME`, quotes and comments are gone before a
 * program sees them; in an env file, a unit or a compose file nobody takes them away, and the data
 * would go into a new directory with a strange name.
 */
import { statSync } from "node:fs";
import { dirname, relative, resolve, sep } from "node:path";
import { trimAll, withoutQuotes } from "./as-meant.ts";
import { type Environment, NotAllowed } from "./setting.ts";

/** What nobody means to have in the name of a new directory, and what to write instead. */
const STRANGE: readonly (readonly [RegExp, string])[] = [
  [/\s#|(^|\s)[#;/]+\s/, "nothing takes a comment away here: leave it out"],
  [/["`“”„«»]|^'|'$/u, "a quote is left in it: write the path without quotes"],
  [/^~/, "nobody's home is known for the ~ in it: write the path in full"],
  [
    /\$[\w({]|%\w+%|\{\{/,
    "nothing puts a value in place of the variable in it: write the path in full",
  ],
  [/^=|[;,]$|^<.*>$|^\[.*\]$/, "a sign too many stands before or behind it: write the path alone"],
  [
    /[\p{Cc}\u00ad\u200b\u200e\u200f\u202a-\u202e\u2060-\u2069\ufeff]/u,
    "an invisible sign is in it",
  ],
];

/** As above, for systems where only `/` divides names. */
const STRANGE_HERE: typeof STRANGE = [
  [
    /^[a-z]:([\\/]|$)/i,
    "it is a path of Windows, and this system has none such: write it as /data",
  ],
  [/:\//, "allowed is the path of a directory alone, no URL and no pair of a volume and its place"],
  [/\\/, "a backslash would be a part of the name: write / between names, and a blank as it is"],
];

const NO_DIRECTORY = /^(none|null|nil|undefined|true|false|memory|:memory:)$/i;

/** A directory as an absolute path; whether it can be used shows when it is opened. */
export function parseDirectory(text: string, env: Environment): string {
  if (text.includes("\0")) throw new NotAllowed("allowed is the path of a directory");
  // An existing directory of exactly this name is meant, however strange it is: it may hold data.
  if (text !== "" && isDirectory(text)) return resolve(text);
  const path = expand(unquote(text), env);
  if (path === "") throw new NotAllowed("it is empty: give it a value or leave it out");
  if (NO_DIRECTORY.test(path)) {
    throw new NotAllowed(
      `it would be a directory of that name: leave it out, or write ${resolve(path)} for one`,
    );
  }
  const made = partToMake(path);
  const patterns = sep === "/" ? [...STRANGE_HERE, ...STRANGE] : STRANGE;
  const strange = patterns.find(([pattern]) => pattern.test(made));
  if (strange !== undefined) throw new NotAllowed(strange[1]);
  return resolve(path);
}

/**
 * Without quotes around it, and without a comment behind them, which is certainly no part of the
 * name.
 */
export function unquote(text: string): string {
  const quoted = /^((["'])[^"']*\2)\s+#/.exec(text)?.[1];
  return trimAll(withoutQuotes(quoted ?? text));
}

/** `~`, `$HOME`, `${HOME}` and `%USERPROFILE%` as a shell reads them; unknown ones stay. */
export function expand(path: string, env: Environment): string {
  const home = env.HOME || env.USERPROFILE;
  return path
    .replace(/^~(?=$|[\\/])/, (tilde) => home || tilde)
    .replace(/\$(\w+)|\$\{(\w+)\}|%(\w+)%/g, (whole, plain, braced, percent) => {
      return env[plain ?? braced ?? percent] || whole;
    });
}

/** The end of the path that is not there yet. */
function partToMake(path: string): string {
  const whole = resolve(path);
  let there = whole;
  while (!isDirectory(there) && dirname(there) !== there) there = dirname(there);
  return relative(there, whole);
}

function isDirectory(path: string): boolean {
  try {
    return statSync(path, { throwIfNoEntry: false })?.isDirectory() ?? false;
  } catch {
    // A name that is too long, or a file in the way.
    return false;
  }
}
