/** Keys as a table: with their versions, what they hold, and the times to live that are left. */
import { count, printable, printTable, showKey, showTtl } from "./output.ts";

/** One line, as nodes answer it. */
export interface ShownEntry {
  readonly key: string;
  readonly value?: unknown;
  /** Raw bytes, instead of a value. */
  readonly base64?: string;
  /** Null: there is nothing. */
  readonly version: string | null;
  /** Absent: it has no end. */
  readonly ttl?: string;
}

const VALUE_CHARACTERS_SHOWN = 80;

/** Prints them; the column of times is there where some key has one. */
export function printEntries(entries: readonly ShownEntry[]): void {
  if (entries.length === 0) return;
  const mortal = entries.some(({ ttl }) => ttl !== undefined);
  const rows = entries.map((entry) => [
    showKey(entry.key),
    entry.version ?? "none",
    ...(mortal ? [entry.ttl === undefined ? "" : showTtl(entry.ttl)] : []),
    showValue(entry),
  ]);
  printTable(["KEY", "VERSION", ...(mortal ? ["TTL"] : []), "VALUE"], rows);
}

function showValue({ value, base64, version }: ShownEntry): string {
  if (version === null) return "";
  if (base64 !== undefined) return `(${count(Buffer.from(base64, "base64").length, "raw byte")})`;
  // A batch does not repeat what it has put.
  if (value === undefined) return "";
  const text = JSON.stringify(value);
  const long = text.length > VALUE_CHARACTERS_SHOWN;
  return printable(long ? `${text.slice(0, VALUE_CHARACTERS_SHOWN)}…` : text);
}
