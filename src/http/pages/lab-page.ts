/**
 * The page for injecting faults into a local cluster. Only a browser on this machine may use it,
 * and only from this page. In a DNS rebinding attack `Host` holds another site's name, so the
 * request is rejected. See also server/cross-site.ts.
 */
import { refusal } from "../../base/errors.ts";
import type { Fetch } from "../metrics/requests.ts";
import { errorAnswer } from "../response/answers.ts";
import { refuseCrossSiteWrites } from "../server/cross-site.ts";
import { STORY_PARTS, storiesDocument } from "./stories.ts";
import { CONSOLE_DOCUMENT, CONSOLE_PARTS, PAGE_HEADERS, type PagePart, part } from "./ui.ts";

const THIS_MACHINE = /^(127\.0\.0\.1|localhost|\[::1\])(:\d+)?$/i;

const PARTS: Readonly<Record<string, PagePart>> = {
  ...CONSOLE_PARTS,
  "/ui/stories.js": STORY_PARTS["stories.js"],
  "/ui/stories.css": STORY_PARTS["stories.css"],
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
      return new Response(CONSOLE_DOCUMENT, { headers: PAGE_HEADERS });
    }
    if (pathname === "/ui/session") {
      return Response.json({
        kind: "lab",
        node: "lab",
        reads: "/via/leader",
        writes: "/via/leader",
        token: null,
      });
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
