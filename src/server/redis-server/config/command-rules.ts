/** Checks and summarizes a user's ACL command rules, such as `+get` or `-@admin`, in lowercase. */

import { NotAllowed } from "../../config/setting.ts";
import type { User } from "../../config/settings.ts";
import { CATEGORIES, categoriesOf } from "../../redis/commands/table/command.ts";
import { verdictOf } from "../../redis/commands/table/permissions.ts";
import { adviceFor } from "../../redis/commands/table/refusals.ts";
import { COMMANDS, PARENTS } from "../../redis/commands/table/table.ts";

/** Commands and categories of Redis 8, its modules, Valkey or Sentinel. Their rules are ignored. */
const OF_OTHER_SERVERS = [
  /^@(array|json|search|timeseries|bloom|cuckoo|cms|topk|tdigest)$/,
  /^(json|_?ft|ts|bf|cf|cms|topk|tdigest)\./,
  /^v(add|card|dim|emb|[gs]etattr|info|ismember|links|randmember|range|rem|sim)$/,
  /^ar(count|(del|get)range|del|m?[gs]et|grep|info|insert|lastitems|len|next|op|ring|scan|seek)$/,
  /^(digest|increx|msetex|trimslots|clusterscan|xackdel|xcfgset|xdelex|xidmprecord|xnack)$/,
  /^(hotkeys|commandlog|sentinel)(\||$)/,
  /^(client\|(capa|import-source)|script\|show)$/,
];

/**
 * Throws NotAllowed if the rule names no known command or category, as Redis does. Ignoring a
 * misspelled `-command` would leave that command allowed.
 */
export function checkCommandRule(rule: string): void {
  const target = rule.slice(1);
  const [name = "", word, ...others] = target.split("|");
  const hasSubcommands = PARENTS.has(name) || /^(cluster|latency|hotkeys|commandlog)$/.test(name);
  const namesArgument = word !== undefined && !hasSubcommands;
  const isValid = namesArgument ? /^\+[^@]/.test(rule) && isKnown(name) : isKnown(target);
  if (isValid && word !== "" && others.length === 0 && /^[!-~]+$/.test(rule)) return;
  throw new NotAllowed(
    `its rule ${JSON.stringify(rule.slice(0, 40))} names no command, subcommand or category, so ` +
      "correct or remove that rule",
  );
}

function isKnown(name: string): boolean {
  if (OF_OTHER_SERVERS.some((names) => names.test(name))) return true;
  if (name.startsWith("@")) return name === "@all" || CATEGORIES.includes(name.slice(1));
  return Object.hasOwn(COMMANDS, name) || PARENTS.has(name) || adviceFor(name) !== undefined;
}

/**
 * Summarizes ACL command rules: returns the nearest role, and the commands and categories that the
 * rules allow. Access is still decided by the rules themselves. The role `read` only shows that the
 * user's scripts can't write.
 */
export function summaryOf(rules: string): Required<Pick<User, "role" | "allowed">> {
  const allowed = new Set(["@read", "@write"]);
  let role: User["role"] = "read";
  for (const [name, command] of Object.entries(COMMANDS)) {
    const verdict = verdictOf(rules, command);
    if (command.needs === "write" && (verdict === true || verdict.length > 0)) role = "write";
    if (verdict === true) allowed.add(name);
    else if (command.keys !== undefined) {
      const categories = categoriesOf(command);
      if (categories.includes("dangerous")) continue;
      for (const category of categories) allowed.delete(`@${category}`);
    }
  }
  return rules === "+@all" ? { role: "admin", allowed: allowed.add("@all") } : { role, allowed };
}
