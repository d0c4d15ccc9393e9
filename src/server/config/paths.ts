/**
 * Parses paths and secrets. A shell expands `~` and `$HOME` and strips quotes and comments, but an
 * env file, a systemd unit or a Compose file does not. Without these checks, the data would end up
 * in a new directory with an unintended name.
 */
import { existsSync, statSync } from "node:fs";
import { dirname, relative, resolve, sep } from "node:path";
import { attempt } from "#base/attempt.ts";
import { IN_MEMORY } from "#base/process/data-names.ts";
import { trimAll, withoutQuotes } from "./clean-value.ts";
import { type Environment, NotAllowed } from "./setting.ts";

const COMMENT = /\s#|(^|\s)[#;/]+\s/;
const REMOVE_COMMENT = "the comment would become part of the path: remove it";

/** Patterns that are almost certainly a mistake in a new name, each with its advice. */
const SUSPICIOUS: readonly (readonly [RegExp, string])[] = [
  [COMMENT, REMOVE_COMMENT],
  [/["`“”„«»]|^'|'$/u, "it contains a stray quote: write the path without quotes"],
  [/^~/, "the ~ can't be expanded: write the full path"],
  [/\$[\w({]|%\w+%|\{\{/, "it contains a variable that can't be expanded: write the full path"],
  [/^=|[;,]$|^<.*>$|^\[.*\]$/, "it starts or ends with a stray character: write only the path"],
  [
    /[\p{Cc}\u00ad\u200b\u200e\u200f\u202a-\u202e\u2060-\u2069\ufeff]/u,
    "it contains an invisible character",
  ],
];

/** Additional patterns for systems whose only path separator is `/`. */
const SUSPICIOUS_ON_POSIX: typeof SUSPICIOUS = [
  [
    /^[a-z]:([\\/]|$)/i,
    "it is a Windows path, but this system is not Windows: use a path such as /data",
  ],
  [/:\//, "expected a path, not a URL or a volume mapping"],
  [
    /\\/,
    "the backslash would become part of the name: separate names with /, and don't escape spaces",
  ],
];

/** Words that users write to mean "no path". The help shows defaults such as `none: in memory`. */
const NO_PATH = /^(none(: .*)?|null|nil|undefined|false)$/i;
const NO_DIRECTORY = /^(true|memory|:memory:)$/i;

/** Returns the absolute path. Whether the directory is usable is checked when it is opened. */
export function parseDirectory(text: string, env: Environment): string {
  if (text.includes("\0")) throw new NotAllowed("expected a directory path");
  // An existing directory with exactly this name is accepted, however odd: it may hold data.
  if (text !== "" && isDirectory(text)) return resolve(text);
  const path = expand(unquote(text), env);
  if (path === "") throw new NotAllowed("it is empty: give it a value or leave it unset");
  if (NO_PATH.test(path) || NO_DIRECTORY.test(path)) {
    throw new NotAllowed(
      `it would create a directory with that name: write ${IN_MEMORY} to run in memory, or ` +
        `${resolve(path)} if you want that directory`,
    );
  }
  return resolve(refuseStrayText(path));
}

/**
 * Returns the path, or throws NotAllowed if the part that does not exist yet looks like a mistake.
 */
function refuseStrayText(path: string): string {
  const made = partToMake(path);
  const patterns = sep === "/" ? [...SUSPICIOUS_ON_POSIX, ...SUSPICIOUS] : SUSPICIOUS;
  const suspicious = patterns.find(([pattern]) => pattern.test(made));
  if (suspicious !== undefined) throw new NotAllowed(suspicious[1]);
  return path;
}

/** Like `refuseStrayText`, but rejects only a comment. Other odd characters may be intended. */
export function refuseComment(path: string): string {
  if (COMMENT.test(partToMake(path)) && !existsSync(path)) throw new NotAllowed(REMOVE_COMMENT);
  return path;
}

/** Removes enclosing quotes, and a comment after them, which can't be part of the name. */
export function unquote(text: string): string {
  const quoted = /^((["'])[^"']*\2)\s+#/.exec(text)?.[1];
  return trimAll(withoutQuotes(quoted ?? text));
}

/** Expands `~`, `$HOME`, `${HOME}` and `%USERPROFILE%` like a shell. Unknown variables are kept. */
export function expand(path: string, env: Environment): string {
  const home = env.HOME || env.USERPROFILE;
  return path
    .replace(/^~(?=$|[\\/])/, (tilde) => home || tilde)
    .replace(/\$(\w+)|\$\{(\w+)\}|%(\w+)%/g, (whole, plain, braced, percent) => {
      return env[plain ?? braced ?? percent] || whole;
    });
}

/** The trailing part of the path that does not exist yet. */
function partToMake(path: string): string {
  const whole = resolve(path);
  let there = whole;
  while (!isDirectory(there) && dirname(there) !== there) there = dirname(there);
  return relative(there, whole);
}

function isDirectory(path: string): boolean {
  // `statSync` also throws if the name is too long, or if part of the path is a file.
  return attempt(() => statSync(path).isDirectory()) ?? false;
}

/** Parses one secret, or two separated by a comma. An empty one admits nodes without a secret. */
export function parseSecrets(text: string): readonly string[] {
  const secrets = withoutQuotes(trimAll(text)).split(",").map(trimAll);
  const isText = !secrets.some((secret) => /[\p{Cc}\ufffd]/u.test(secret));
  if (secrets.length <= 2 && isText && secrets.some((secret) => secret !== "")) return secrets;
  throw new NotAllowed(
    "expected one line of UTF-8 with a secret, or two secrets separated by a comma",
  );
}

/**
 * Parses a password. Quotes are kept, because clients often read the same environment variable
 * without removing them.
 */
export function parsePassword(text: string): string {
  if (!/\p{Cc}/u.test(text)) return text;
  throw new NotAllowed("expected one line without control characters");
}

/** Returns the absolute path. Whether the file is usable is checked when it is read. */
export function parseFile(text: string, env: Environment): string {
  const path = expand(unquote(text), env);
  // A word such as `none` is rejected rather than taken as unset, because these files
  // (certificates, tokens, secrets) protect the node.
  if (NO_PATH.test(path) && !existsSync(path)) {
    throw new NotAllowed("expected the path of a file: to use no file, leave it unset");
  }
  if (path.includes("://")) throw new NotAllowed("expected the path of a file, not a URL");
  // Detects file contents: PEM, base64-encoded PEM, a token, or a line of the tokens file.
  if (path === "" || /\p{Cc}|-----BEGIN|^LS0tLS1CRUdJT|^kvn_[\w-]{43}$| sha256:/u.test(path)) {
    throw new NotAllowed("expected the path of a file, not its contents");
  }
  return resolve(refuseComment(path));
}

/**
 * The longest path that fits in a Unix socket address. The runtime can bind a longer path, but
 * clients can't use it.
 */
const SOCKET_PATH_BYTES_MAX = process.platform === "linux" ? 107 : 103;

/** Returns the absolute path, or undefined for an empty one or `none`. */
export function parseSocketPath(text: string, env: Environment): string | undefined {
  const path = expand(unquote(text), env);
  if (path === "" || NO_PATH.test(path)) return undefined;
  return checkSocketPath(refuseStrayText(parseFile(text, env)));
}

export function checkSocketPath(path: string): string {
  if (Buffer.byteLength(path) <= SOCKET_PATH_BYTES_MAX) return path;
  throw new NotAllowed(
    `a socket's full path has at most ${SOCKET_PATH_BYTES_MAX} bytes: choose a shorter one`,
  );
}

export function parseFileMode(text: string): number {
  if (/^0?[0-7]{3}$/.test(text)) return Number.parseInt(text, 8);
  throw new NotAllowed("expected three octal digits, as for chmod, such as 660");
}
