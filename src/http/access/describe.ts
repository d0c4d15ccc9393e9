/** The rules of access as OpenAPI says them. */
import type { DocumentDecoration } from "elysia";
import { errorAnswers } from "../openapi/error-docs.ts";
import { type Rule, ruleOf } from "./rules.ts";

/** For `components.securitySchemes`. */
export const SECURITY_SCHEMES = {
  token: { type: "http", scheme: "bearer", description: "From `kvnode token create`." },
  password: { type: "http", scheme: "basic", description: "Any name; the token as password." },
} as const;

/** A route's description with who may call it. */
export function withAccess(method: string, path: string, detail: DocumentDecoration) {
  const rule = ruleOf(method, path);
  if (rule === undefined) return detail;
  const role = { "x-kvnode-role": rule.needs };
  if (rule.needs === "nothing") return { ...detail, ...role, security: [] };
  return {
    ...{ ...detail, ...role, security: [{ token: [] }, { password: [] }, {}] },
    description: `${detail.description ?? ""}\n\n${sentenceOf(rule)}`.trim(),
    responses: { ...errorAnswers(["unauthenticated", "forbidden"]), ...detail.responses },
  } as DocumentDecoration;
}

function sentenceOf({ needs, withPrefix }: Rule): string {
  if (needs === "node") return "With PEER_SECRET only nodes may call it.";
  const role = needs === "admin or node" ? "admin" : needs;
  return `With TOKENS_FILE it needs the role \`${role}\`${withPrefix ? "" : ", without a prefix"}.`;
}
