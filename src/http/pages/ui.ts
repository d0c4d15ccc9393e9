/** Serves the web page at `/` and its assets under `/ui/`. */
import { Elysia } from "elysia";
import icon from "../../ui/icon.svg" with { type: "text" };
import base from "../../ui/styles/base.css" with { type: "text" };
import changes from "../../ui/styles/changes.css" with { type: "text" };
import forms from "../../ui/styles/forms.css" with { type: "text" };
import frame from "../../ui/styles/frame.css" with { type: "text" };
import lab from "../../ui/styles/lab.css" with { type: "text" };
import map from "../../ui/styles/map.css" with { type: "text" };
import phone from "../../ui/styles/phone.css" with { type: "text" };
import tables from "../../ui/styles/tables.css" with { type: "text" };
import writeTrace from "../../ui/styles/write-trace.css" with { type: "text" };
import { tagOf, unchanged } from "../request/entity-tags.ts";
import { REVALIDATE } from "../response/answers.ts";
import { pageScript } from "./page-script.ts";

/** Makes the browser block all traffic to and from hosts other than this node. */
const POLICY = [
  "default-src 'none'",
  "script-src 'self'",
  "style-src 'self'",
  "img-src 'self'",
  "connect-src 'self'",
  "base-uri 'none'",
  "form-action 'none'",
  "frame-ancestors 'none'",
  "require-trusted-types-for 'script'",
  "trusted-types 'none'",
].join("; ");

const SHARED_HEADERS = {
  // Revalidate on every use, because the page changes when the node is upgraded.
  "cache-control": REVALIDATE,
  "x-content-type-options": "nosniff",
};

export const PAGE_HEADERS = {
  ...SHARED_HEADERS,
  "content-type": "text/html; charset=utf-8",
  "content-security-policy": POLICY,
  "referrer-policy": "no-referrer",
  vary: "accept",
};

/** Later style sheets override earlier ones. */
const STYLES = [base, forms, frame, tables, map, lab, writeTrace, changes, phone].join("\n");

/** An asset of a page: a script, style sheet or image. */
export interface PagePart {
  readonly text: () => string | Promise<string>;
  readonly type: string;
}

export const SCRIPT_TYPE = "text/javascript; charset=utf-8";
export const STYLE_TYPE = "text/css; charset=utf-8";

const SCRIPT: PagePart = { text: () => pageScript("page"), type: SCRIPT_TYPE };
const STYLE: PagePart = { text: () => STYLES, type: STYLE_TYPE };
const ICON: PagePart = { text: () => icon, type: "image/svg+xml" };

/** The routes for the page's assets. */
export function ui() {
  const hidden = { detail: { hide: true } } as const;
  return new Elysia({ name: "ui" })
    .get("/ui/page.js", ({ request }) => part(request, SCRIPT), hidden)
    .get("/ui/page.css", ({ request }) => part(request, STYLE), hidden)
    .get("/ui/icon.svg", ({ request }) => part(request, ICON), hidden);
}

/** Returns the page if the client accepts HTML, as browsers do and curl does not. */
export function pageFor(request: Request, kind: PageKind): Response | undefined {
  if (!wantsPage(request.headers.get("accept") ?? "")) return undefined;
  return new Response(pageDocument(kind), { headers: PAGE_HEADERS });
}

/** Responds with an asset, or with 304 if the browser has it cached. */
export async function part(request: Request, { text: read, type }: PagePart): Promise<Response> {
  const text = await read();
  const headers = { ...SHARED_HEADERS, etag: tagOf(text) };
  return (
    unchanged(request, headers) ??
    new Response(text, { headers: { ...headers, "content-type": type } })
  );
}

/** Whether Accept lists `text/html` with a nonzero weight (RFC 9110). Wildcards do not count. */
function wantsPage(accept: string): boolean {
  return accept.split(",").some((range) => {
    const [type = "", ...parameters] = range.split(";").map((each) => each.trim().toLowerCase());
    return type === "text/html" && !parameters.some((each) => /^q=0(\.0*)?$/.test(each));
  });
}

/** `cluster` is the page of a controller, and `group` the page of a group member. */
export type PageKind = "cluster" | "group";

function pageDocument(kind: PageKind): string {
  return documentOf({ part: "page", title: "kvnode", kind });
}

/** Returns the HTML of a page that loads the script and style sheet named `part`. */
export function documentOf(options: {
  readonly part: string;
  readonly title: string;
  readonly kind: string;
}): string {
  const { part, title, kind } = options;
  return `<!doctype html>
<html lang="en" data-page="${kind}">
  <head>
    <meta charset="utf-8">
    <meta name="viewport" content="width=device-width, initial-scale=1">
    <meta name="color-scheme" content="light dark">
    <title>${title}</title>
    <link rel="icon" href="/ui/icon.svg" type="image/svg+xml">
    <link rel="stylesheet" href="/ui/${part}.css">
    <script defer src="/ui/${part}.js"></script>
  </head>
  <body>
    <noscript>This page requires JavaScript. The HTTP API is described at /swagger/json.</noscript>
  </body>
</html>
`;
}
