/**
 * Imports function libraries from JSON records, such as those in which a node saves lost writes.
 */
import { CommandError, UsageError } from "#base/process/exit-code.ts";
import { printNote } from "../io/output.ts";
import { quote } from "../io/quote.ts";
import type { NodeClient } from "../nodes/node-client.ts";
import { clientOf } from "../options/client-options.ts";
import {
  deleteLibrary,
  loadLibraries,
  type Sources,
  showLibraries,
} from "../transfer/libraries.ts";
import { decodeBase64 } from "./check-entries.ts";
import { type FileLibraries, WrongFile } from "./input-file.ts";
import { fieldOf, type JsonRecord } from "./json-record.ts";
import type { WriterOptions } from "./writer.ts";

const PLACEHOLDER = "redis.register_function('kvnode_import_placeholder', function() end)";

export function addLibrary(libraries: FileLibraries, record: JsonRecord): void {
  const name = fieldOf(record, "functionLibrary");
  const text = fieldOf(record, "source");
  const source =
    typeof text === "string" ? Buffer.from(text) : decodeBase64(fieldOf(record, "base64"));
  const hasContents = source !== undefined || fieldOf(record, "deleted") === true;
  if (typeof name !== "string" || !/^\w+$/.test(name) || !hasContents || record.fields.size !== 2) {
    const fields = '"source", "base64" or "deleted": true';
    throw new WrongFile(`expected a name in "functionLibrary", and one of ${fields}.`, record.at);
  }
  if (libraries.has(name)) {
    throw new WrongFile(`the library ${quote(name)} appears twice; keep only one.`, record.at);
  }
  libraries.set(name, source);
}

/**
 * Deletes and loads libraries. Deletes come first, because a function may have moved to another
 * library.
 */
export async function importLibraries(libraries: FileLibraries, options: WriterOptions) {
  const deleted = [...libraries.keys()].filter((name) => libraries.get(name) === undefined);
  const sources = new Map([...libraries].flatMap(([name, one]) => (one ? [[name, one]] : [])));
  if (!options.dryRun) {
    const client = clientOf(options);
    for (const name of deleted) {
      // Load a placeholder first, so that every partition has the library. Otherwise the delete
      // would fail at a partition that lacks the library, and never reach the partitions that have
      // it.
      await load(client, new Map([[name, Buffer.from(`#!lua name=${name}\n${PLACEHOLDER}`)]]));
      check(name, await deleteLibrary(client, name));
    }
    await load(client, sources);
  } else {
    const { tryLibraries } = await import("../transfer/try-libraries.ts");
    for (const [name, { message }] of tryLibraries(sources)) check(name, new UsageError(message));
  }
  const [deletes, loads] = options.dryRun ? ["Would delete", "Would load"] : ["Deleted", "Loaded"];
  if (deleted.length > 0) printNote(`${deletes} ${showLibraries(deleted)}.`);
  if (sources.size > 0) printNote(`${loads} ${showLibraries([...sources.keys()])}.`);
}

async function load(client: NodeClient, sources: Sources): Promise<void> {
  for (const [name, failure] of await loadLibraries(client, sources)) check(name, failure);
}

function check(name: string, failure: CommandError | undefined): void {
  if (failure === undefined) return;
  const problem = `No key was imported, because the function library ${name} was not restored.`;
  throw new CommandError(`${problem} ${failure.message}`, failure.exitCode);
}
