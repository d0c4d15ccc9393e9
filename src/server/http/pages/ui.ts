/** Serves the console at `/` and its assets under `/ui/`. */

import icon from "../../console/icon.svg" with { type: "text" };
import activity from "../../console/styles/activity.css" with { type: "text" };
import base from "../../console/styles/base.css" with { type: "text" };
import faults from "../../console/styles/faults.css" with { type: "text" };
import forms from "../../console/styles/forms.css" with { type: "text" };
import frame from "../../console/styles/frame.css" with { type: "text" };
import keys from "../../console/styles/keys.css" with { type: "text" };
import lab from "../../console/styles/lab.css" with { type: "text" };
import lessons from "../../console/styles/lessons.css" with { type: "text" };
import map from "../../console/styles/map.css" with { type: "text" };
import overview from "../../console/styles/overview.css" with { type: "text" };
import picture from "../../console/styles/picture.css" with { type: "text" };
import tables from "../../console/styles/tables.css" with { type: "text" };
import writeTrace from "../../console/styles/write-trace.css" with { type: "text" };
import type { Session } from "../../contracts/session.ts";
import { tokenOf } from "../access/caller.ts";
import { namesTag } from "../request/preconditions.ts";
import { jsonOf, REVALIDATE } from "../response/answers.ts";
import { type Route, rawRoute } from "../route.ts";
import { pageScript } from "./page-script.ts";

/** Later style sheets override earlier ones. */
const CONSOLE_STYLES = [
  base,
  forms,
  frame,
  tables,
  picture,
  overview,
  map,
  keys,
  activity,
  lab,
  writeTrace,
  faults,
  lessons,
].join("\n");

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

/** An asset of a page: a script, style sheet or image. */
export interface PagePart {
  readonly text: () => string | Promise<string>;
  readonly type: string;
}

export const SCRIPT_TYPE = "text/javascript; charset=utf-8";
const STYLE_TYPE = "text/css; charset=utf-8";

export const CONSOLE_PARTS: Readonly<Record<string, PagePart>> = {
  "/ui/page.js": { text: pageScript, type: SCRIPT_TYPE },
  "/ui/page.css": { text: () => CONSOLE_STYLES, type: STYLE_TYPE },
  "/ui/icon.svg": { text: () => icon, type: "image/svg+xml" },
};

export function ui(server: Omit<Session, "token">) {
  const session = rawRoute("GET /ui/session", undefined, (request) => {
    const token = tokenOf(request);
    const caller = token ? { name: token.name, role: token.role, prefix: token.prefix } : null;
    return jsonOf({ ...server, token: caller } satisfies Session);
  });
  const assets = Object.entries(CONSOLE_PARTS).map(([path, asset]): Route => {
    return { method: "GET", path, doc: undefined, handle: (request) => part(request, asset) };
  });
  return [session, ...assets];
}

export function consolePage(): Response {
  return new Response(DOCUMENT, { headers: PAGE_HEADERS });
}

/** Responds with an asset, or with 304 if the browser has it cached. */
export async function part(request: Request, { text: read, type }: PagePart): Promise<Response> {
  const text = await read();
  // The tag changes only if an upgrade changes the asset.
  const headers = { ...SHARED_HEADERS, etag: `"${Bun.hash(text).toString(16)}"` };
  if (namesTag(request.headers.get("if-none-match") ?? "", headers.etag)) {
    return new Response(null, { status: 304, headers });
  }
  return new Response(text, { headers: { ...headers, "content-type": type } });
}

const DOCUMENT = `<!doctype html>
<html lang="en">
  <head>
    <meta charset="utf-8">
    <meta name="viewport" content="width=device-width, initial-scale=1">
    <meta name="color-scheme" content="light dark">
    <title>kvnode</title>
    <link rel="icon" href="/ui/icon.svg" type="image/svg+xml">
    <link rel="stylesheet" href="/ui/page.css">
    <script defer src="/ui/page.js"></script>
  </head>
  <body>
    <noscript>This page requires JavaScript. The HTTP API is described at /swagger/json.</noscript>
  </body>
</html>
`;
