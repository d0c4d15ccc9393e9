/** The endpoints behind the Lab view: they report the nodes' state and inject faults. */
import { CommandError } from "../../base/exit-code.ts";
import { callNode } from "./call-node.ts";
import type { LabHandler } from "./lab-handler.ts";
import { bodyOf, type LabRequest, LabRequestError, refused } from "./lab-request.ts";
import type { LocalLab, NodeAction } from "./local-lab.ts";
import { lookAt } from "./look.ts";

const ACTIONS: readonly NodeAction[] = ["stop", "kill", "freeze", "thaw", "start"];
const DELAY_MS_MAX = 60_000;

export function labApi(lab: LocalLab): LabHandler {
  const routes: Readonly<Record<string, (body: LabRequest) => Promise<Response>>> = {
    "/lab/node": async ({ node, deed }) => {
      const known = ACTIONS.find((one) => one === deed);
      if (known === undefined)
        throw new LabRequestError(`"deed" must be one of ${ACTIONS.join(", ")}.`);
      await lab.act(String(node), known);
      return done();
    },
    "/lab/link": async ({ from, to, cut = false, delayMs = 0 }) => {
      const ms = typeof delayMs === "number" ? delayMs : Number.NaN;
      if (typeof cut !== "boolean" || !(ms >= 0 && ms <= DELAY_MS_MAX)) {
        throw new LabRequestError(
          `"cut" must be a boolean, and "delayMs" from 0 to ${DELAY_MS_MAX}.`,
        );
      }
      await lab.setLink(String(from), String(to), { cut, delayMs: ms });
      return done();
    },
    "/lab/heal": async () => {
      await lab.heal();
      return done();
    },
    "/lab/promote": ({ node }) =>
      callNode(lab, node, { method: "POST", path: "/admin/promote", body: { force: false } }),
    "/lab/write": ({ node, key, value }) =>
      callNode(lab, node, {
        method: "PUT",
        path: `/kv/${encodeURIComponent(String(key))}`,
        body: { value },
      }),
  };
  return async (request) => {
    const { pathname, searchParams } = new URL(request.url);
    if (pathname === "/lab/state" && request.method === "GET") {
      return Response.json(await lookAt(lab, searchParams.get("key") ?? undefined));
    }
    const deed = routes[pathname];
    if (deed === undefined || request.method !== "POST") return undefined;
    try {
      return await deed(await bodyOf(request));
    } catch (error) {
      if (!(error instanceof LabRequestError || error instanceof CommandError)) throw error;
      return refused(error.message);
    }
  };
}

function done(): Response {
  return Response.json({ done: true });
}
