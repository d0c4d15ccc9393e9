/** The notes below the tables of `kvnode status`. */
import type { StatusAnswer } from "../../api/status.ts";
import { transport } from "../access/transport.ts";
import { colors, printable, printNote } from "../output.ts";

/** Something that needs attention, and what to do about it. */
export interface Note {
  readonly message: string;
  /** To be run in this order, exactly as they are. */
  readonly commands: readonly string[];
}

const WIDTH_MAX = 100;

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

/** Prints each command on a line of its own, so that it can be copied. */
export function printNotes(notes: readonly Note[]): void {
  if (notes.length > 0 && process.stderr.isTTY) printNote("");
  for (const { message, commands } of notes) {
    printNote(wrapped(message), colors.yellow);
    for (const command of commands) printNote(`  ${command}`);
  }
  if (transport().hasToken && notes.some(({ commands }) => commands.length > 0)) {
    printNote("The suggested commands need a token with the role admin.");
  }
}

/** In a pipe, a note stays on one line for `grep`. */
function wrapped(message: string): string {
  const { isTTY, columns } = process.stderr;
  if (!isTTY) return message;
  return Bun.wrapAnsi(printable(message), Math.min(columns || WIDTH_MAX, WIDTH_MAX));
}
