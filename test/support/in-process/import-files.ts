/** Runs the reading side of `kvnode import` on a file with given content. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { readEntries } from "#tools/cli/import/import-file.ts";
import type { InputOptions } from "#tools/cli/import/input-file.ts";
import { openInput } from "#tools/cli/import/open-input.ts";
import type { StoredEntry } from "#tools/cli/transfer/operations.ts";
import { FAST_ROOT, temporaryDirectories } from "../runner/temporary-directory.ts";

type Input = [name: string, content: string | Uint8Array, options?: InputOptions | undefined];

/** To be called once, outside of a test. */
export function importFiles() {
  const directory = temporaryDirectories(FAST_ROOT)();
  const readFile = async (...[name, content, options]: Input) => {
    writeFileSync(join(directory, name), content);
    const input = await openInput(join(directory, name), options?.format);
    if ("redis" in input) throw new Error("it is one of Redis's files");
    return readEntries(join(directory, name), input, options ?? {});
  };
  /** The entries without their line numbers. */
  const read = async (...input: Input): Promise<StoredEntry[]> =>
    (await readFile(...input)).entries.map(({ line: _, ...entry }) => entry);
  /** What the command would print about the file. */
  const notes = async (...input: Input): Promise<string[]> => {
    const file = await readFile(...input);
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
