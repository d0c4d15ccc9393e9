/** The notes below the tables of `kvnode status`. */
import type { Note } from "../../api/overview.ts";
import { transport } from "../access/transport.ts";
import { colors, printable, printNote } from "../output.ts";

const WIDTH_MAX = 100;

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
