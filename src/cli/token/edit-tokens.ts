/** Reads and edits a tokens file. A lock file serializes concurrent commands. */

import { existsSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { CommandError, EXIT, UsageError } from "../../base/exit-code.ts";
import {
  parseTokens,
  TOKENS_HEADING,
  type TokenLine,
  TokensFileError,
} from "../../security/tokens-file.ts";
import { explainFileError, replaceFile, targetOf } from "../files.ts";

const LOCK = { everyMs: 20, forMs: 10_000 };

/** Throws CommandError if the file is missing or invalid. */
export function readTokens(path: string): TokenLine[] {
  try {
    return parseTokens(readFileSync(path, "utf8"));
  } catch (error) {
    throw explain(error, path);
  }
}

/** Replaces the file's text with the result of `edit`. An invalid file is left unchanged. */
export async function editTokens(
  path: string,
  edit: (text: string, tokens: readonly TokenLine[]) => string,
): Promise<void> {
  try {
    using _lock = await takeLock(`${targetOf(path)}.lock`);
    const text = orHeading(existsSync(path) ? readFileSync(path, "utf8") : "");
    replaceFile(path, orHeading(edit(text, parseTokens(text))), 0o600);
  } catch (error) {
    throw explain(error, path);
  }
}

/**
 * Nodes assume that an empty file is still being written, and would keep accepting its last token.
 */
function orHeading(text: string): string {
  return text.trim() === "" ? `${TOKENS_HEADING}\n` : text;
}

async function takeLock(path: string): Promise<Disposable> {
  const deadlineMs = performance.now() + LOCK.forMs;
  while (performance.now() < deadlineMs) {
    try {
      writeFileSync(path, "", { flag: "wx" });
      return { [Symbol.dispose]: () => rmSync(path, { force: true }) };
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== "EEXIST") throw error;
    }
    await Bun.sleep(LOCK.everyMs);
  }
  throw new CommandError(
    `Another kvnode token command is editing the file. If none is running, remove ${path}.`,
    EXIT.no,
  );
}

function explain(error: unknown, path: string): unknown {
  if (!(error instanceof TokensFileError)) return explainFileError(error, path);
  return new UsageError(`In ${path}, ${error.message}.`);
}
