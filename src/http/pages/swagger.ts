/**
 * `GET /swagger`: the OpenAPI document, and RapiDoc as its viewer. The viewer's script is embedded
 * in the executable, and contacts no other host.
 */

import { resolve } from "node:path";
import { swagger } from "@elysiajs/swagger";
import { type DocumentDecoration, Elysia } from "elysia";
import viewerFile from "rapidoc" with { type: "file" };
import { type Rule, ruleOf } from "../access/rules.ts";
import { ERROR_SCHEMA, errorAnswers } from "../openapi/error-docs.ts";
import { describeRoute } from "../openapi/openapi.ts";
import { REVALIDATE } from "../response/answers.ts";
import type { Route } from "../route.ts";
import { type PagePart, part, SCRIPT_TYPE } from "./ui.ts";

/** The path is named after the viewer of 0.1 to 0.3. It stays, because proxies may list it. */
const SCRIPT_ROUTE = "/swagger/scalar.js";

const PAGE = `<!doctype html>
<html lang="en">
  <head>
    <meta charset="utf-8">
    <meta name="viewport" content="width=device-width, initial-scale=1">
    <title>API – kvnode</title>
    <link rel="icon" href="/ui/icon.svg" type="image/svg+xml">
    <script type="module" src="${SCRIPT_ROUTE}"></script>
  </head>
  <body style="margin: 0; height: 100vh">
    <rapi-doc spec-url="/swagger/json" render-style="focused" color-scheme="system"
      show-header="false" allow-server-selection="false" allow-spec-file-download="true"
      sort-endpoints-by="none" show-method-in-nav-bar="as-colored-text" use-path-in-nav-bar="true"
      goto-path="put-/kv/-key-"></rapi-doc>
  </body>
</html>
`;

/** Makes the browser block all requests to other hosts, whatever the script attempts. */
const CONTENT_SECURITY_POLICY = [
  "default-src 'self'",
  "style-src 'self' 'unsafe-inline'",
  "img-src 'self' data: blob:",
  "form-action 'none'",
].join("; ");

/** In a bundle, the path is relative to the bundle. */
const VIEWER: PagePart = {
  text: () => Bun.file(resolve(import.meta.dir, String(viewerFile))).text(),
  type: SCRIPT_TYPE,
};

interface DescribedRoute {
  readonly method: string;
  readonly path: string;
  readonly hooks: { detail?: DocumentDecoration };
}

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
  const { version, description } = options;
  const tags = [...options.tags, { name: "internal", description: "Only nodes call these." }];
  const used = new Set(routes.flatMap(({ hooks }) => hooks.detail?.tags ?? []));
  return new Elysia({ name: "docs" })
    .onBeforeHandle(({ set, path }) => {
      set.headers["content-security-policy"] = CONTENT_SECURITY_POLICY;
      // After an upgrade, the same address may describe different endpoints.
      set.headers["cache-control"] = REVALIDATE;
      // The plugin's own page would load its viewer from another host.
      if (path !== "/swagger") return undefined;
      return new Response(PAGE, { headers: { "content-type": "text/html; charset=utf-8" } });
    })
    .onAfterHandle(({ path, response }) => {
      if (path !== "/swagger/json") return undefined;
      // The viewer keeps the order of the paths, and the plugin puts this one last.
      const document = response as { paths: Record<string, unknown> };
      return { ...document, paths: { "/kv/{key}": undefined, ...document.paths } };
    })
    .get(SCRIPT_ROUTE, ({ request }) => part(request, VIEWER), { detail: { hide: true } })
    .use(
      swagger({
        path: "/swagger",
        documentation: {
          info: { title: "kvnode", version, description },
          tags: tags.filter(({ name }) => used.has(name)),
          components: { schemas: { Error: ERROR_SCHEMA }, securitySchemes: SECURITY_SCHEMES },
          paths: wildcardPaths(routes, options),
        },
      }),
    );
}

/** Describes the routes that end in a wildcard, which the plugin omits. */
function wildcardPaths(routes: readonly DescribedRoute[], { templates = {} }: DocsOptions) {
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
