/**
 * The access rule of each endpoint. The guard, `/swagger` and the docs all use this table.
 * With access control on, an endpoint that is missing from it never reaches a handler.
 */
import type { TokenRole } from "../../security/tokens-file.ts";

export interface Rule {
  /** Who may call the endpoint. `node` requires proof of PEER_SECRET. */
  readonly needs: "nothing" | TokenRole | "admin or node" | "node";
  /**
   * Whether tokens with a key prefix are allowed. The handler must use `keysFor`, or expose no
   * keys.
   */
  readonly withPrefix?: true;
  /** Whether a user with ACL rules needs only those in user-rules.ts, and not the role. */
  readonly aclSuffices?: true;
  readonly audited?: true;
  /** Whether the response contains node addresses, which a TLS port rewrites to `https://`. */
  readonly namesNodes?: true;
}

/**
 * Returns the `/via/…` endpoints through which the console reaches these paths. The token's key
 * prefix is checked by the target node.
 */
function proxied(method: string, ...paths: string[]): string {
  const aliased = ["leader", "any"].flatMap((alias) => paths.map((path) => `/via/${alias}${path}`));
  return [method, ...aliased].join(" ");
}

/**
 * Each string is a method and its paths. A trailing `*` matches the rest of the path, and `GET`
 * includes `HEAD`.
 */
const TABLE: readonly (readonly [Rule, ...endpoints: string[]])[] = [
  [{ needs: "nothing", withPrefix: true, namesNodes: true }, "GET /health /ready"],
  [
    { needs: "read", withPrefix: true },
    "GET /kv/* /kv /usage /watch /get/* /read /ping /databases",
    "GET /ui/* /playground /stories /swagger /swagger/*",
    proxied("GET", "/kv/*", "/kv", "/usage", "/watch", "/databases"),
  ],
  [{ needs: "read", withPrefix: true, namesNodes: true }, "GET /"],
  [
    { needs: "read", namesNodes: true },
    "GET /status /lab/write /map /workers /events /members /overview",
  ],
  [{ needs: "read" }, "GET /config /metrics /digest /dump /keys /admin/store /via/* /functions"],
  [{ needs: "read", audited: true }, "GET /backup"],
  [
    { needs: "write", withPrefix: true },
    "PUT /kv/* /kv /put/*",
    "PATCH /kv/*",
    "DELETE /kv/*",
    "POST /batch /settle /set /write /put/*",
    proxied("PUT", "/kv/*"),
    proxied("PATCH", "/kv/*"),
    proxied("DELETE", "/kv/*", "/kv"),
  ],
  [{ needs: "write", withPrefix: true, audited: true }, "DELETE /kv"],
  [{ needs: "write", audited: true }, "POST /functions", "DELETE /functions"],
  [{ needs: "write" }, "PUT /via/*", "DELETE /via/*"],
  [
    { needs: "admin", audited: true, namesNodes: true },
    "PATCH /config /via/*",
    "POST /admin/set_quorum /admin/promote /admin/drain /restore /via/* /members",
    "DELETE /members/*",
  ],
  [{ needs: "admin" }, "GET /slowlog /clients", "DELETE /slowlog"],
  [{ needs: "admin", aclSuffices: true }, "GET /top"],
  [{ needs: "admin or node" }, "POST /replicate /replicate/* /pull"],
  [
    { needs: "node" },
    "GET /peer",
    "POST /heartbeat /presence /hold /watch /steps/delete /steps/usage",
  ],
];

/** Every endpoint with its rule. If several match a request, the first one applies. */
export const RULES = TABLE.flatMap(([rule, ...endpoints]) =>
  endpoints.flatMap((endpoint) => {
    const [method = "", ...paths] = endpoint.split(" ");
    return paths.map((path) => {
      return { method, path, stem: path.endsWith("*") ? path.slice(0, -1) : undefined, rule };
    });
  }),
);

const BY_METHOD = Map.groupBy(RULES, ({ method }) => method);

export function ruleOf(method: string, path: string): Rule | undefined {
  for (const each of BY_METHOD.get(method === "HEAD" ? "GET" : method) ?? []) {
    if (each.stem === undefined ? path === each.path : path.startsWith(each.stem)) return each.rule;
  }
  return undefined;
}
