/**
 * The syntax of Redis's configuration: lines, quoted words and arguments. A word is a byte string,
 * because a password may contain any byte. Errors never quote a line, which may have a password.
 */

import { toByteString } from "#base/encoding/utf8.ts";
import { splitQuoted } from "#base/text/quoted-words.ts";
import { quoteGiven, SettingError } from "../../config/setting.ts";

export interface Line {
  readonly words: readonly string[];
  /** Where the line is, for errors, such as `line 7 of /etc/redis.conf`. */
  readonly place: string;
}

/**
 * A line ends at LF, CRLF or CR, but not at a CR that is followed by an ACL rule. Such a CR is the
 * end of a substituted variable, such as a password, that came from a file with Windows line
 * endings.
 */
const LINE_END = /\r*\n|\r(?! +(?:[~&%+>-]|all|reset|on\b))/;
const BYTE_ORDER_MARK = /^\xef\xbb\xbf/;

/** The directives whose values may hold a password. */
export const SECRET = /^(requirepass|user|rename-command|\w+auth|.*-pass)$/i;

export function toText(bytes: string): string {
  return Buffer.from(bytes, "latin1").toString();
}

/**
 * Quotes a path for an error message. It cuts off what looks like further options, because wrong
 * quoting in a Compose file can append them, passwords included, to the path.
 */
export function quotePath(path: string): string {
  return quoteGiven(path.replace(/(?<=\s)-*(requirepass|user|\w+auth|-).*/is, "…"));
}

export function splitWords(line: string, place: string): string[] {
  const words = splitQuoted(line);
  if (words === undefined) {
    throw new SettingError(
      `The quotes in ${place} are unbalanced: put the whole value in double quotes, and a ` +
        "backslash before each one inside it.",
    );
  }
  return words;
}

/** Redis splits a line of an `aclfile` only at spaces, so quotes and backslashes are literal. */
export function splitAclWords(line: string, place: string): string[] {
  const words = line.match(/[^ \t\r](?:[^ ]*[^ \t\r])?/g) ?? [];
  const [keyword = "", name = "", ...rules] = words;
  // A line that makes sense only with the quotes and tabs of redis.conf is parsed in that syntax.
  // Otherwise a line that is meant to restrict the default user would leave that user open.
  const isConfiguration =
    `${keyword}${name}`.includes("\t") ||
    /^["']default["']$/.test(name) ||
    rules.some((rule) => /^["']|^[\w+@-]+\t/.test(rule));
  return isConfiguration ? splitWords(line, place) : words;
}

/** Splits a configuration file into lines of words, without comments and empty lines. */
export function linesOfFile(content: Buffer, name: string, split = splitWords): Line[] {
  if (content.includes(0)) {
    throw new SettingError(`${name} is not a text file in UTF-8: save it in that encoding.`);
  }
  return content
    .toString("latin1")
    .split(LINE_END)
    .flatMap((written, at) => {
      // Files that were concatenated have a byte order mark in the middle.
      const line = written.replace(BYTE_ORDER_MARK, "");
      if (/^[ \t]*(#|$)/.test(line)) return [];
      const place = `line ${at + 1} of ${name}`;
      return { words: split(line, place), place };
    });
}

export interface Arguments {
  readonly file: string | undefined;
  readonly readsInput: boolean;
  readonly options: readonly Line[];
  /** The indexes of the arguments that may hold a password. */
  readonly secrets: ReadonlySet<number>;
}

/** Reads `[FILE] [--name value…]… [-]`. The `-` may also come first. */
export function parseArguments(args: readonly string[]): Arguments {
  const file = args[0]?.startsWith("-") ? undefined : args[0];
  const options: { words: string[]; place: string }[] = [];
  const secrets = new Set<number>();
  let readsInput = false;
  for (const [at, arg] of args.entries()) {
    if (at === 0 && file !== undefined) continue;
    const place = `argument ${at + 1}`;
    const words = options.at(-1)?.words;
    // The argument after an option's name is its value even if it begins with dashes, as a password
    // may. Only `--save` and `--sentinel` may have no value.
    const isValue = words?.length === 1 && !/^(save|sentinel)$/i.test(words[0] ?? "");
    if (arg.includes("\ufffd")) {
      throw new SettingError(`Argument ${at + 1} is not UTF-8: put it in a configuration file.`);
    }
    if (arg === "-" && !isValue && (at === 0 || at === args.length - 1)) readsInput = true;
    else if (arg.startsWith("--") && !isValue) {
      options.push({ words: splitWords(toByteString(arg.slice(2)), place), place });
    } else if (words !== undefined) words.push(toByteString(arg));
    else {
      throw new SettingError(
        `Argument ${at + 1} is not an option: name one configuration file first, and then ` +
          "options such as --port 6379.",
      );
    }
    const [name = "", ...values] = options.at(-1)?.words ?? [];
    if ((SECRET.test(name) && values.length > 0) || /\s--\w/.test(arg)) secrets.add(at);
  }
  return { file, readsInput, options, secrets };
}
