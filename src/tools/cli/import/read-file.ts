/** Reads and checks a whole CSV, TSV, JSON or JSON Lines file, and keeps its entries. */
import { UsageError } from "#base/process/exit-code.ts";
import { nameOfInput, unreadable } from "../io/input.ts";
import { explainTemporary } from "../io/temporary-files.ts";
import { formatOfName } from "../transfer/formats.ts";
import type { ByteFile } from "./byte-file.ts";
import { CheckedEntries } from "./check-entries.ts";
import { checkText, decodeText } from "./decode-text.ts";
import { type InputFile, type InputOptions, SkippedKeys, WrongFile } from "./input-file.ts";
import type { TextInput } from "./open-input.ts";
import { firstCharacter, readJson } from "./read-json.ts";
import { readTable } from "./read-table.ts";
import { Scratch } from "./scratch.ts";
import { refuseWrongFile } from "./wrong-files.ts";

export interface CheckedFile extends InputFile {
  readonly entries: CheckedEntries;
}

/**
 * Throws CommandError if any part of the file cannot be imported as it is. The result is valid
 * until `cleanup` is disposed.
 */
export async function readFile(
  { path, ...input }: TextInput,
  options: InputOptions,
  cleanup: DisposableStack,
): Promise<CheckedFile> {
  const name = nameOfInput(path);
  const refuseIfChanged = () => {
    if (!input.hasChanged()) return;
    throw new UsageError(`${name} changed while it was read; import it once it is complete.`);
  };
  let text = input.bytes;
  try {
    refuseWrongFile(text);
    const decoded = await decodeText(text, options.encoding);
    text = cleanup.use(decoded.text);
    checkText(decoded);
    const scratch = cleanup.use(new Scratch());
    const file: CheckedFile = {
      options,
      text,
      start: skipLines(text, decoded.start, options.skipLines),
      scratch,
      entries: new CheckedEntries(text, scratch),
      notes: new Set(),
      skipped: new SkippedKeys(),
      libraries: new Map(),
    };
    const format = options.format ?? formatOfName(input.name) ?? formatOfText(file);
    if (format === "csv" || format === "tsv") await readTable(file);
    else readJson(file, format);
    file.entries.checkRepeats();
    refuseIfChanged();
    return file;
  } catch (error) {
    refuseIfChanged();
    if (error instanceof WrongFile) throw new UsageError(error.in(name, text));
    throw "syscall" in (error as Error) ? unreadable(path, error) : explainTemporary(error);
  }
}

function skipLines(text: ByteFile, start: number, count = 0): number {
  if (count === 0) return start;
  return (
    text
      .lines(start)
      .drop(count - 1)
      .next().value?.next ?? text.size
  );
}

/** Undefined for JSON and JSON Lines, which their reader tells apart. */
function formatOfText(file: InputFile): "csv" | undefined {
  const first = firstCharacter(file, { start: file.start, end: file.text.size });
  return first === "{" || first === "[" ? undefined : "csv";
}
