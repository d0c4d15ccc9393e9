/** The stories page. Every node serves it at `/stories`, and it can be exported as static files. */

import type { RouteDoc } from "../openapi/openapi.ts";
import { rawRoute } from "../route.ts";
import base from "../ui/styles/base.css" with { type: "text" };
import forms from "../ui/styles/forms.css" with { type: "text" };
import frame from "../ui/styles/frame.css" with { type: "text" };
import look from "../ui/styles/stories.css" with { type: "text" };
import { pageScript } from "./page-script.ts";
import { PAGE_HEADERS, type PagePart, partRoute, SCRIPT_TYPE, STYLE_TYPE } from "./ui.ts";

/** The page's assets, by file name. */
export const STORY_PARTS = {
  "stories.js": { text: () => pageScript("stories"), type: SCRIPT_TYPE },
  "stories.css": {
    text: () => [base, forms, frame, look].join("\n"),
    type: STYLE_TYPE,
  },
} as const satisfies Record<string, PagePart>;

export function stories() {
  const page = storiesDocument({ parts: "/ui/", home: "/" });
  return [
    rawRoute("GET /stories", DOC, () => new Response(page, { headers: PAGE_HEADERS })),
    ...Object.entries(STORY_PARTS).map(([name, asset]) => partRoute(`/ui/${name}`, asset)),
  ];
}

const DOC: RouteDoc = {
  tag: "operation",
  summary: "View the replication stories",
  description:
    "A web page that replays replication message by message. It shows how each of the " +
    "simulator's injected bugs violates a guarantee, and what prevents that.",
  answer: { description: "The page.", contentType: "text/html" },
};

/**
 * Returns the HTML. `parts` is the base URL of the assets, and `home` the target of the back link.
 */
export function storiesDocument(where: { readonly parts: string; readonly home?: string }): string {
  const { parts, home } = where;
  const back = home === undefined ? "" : ` data-home="${home}"`;
  return `<!doctype html>
<html lang="en" data-icon="${parts}icon.svg"${back}>
  <head>
    <meta charset="utf-8">
    <meta name="viewport" content="width=device-width, initial-scale=1">
    <meta name="color-scheme" content="light dark">
    <title>Replication stories – kvnode</title>
    <link rel="icon" href="${parts}icon.svg" type="image/svg+xml">
    <link rel="stylesheet" href="${parts}stories.css">
    <script defer src="${parts}stories.js"></script>
  </head>
  <body>
    <noscript>This page requires JavaScript.</noscript>
  </body>
</html>
`;
}
