/** Notes on what needs attention. */
import type { Note } from "../api/overview.ts";
import type { StatusAnswer } from "../api/status.ts";

/** Creates a note. */
export function note(message: string, ...commands: string[]): Note {
  return { message, commands };
}

/** Returns each distinct message once, with the nodes that report it. */
export function reportsOf<Status extends { readonly node: string }>(
  nodes: readonly Status[],
  messagesOf: (status: Status) => readonly string[],
): Note[] {
  const reports = nodes.flatMap((status) => messagesOf(status).map((text) => ({ text, status })));
  return [...Map.groupBy(reports, ({ text }) => text)].map(([text, same]) => {
    const names = new Set(same.map(({ status }) => status.node));
    return note(`${text} (reported by ${[...names].join(", ")})`);
  });
}

/** Returns why a node is not ready, for `reportsOf`. Older nodes do not report `ready`. */
export function notReady({ ready, reason }: Pick<StatusAnswer, "ready" | "reason">): string[] {
  return ready === false && typeof reason === "string" ? [`not ready: ${reason}`] : [];
}
