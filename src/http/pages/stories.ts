/** The stories page. Every node serves it at `/stories`, and it can be exported as static files. */

import base from "../../console/styles/base.css" with { type: "text" };
import forms from "../../console/styles/forms.css" with { type: "text" };
import frame from "../../console/styles/frame.css" with { type: "text" };
import look from "../../console/styles/stories.css" with { type: "text" };
import type { RouteDoc } from "../openapi/openapi.ts";
import { rawRoute } from "../route.ts";
import { pageScript } from "./page-script.ts";
import {
  documentOf,
  PAGE_HEADERS,
  type PagePart,
  partRoutes,
  SCRIPT_TYPE,
  STYLE_TYPE,
} from "./ui.ts";

export const STORY_PARTS: Readonly<Record<string, PagePart>> = {
  "/ui/stories.js": { text: () => pageScript("stories"), type: SCRIPT_TYPE },
  "/ui/stories.css": { text: () => [base, forms, frame, look].join("\n"), type: STYLE_TYPE },
};

export function storiesPage(): Response {
  return new Response(storiesDocument({ parts: "/ui/", home: "/" }), { headers: PAGE_HEADERS });
}

export function stories() {
  return [rawRoute("GET /stories", DOC, storiesPage), ...partRoutes(STORY_PARTS)];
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
  const data = ` data-icon="${parts}icon.svg"${back}`;
  return documentOf({ title: "Replication stories – kvnode", parts, name: "stories", data });
}
