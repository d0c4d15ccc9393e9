/** Runs the reading side of `kvnode import` on a file with given content. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import type { InputOptions } from "#tools/cli/import/input-file.ts";
import { openInput } from "#tools/cli/import/open-input.ts";
import { readFile } from "#tools/cli/import/read-file.ts";
import type { StoredEntry } from "#tools/cli/transfer/operations.ts";
import { FAST_ROOT, temporaryDirectories } from "../runner/temporary-directory.ts";

type Input = [name: string, content: string | Uint8Array, options?: InputOptions | undefined];

/** To be called once, outside of a test. */
export function importFiles() {
  const directory = temporaryDirectories(FAST_ROOT)();
  const load = async (...[name, content, options = {}]: Input) => {
    writeFileSync(join(directory, name), content);
    using cleanup = new DisposableStack();
    const input = await openInput(join(directory, name), options.format, cleanup);
    if ("redis" in input) throw new Error("it is one of Redis's files");
    const file = await readFile(input, options, cleanup);
    const entries = Array.from(file.entries, ({ at: _, collection, ...entry }): StoredEntry => {
      if (collection === undefined) return entry;
      const members = [...file.scratch.items(collection.members)];
      return { ...entry, collection: { ...collection, members } };
    });
    return { ...file, entries };
  };
  /** The entries without their offsets. */
  const read = async (...input: Input) => (await load(...input)).entries;
  /** What the command would print about the file. */
  const notes = async (...input: Input): Promise<string[]> => {
    const file = await load(...input);
    return [...file.notes, ...file.skipped.describe()];
  };
  /** The error message, without the directory. Fails if the file is accepted. */
  const refusal = async (...input: Input): Promise<string> => {
    const result = await read(...input).catch((error: Error) => error);
    if (!(result instanceof Error)) throw new Error(`it was read: ${JSON.stringify(result)}`);
    if (result.name !== "CommandError") throw result;
    return result.message.replace(`${directory}/`, "");
  };
  return { directory, read, notes, refusal };
}
