/**
 * The page for injecting faults into a local cluster. Only a browser on this machine may use it,
 * and only from this page. In a DNS rebinding attack `Host` holds another site's name, so the
 * request is rejected. See also server/cross-site.ts.
 */
import { refusal } from "../../base/errors.ts";
import icon from "../../ui/icon.svg" with { type: "text" };
import base from "../../ui/styles/base.css" with { type: "text" };
import faults from "../../ui/styles/faults.css" with { type: "text" };
import forms from "../../ui/styles/forms.css" with { type: "text" };
import frame from "../../ui/styles/frame.css" with { type: "text" };
import lab from "../../ui/styles/lab.css" with { type: "text" };
import lessons from "../../ui/styles/lessons.css" with { type: "text" };
import phone from "../../ui/styles/phone.css" with { type: "text" };
import tables from "../../ui/styles/tables.css" with { type: "text" };
import type { Fetch } from "../metrics/requests.ts";
import { errorAnswer } from "../response/answers.ts";
import { refuseCrossSiteWrites } from "../server/cross-site.ts";
import { pageScript } from "./page-script.ts";
import { STORY_PARTS, storiesDocument } from "./stories.ts";
import { documentOf, PAGE_HEADERS, type PagePart, part, SCRIPT_TYPE, STYLE_TYPE } from "./ui.ts";

const THIS_MACHINE = /^(127\.0\.0\.1|localhost|\[::1\])(:\d+)?$/i;

const DOCUMENT = documentOf({ part: "lab", title: "Fault injection – kvnode", kind: "lab" });

const PARTS: Readonly<Record<string, PagePart>> = {
  "/ui/lab.js": { text: () => pageScript("lab"), type: SCRIPT_TYPE },
  "/ui/lab.css": {
    text: () => [base, forms, frame, tables, lab, phone, faults, lessons].join("\n"),
    type: STYLE_TYPE,
  },
  "/ui/stories.js": STORY_PARTS["stories.js"],
  "/ui/stories.css": STORY_PARTS["stories.css"],
  "/ui/icon.svg": { text: () => icon, type: "image/svg+xml" },
};

/** Handles a request, or returns undefined if the request is not for this handler. */
export type LabHandler = (request: Request) => Promise<Response | undefined>;

/** Serves the page, its assets and the routes of the given handlers. */
export function labPage(handlers: readonly LabHandler[]): Fetch {
  const answer = refuseCrossSiteWrites(async (request) => {
    const { pathname } = new URL(request.url);
    const known = PARTS[pathname];
    if (known !== undefined) return part(request, known);
    if (pathname === "/") {
      return new Response(DOCUMENT, { headers: PAGE_HEADERS });
    }
    if (pathname === "/stories") {
      const stories = storiesDocument({ parts: "/ui/", home: "/" });
      return new Response(stories, { headers: PAGE_HEADERS });
    }
    for (const handler of handlers) {
      const answered = await handler(request);
      if (answered !== undefined) return answered;
    }
    return errorAnswer(refusal("not_found", "This path does not exist; the page is at /."));
  });
  return (request) => {
    const host = request.headers.get("host") ?? "";
    if (THIS_MACHINE.test(host)) return answer(request);
    const message = `This page is only available on localhost, not on ${JSON.stringify(host)}.`;
    return errorAnswer(refusal("foreign_page", message));
  };
}
