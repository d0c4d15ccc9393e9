/**
 * `GET /swagger`: the OpenAPI document and an interactive page for it. The page's script is
 * embedded in the executable, and every feature that would contact another host is disabled.
 */

import { resolve } from "node:path";
import { promisify } from "node:util";
import { brotliDecompress } from "node:zlib";
import { swagger } from "@elysiajs/swagger";
import { type DocumentDecoration, Elysia } from "elysia";
import { type Rule, ruleOf } from "../access/rules.ts";
import { ERROR_SCHEMA, errorAnswers } from "../openapi/error-docs.ts";
import { describeRoute } from "../openapi/openapi.ts";
import scalarPath from "../openapi/scalar/standalone.js.br" with { type: "file" };
import { tagOf, unchanged } from "../request/entity-tags.ts";
import { REVALIDATE } from "../response/answers.ts";
import type { Route } from "../route.ts";

const SCRIPT_ROUTE = "/swagger/scalar.js";
const SCRIPT_TYPE = "text/javascript; charset=utf-8";

/** Disables external fonts, the assistant, telemetry, the proxy and the editor. */
const OFFLINE_PAGE = {
  spec: { url: "/swagger/json" },
  agent: { disabled: true },
  mcp: { disabled: true },
  telemetry: false,
  withDefaultFonts: false,
  hideClientButton: true,
  showDeveloperTools: "never",
  proxyUrl: "",
  // Rendering every operation of the first tag would block the page for seconds.
  defaultOpenFirstTag: false,
};

/** Makes the browser block all requests to other hosts, whatever the script attempts. */
const CONTENT_SECURITY_POLICY = [
  "default-src 'self'",
  "script-src 'self' 'unsafe-inline' 'unsafe-eval'",
  "style-src 'self' 'unsafe-inline'",
  "img-src 'self' data: blob:",
  "font-src 'self' data:",
  "worker-src 'self' blob:",
  "form-action 'none'",
].join("; ");

/** The page's script, cached after the first request. */
let scalar: Promise<Buffer> | undefined;

interface DescribedRoute {
  readonly method: string;
  readonly path: string;
  readonly hooks: { detail?: DocumentDecoration };
}

/** The general information in the OpenAPI document. */
export interface DocsOptions {
  /** The executable's version. */
  readonly version: string;
  readonly description: string;
  /** All tags that routes may use. Unused tags are omitted. */
  readonly tags: readonly { readonly name: string; readonly description: string }[];
  /** Path templates for wildcard routes. By default the wildcard becomes `{key}`. */
  readonly templates?: Readonly<Record<string, string>>;
}

/** Serves the page, its script, and `/swagger/json`, which describes the given routes. */
export function docs(routes: readonly DescribedRoute[], options: DocsOptions) {
  const { version, description, tags, templates = {} } = options;
  const used = new Set(routes.flatMap(({ hooks }) => hooks.detail?.tags ?? []));
  return new Elysia({ name: "docs" })
    .onBeforeHandle(({ set }) => {
      set.headers["content-security-policy"] = CONTENT_SECURITY_POLICY;
      // After an upgrade, the same address may describe different endpoints.
      set.headers["cache-control"] = REVALIDATE;
    })
    .get(SCRIPT_ROUTE, ({ request }) => script(request), { detail: { hide: true } })
    .use(
      swagger({
        path: "/swagger",
        scalarCDN: SCRIPT_ROUTE,
        scalarConfig: OFFLINE_PAGE,
        documentation: {
          info: {
            title: "kvnode",
            version,
            description,
          },
          tags: tags.filter(({ name }) => used.has(name)),
          components: { schemas: { Error: ERROR_SCHEMA }, securitySchemes: SECURITY_SCHEMES },
          paths: wildcardPaths(routes, templates),
        },
      }),
    );
}

async function script(request: Request): Promise<Response> {
  scalar ??= unpack(scalarPath);
  const headers = { etag: tagOf(await scalar), "cache-control": REVALIDATE };
  return (
    unchanged(request, headers) ??
    new Response(await scalar, { headers: { ...headers, "content-type": SCRIPT_TYPE } })
  );
}

async function unpack(path: string): Promise<Buffer> {
  // In a bundle, the path is relative to the bundle.
  return promisify(brotliDecompress)(await Bun.file(resolve(import.meta.dir, path)).bytes());
}

/** Describes the routes that end in a wildcard, which the plugin omits. */
function wildcardPaths(
  routes: readonly DescribedRoute[],
  templates: Readonly<Record<string, string>>,
) {
  const paths: Record<string, Record<string, DocumentDecoration>> = {};
  for (const { method, path, hooks } of routes) {
    if (!path.endsWith("/*") || hooks.detail?.hide) continue;
    const template = templates[path] ?? `${path.slice(0, -1)}{key}`;
    const name = method.toLowerCase();
    paths[template] ??= {};
    // Client generators use the ID as a function name, so it must not contain slashes.
    const operationId = `${name + path.slice(1, -2).replaceAll("/", "_")}ByKey`;
    paths[template][name] = { operationId, ...hooks.detail };
  }
  return paths;
}

/** For `components.securitySchemes`. */
const SECURITY_SCHEMES = {
  token: { type: "http", scheme: "bearer", description: "A token from `kvnode token create`." },
  password: {
    type: "http",
    scheme: "basic",
    description: "Any user name, with the token as the password.",
  },
} as const;

/** A route's description, with the role that it requires. */
export function detailOf({ method, path, doc }: Route): DocumentDecoration {
  if (doc === undefined) return { hide: true };
  const detail = describeRoute(doc);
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
