/**
 * The access rule of each endpoint. The guard, `/swagger` and the docs all use this table.
 * With access control on, an endpoint that is missing from it never reaches a handler.
 */
import type { TokenRole } from "../../security/tokens-file.ts";

export interface Rule {
  /** `node` requires proof of PEER_SECRET. */
  readonly needs: "nothing" | TokenRole | "admin or node" | "node";
  /** Tokens with a key prefix are allowed: the handler uses `keysFor` or exposes no keys. */
  readonly withPrefix?: true;
  readonly audited?: true;
  /** The response contains node addresses. */
  readonly namesNodes?: true;
}

/** The console's calls on keys. The node that they are proxied to checks the token's prefix. */
function proxied(method: string, ...paths: string[]): string[] {
  return ["leader", "any"].flatMap((alias) =>
    paths.map((path) => `${method} /via/${alias}${path}`),
  );
}

/** A trailing `*` matches the rest of the path. `GET` includes `HEAD`. */
const TABLE: readonly (readonly [Rule, ...calls: string[]])[] = [
  [{ needs: "nothing", withPrefix: true, namesNodes: true }, "GET /health", "GET /ready"],
  [
    { needs: "read", withPrefix: true },
    ...["GET /kv/*", "GET /kv", "GET /usage", "GET /watch", "GET /get/*", "GET /read", "GET /ping"],
    ...["GET /databases", "GET /ui/*", "GET /stories", "GET /swagger", "GET /swagger/*"],
    ...proxied("GET", "/kv/*", "/kv", "/usage", "/watch", "/databases"),
  ],
  [{ needs: "read", withPrefix: true, namesNodes: true }, "GET /"],
  [
    { needs: "read", namesNodes: true },
    ...["GET /status", "GET /lab/write", "GET /map", "GET /workers", "GET /events"],
    ...["GET /members", "GET /overview"],
  ],
  [
    { needs: "read" },
    ...["GET /config", "GET /metrics", "GET /digest", "GET /dump", "GET /keys"],
    ...["GET /admin/store", "GET /via/*"],
  ],
  [{ needs: "read", audited: true }, "GET /backup"],
  [
    { needs: "write", withPrefix: true },
    ...["PUT /kv/*", "PATCH /kv/*", "DELETE /kv/*", "PUT /kv"],
    ...["POST /batch", "POST /settle", "POST /set", "POST /write", "PUT /put/*", "POST /put/*"],
    ...["PUT", "PATCH", "DELETE"].flatMap((method) => proxied(method, "/kv/*")),
    ...proxied("DELETE", "/kv"),
  ],
  [{ needs: "write", withPrefix: true, audited: true }, "DELETE /kv"],
  [{ needs: "write" }, "PUT /via/*", "DELETE /via/*"],
  [
    { needs: "admin", audited: true, namesNodes: true },
    ...["PATCH /config", "POST /admin/set_quorum", "POST /admin/promote", "POST /admin/drain"],
    ...["POST /restore", "POST /via/*", "PATCH /via/*", "POST /members", "DELETE /members/*"],
  ],
  [{ needs: "admin" }, "GET /slowlog", "DELETE /slowlog", "GET /clients"],
  [{ needs: "admin or node" }, "POST /replicate", "POST /replicate/*", "POST /pull"],
  [
    { needs: "node" },
    "GET /peer",
    "POST /heartbeat",
    "POST /presence",
    "POST /hold",
    "POST /watch",
    "POST /transact",
    "POST /steps/delete",
    "POST /steps/usage",
  ],
];

/** Every endpoint with its rule. If several match a request, the first one applies. */
export const RULES = TABLE.flatMap(([rule, ...calls]) =>
  calls.map((call) => {
    const [method = "", path = ""] = call.split(" ");
    return { method, path, stem: path.endsWith("*") ? path.slice(0, -1) : undefined, rule };
  }),
);

const BY_METHOD = Map.groupBy(RULES, ({ method }) => method);

/** Returns undefined for an unknown endpoint. */
export function ruleOf(method: string, path: string): Rule | undefined {
  for (const each of BY_METHOD.get(method === "HEAD" ? "GET" : method) ?? []) {
    if (each.stem === undefined ? path === each.path : path.startsWith(each.stem)) return each.rule;
  }
  return undefined;
}
