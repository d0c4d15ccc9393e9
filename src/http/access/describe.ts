/** Describes the access rules in OpenAPI. */
import type { DocumentDecoration } from "elysia";
import { errorAnswers } from "../openapi/error-docs.ts";
import { type Rule, ruleOf } from "./rules.ts";

/** For `components.securitySchemes`. */
export const SECURITY_SCHEMES = {
  token: { type: "http", scheme: "bearer", description: "A token from `kvnode token create`." },
  password: {
    type: "http",
    scheme: "basic",
    description: "Any user name, with the token as the password.",
  },
} as const;

/** Adds the required role to a route's description. */
export function withAccess(method: string, path: string, detail: DocumentDecoration) {
  const rule = ruleOf(method, path);
  if (rule === undefined) return detail;
  const role = { "x-kvnode-role": rule.needs };
  if (rule.needs === "nothing") return { ...detail, ...role, security: [] };
  return {
    ...detail,
    ...role,
    security: [{ token: [] }, { password: [] }, {}],
    description: `${detail.description ?? ""}\n\n${sentenceOf(rule)}`.trim(),
    responses: { ...errorAnswers(["unauthenticated", "forbidden"]), ...detail.responses },
  } as DocumentDecoration;
}

function sentenceOf({ needs, withPrefix }: Rule): string {
  if (needs === "node") return "If PEER_SECRET is set, only other nodes may call this endpoint.";
  const role = needs === "admin or node" ? "admin" : needs;
  return (
    "If TOKENS_FILE is set, requires a token with the role " +
    `\`${role}\`${withPrefix ? "" : " and no key prefix"}.`
  );
}
