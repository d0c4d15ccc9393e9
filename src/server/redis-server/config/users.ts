/**
 * Turns `requirepass`, `user` and `aclfile` into users with a token's role and prefix. A user never
 * reaches more keys or channels than in Redis, so rules that are finer than a token are refused.
 */

import { hash } from "node:crypto";
import { resolve } from "node:path";
import { NotAllowed } from "../../config/setting.ts";
import type { User } from "../../config/settings.ts";
import { parseAt, type RedisConfig, readLines } from "./read.ts";
import { splitAclWords, toText } from "./syntax.ts";

/** What a role allows anyway, so that these rules may accompany it. */
const WITH_READ = /^\+(@(read|connection|transaction)|ping|echo|info|select|hello|auth|time)$/;
const WITH_WRITE = /^\+@(write|pubsub|scripting|blocking|keyspace)$/;
const ROLES =
  "its commands must be +@all, +@all -@admin, +@read +@write or +@read; to forbid single " +
  'commands to everyone, use rename-command NAME ""';

interface Rules {
  isOn: boolean;
  /** Undefined if any password will do. */
  hashes: string[] | undefined;
  keys: string[];
  channels: string[];
  commands: string[];
}

/** Undefined if everyone may do everything. It lacks those who can't log in. */
export function usersOf(
  { values, users: lines }: RedisConfig,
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
    const hashes = requirepass ? [hashOf(requirepass)] : undefined;
    users.set("default", { name: "default", role: "admin", prefix: "", hashes });
  } else if (requirepass) {
    notes.push("requirepass has no effect, because a line defines the default user: remove it.");
  }
  const able = [...users.values()].filter((user) => user !== undefined);
  const isOpen = ({ role, prefix, hashes }: User) => role === "admin" && !prefix && !hashes;
  return users.size === 1 && able.some(isOpen) ? undefined : able;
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
    const [rule, sign, rest] = [word.toLowerCase(), word.charAt(0), word.slice(1)];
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
        "a rule is unknown or too fine; use only on, off, passwords, ~PREFIX*, &* and categories",
      );
    }
  }
  return rules;
}

function toUser(name: string, { isOn, hashes, keys, channels, commands }: Rules): User | undefined {
  if (!isOn || hashes?.length === 0 || commands.length === 0) return undefined;
  const role = roleOf(commands);
  const [pattern = "", ...others] = keys.includes("*") ? ["*"] : new Set(keys);
  if (others.length > 0 || !/^[^*?[\\]*\*$/.test(pattern)) {
    throw new NotAllowed("its keys must be ~* or a single prefix, such as ~app:*");
  }
  // In Redis, an administrator can give itself the channels.
  if (role !== "admin" && !channels.includes("*") && !channels.includes(pattern)) {
    throw new NotAllowed("its channels can't be fewer than its keys, so add &* to it");
  }
  return { name, role, prefix: toText(pattern.slice(0, -1)), hashes };
}

function roleOf(commands: readonly string[]): User["role"] {
  const removed = commands.filter((rule) => rule.startsWith("-"));
  if (removed.some((rule) => rule !== "-@admin")) throw new NotAllowed(ROLES);
  if (commands[0] === "+@all" && removed.length === 0) return "admin";
  const added = commands.filter((rule) => rule.startsWith("+") && rule !== "+@all");
  const reads = commands[0] === "+@all" || added.includes("+@read");
  const writes = commands[0] === "+@all" || added.includes("+@write");
  const fits = (rule: string) => WITH_READ.test(rule) || (writes && WITH_WRITE.test(rule));
  if (!reads || !added.every(fits)) throw new NotAllowed(ROLES);
  return writes ? "write" : "read";
}
