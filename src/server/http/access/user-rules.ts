/** The Redis ACL rules that a user needs for each HTTP endpoint, so that HTTP can't bypass them. */

import { refusal } from "#base/errors.ts";
import type { Token } from "../../security/tokens.ts";
import { pathOf } from "../request/path.ts";
import { databaseIn } from "../request/query.ts";

/**
 * The ACL rules that each endpoint needs. The first match applies. An endpoint on keys serves every
 * data type, so it needs a whole command category. A write can return or compare the old value, so
 * it needs `@read` too.
 */
const NEEDS: readonly (readonly [endpoints: RegExp, rules: readonly string[]])[] = [
  [/^GET \/(kv\/|get\/|read$)/, ["~*", "@read"]],
  [
    /^(PUT|PATCH|DELETE|POST) \/(kv\/|put\/|(set|write|settle)$)|^PUT \/kv$/,
    ["~*", "@read", "@write"],
  ],
  [/^POST \/batch$/, ["~*", "@read", "@write", "multi", "exec", "watch"]],
  [/^DELETE \/kv$/, ["~*", "@write", "flushdb"]],
  [/^GET \/(kv|usage)$/, ["~*", "@read", "scan"]],
  [/^GET \/(dump|keys|admin\/store)$/, ["~*", "@read", "keys"]],
  [/^GET \/watch$/, ["~*", "&*", "@read", "scan", "psubscribe"]],
  [/^GET \/(databases|digest)$/, ["~*", "@read", "scan", "select"]],
  [/^GET \/backup$/, ["~*", "@read", "scan", "select", "function|list"]],
  [/^GET \/functions$/, ["function|list"]],
  [/^(POST|DELETE) \/functions$/, ["function|load", "function|delete", "function|flush"]],
  [/^GET \/(|status|metrics|map|workers|members|overview)$/, ["info"]],
  [/^GET \/(events|lab\/write)$/, ["~*", "@read", "info"]],
  [/^GET \/top$/, ["~*", "@read", "select", "monitor"]],
  [/^GET \/config$/, ["config|get"]],
  [/^GET \/(ui\/|swagger|(ping|playground|stories)$)/, []],
];
const OTHERWISE = ["~*", "@all"];

function rulesOf(endpoint: string): readonly string[] {
  return NEEDS.find(([endpoints]) => endpoints.test(endpoint))?.[1] ?? OTHERWISE;
}

/** Whether the caller may see the keys and values of database 0 in another response. */
export function mayDump(token: Token | undefined): boolean {
  if (token === undefined) return true;
  if (token.prefix !== "") return false;
  return token.acl === undefined || rulesOf("GET /dump").every((rule) => has(token, rule));
}

/** Throws `forbidden` unless the user may run the Redis commands that do what the request does. */
export function checkUser(token: Token, { method, url }: Request): void {
  const path = pathOf(url).replace(/^\/via\/[^/]*/, "");
  const endpoint = `${method === "HEAD" ? "GET" : method} ${path}`;
  for (const rule of rulesOf(endpoint)) checkHas(token, rule);
  if (!token.allowed?.has("select") && databaseIn(url) !== 0) checkHas(token, "select");
}

/** A key prefix is enough for `~*` (all keys), because each key is checked later. */
function has({ acl, allowed }: Token, rule: string): boolean | undefined {
  if (rule === "~*") return acl?.hasKeys;
  return rule === "&*" ? acl?.channels.includes("*") : allowed?.has(rule);
}

function checkHas(token: Token, rule: string): void {
  if (has(token, rule)) return;
  const { name } = token;
  throw refusal(
    "forbidden",
    `The user ${name} needs the rule ${rule.endsWith("*") ? "" : "+"}${rule} for this request; ` +
      "add that rule, or use another user.",
  );
}
