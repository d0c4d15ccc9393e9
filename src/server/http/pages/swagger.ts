/**
 * `GET /swagger`: the OpenAPI document, and RapiDoc as its viewer. The viewer's script is embedded
 * in the executable, and contacts no other host.
 */

import { resolve } from "node:path";
import viewerFile from "rapidoc" with { type: "file" };
import { REVALIDATE } from "../response/answers.ts";
import { type Route, rawRoute } from "../route.ts";
import { CORRECTIONS } from "./swagger-corrections.ts";
import type { DocsOptions } from "./swagger-document.ts";
import { type PagePart, part, SCRIPT_TYPE } from "./ui.ts";

/**
 * The path is named after Scalar, the viewer of releases 0.1 to 0.3. It stays the same, because
 * proxies may have it in an allowlist.
 */
const SCRIPT_ROUTE = "/swagger/scalar.js";

const PAGE = `<!doctype html>
<html lang="en">
  <head>
    <meta charset="utf-8">
    <meta name="viewport" content="width=device-width, initial-scale=1">
    <title>API – kvnode</title>
    <link rel="icon" href="/ui/icon.svg" type="image/svg+xml">
    <script type="module" src="${SCRIPT_ROUTE}"></script>
    <style>
      /* An operation's form is longer than the window. Keep the button that sends it in view. */
      rapi-doc::part(wrap-request-btn) {
        position: sticky; bottom: 0; padding-block: 8px; background: var(--background);
      }
      rapi-doc::part(section-request-panel) { overflow: clip; }
      rapi-doc::part(textarea-param) { min-height: 7em; height: 7em; }
    </style>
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
  text: async () =>
    (await Bun.file(resolve(import.meta.dir, String(viewerFile))).text()) + CORRECTIONS,
  type: SCRIPT_TYPE,
};

/** Serves the page, its script, and `/swagger/json`, which describes the given routes. */
export function docs(routes: readonly Route[], options: DocsOptions): Route[] {
  // After an upgrade, the same address may describe different endpoints.
  const headers = {
    "cache-control": REVALIDATE,
    "content-security-policy": CONTENT_SECURITY_POLICY,
  };
  const answer = (text: string, type: string) =>
    new Response(text, { headers: { ...headers, "content-type": type } });
  let document: string | undefined;
  return [
    rawRoute(`GET ${SCRIPT_ROUTE}`, undefined, async (request) => {
      const response = await part(request, VIEWER);
      response.headers.set("content-security-policy", CONTENT_SECURITY_POLICY);
      return response;
    }),
    rawRoute("GET /swagger", undefined, () => answer(PAGE, "text/html; charset=utf-8")),
    rawRoute("GET /swagger/json", undefined, async () => {
      document ??= await (await import("./swagger-document.ts")).documentOf(routes, options);
      return answer(document, "application/json;charset=utf-8");
    }),
  ];
}
