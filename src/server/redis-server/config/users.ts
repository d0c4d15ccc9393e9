/**
 * Turns `requirepass`, `user` and `aclfile` into users. A user gets the commands that it has in
 * Redis, and never more keys or channels, so patterns that are finer than a prefix are refused.
 */

import { hash } from "node:crypto";
import { resolve } from "node:path";
import { named } from "#base/text/terms.ts";
import { defaultUser } from "../../config/security.ts";
import { NotAllowed } from "../../config/setting.ts";
import type { User } from "../../config/settings.ts";
import { checkCommandRule, summaryOf } from "./command-rules.ts";
import { parseAt, type RedisConfig, readLines } from "./read.ts";
import { splitAclWords, toText } from "./syntax.ts";

interface Rules {
  isOn: boolean;
  /** The SHA-256 hashes of the passwords. Undefined if any password is accepted (`nopass`). */
  hashes: string[] | undefined;
  keys: string[];
  channels: string[];
  commands: string[];
}

/**
 * Returns the users who can log in, or undefined if everyone may do everything. `byVariable` is the
 * default user that KVNODE_REQUIREPASS defines.
 */
export function usersOf(
  { values, users: lines }: RedisConfig,
  byVariable: User | undefined,
  notes: string[],
): User[] | undefined {
  const { aclfile, requirepass, dir } = values;
  const channels = values["acl-pubsub-default"] === "allchannels" ? ["*"] : [];
  const users = new Map<string, User | undefined>();
  const inFile = aclfile ? readLines(resolve(dir, aclfile), splitAclWords) : [];
  for (const { words, place } of [...lines, ...inFile]) {
    parseAt("The user", place, () => {
      const [keyword = "", name = "", ...rules] = words;
      if (!/^user$/i.test(keyword) || !/^[^\0 ]+$/.test(name)) {
        throw new NotAllowed("expected the word user, a name, and then each rule as one word");
      }
      if (users.has(name)) throw new NotAllowed("it is defined twice, so remove one line");
      users.set(name, toUser(name, applyRules(rules, channels)));
    });
  }
  // As in Redis, a line for the default user replaces `requirepass`.
  if (!users.has("default")) {
    users.set("default", defaultUser(requirepass ? [hashOf(requirepass)] : byVariable?.hashes));
  } else if (requirepass || byVariable) {
    notes.push(
      `${named("REQUIREPASS")} has no effect, because a line defines the default user: remove it.`,
    );
  }
  if (requirepass && byVariable) {
    notes.push("KVNODE_REQUIREPASS has no effect, because requirepass is set: remove one of them.");
  }
  const able = [...users.values()].filter((user) => user !== undefined);
  return users.size === 1 && protectsNoKeys(able) && !able[0]?.acl ? undefined : able;
}

function hashOf(password: string): string {
  return hash("sha256", Buffer.from(password, "latin1"));
}

function applyRules(words: readonly string[], channels: readonly string[]): Rules {
  const fresh = () => ({
    isOn: false,
    hashes: [],
    keys: [],
    channels: [...channels],
    commands: [],
  });
  let rules: Rules = fresh();
  for (const word of words) {
    const rule = word.toLowerCase();
    const sign = word.charAt(0);
    const rest = word.slice(1);
    if (rule === "reset") rules = fresh();
    else if (rule === "on" || rule === "off") rules.isOn = rule === "on";
    else if (rule === "nopass") rules.hashes = undefined;
    else if (rule === "resetpass") rules.hashes = [];
    else if (/^[><]|^[#!][\da-f]{64}$/.test(word)) {
      const own = sign === ">" || sign === "<" ? hashOf(rest) : rest;
      const others = (rules.hashes ?? []).filter((each) => each !== own);
      rules.hashes = sign === ">" || sign === "#" ? [...others, own] : others;
    } else if (rule === "allkeys") rules.keys.push("*");
    else if (rule === "resetkeys") rules.keys = [];
    else if (/^(%(rw|wr))?~/.test(rule)) rules.keys.push(word.slice(word.indexOf("~") + 1));
    else if (rule === "allchannels") rules.channels.push("*");
    else if (rule === "resetchannels") rules.channels = [];
    else if (sign === "&") rules.channels.push(rest);
    else if (rule === "allcommands" || rule === "+@all") rules.commands = ["+@all"];
    else if (rule === "nocommands" || rule === "-@all") rules.commands = [];
    else if (sign === "+" || sign === "-") rules.commands.push(rule);
    else if (!/^((skip-)?sanitize-payload|clearselectors|alldbs)$/.test(rule)) {
      throw new NotAllowed(
        "a rule is unknown or too fine; use only on, off, passwords, ~PREFIX*, &*, commands and " +
          "categories, without selectors",
      );
    }
  }
  return rules;
}

function toUser(name: string, rules: Rules): User | undefined {
  const { isOn, hashes, commands } = rules;
  if (!isOn || hashes?.length === 0) return undefined;
  // A user without commands can only log in, so its patterns do not matter.
  const { keys, channels } = commands.length > 0 ? rules : applyRules([], []);
  const [pattern = "*", ...others] = keys.includes("*") ? ["*"] : new Set(keys);
  if (others.length > 0 || !/^[^*?[\\]*\*$/.test(pattern)) {
    throw new NotAllowed("its keys must be ~* or a single prefix, such as ~app:*");
  }
  const hasAllCommands = commands[0] === "+@all" && commands.every((rule) => rule.startsWith("+"));
  const fitsKeys = channels.length === 0 || channels.includes("*") || channels.includes(pattern);
  if (!hasAllCommands && !fitsKeys) {
    throw new NotAllowed(
      "its channels must be none, all or the prefix of its keys, so add &* to it",
    );
  }
  const user = { name, prefix: toText(pattern.slice(0, -1)), hashes };
  if (hasAllCommands && keys.includes("*") && channels.includes("*")) {
    return { ...user, role: "admin" };
  }
  const effective = hasAllCommands ? ["+@all"] : commands;
  for (const rule of effective) checkCommandRule(rule);
  const acl = { commands: effective.join(" "), hasKeys: keys.length > 0, channels };
  return { ...user, ...summaryOf(acl.commands), acl };
}

/** Whether every client gets all commands and keys without a password. Channels may be limited. */
export function protectsNoKeys([first, ...others]: readonly User[]): boolean {
  if (first?.name !== "default" || others.length > 0) return false;
  return first.role === "admin" && !first.prefix && !first.hashes && first.acl?.hasKeys !== false;
}
