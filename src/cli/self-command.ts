/** The command lines that start this program: for child processes, and for messages. */
import { relative } from "node:path";

/** A compiled executable keeps its modules in an embedded file system. */
const EMBEDDED = /^(\/\$bunfs\/|[A-Z]:[\\/]~BUN[\\/])/i;

/**
 * Bun flags that children must not inherit: a debugger port can't be shared, and nodes must shut
 * down cleanly.
 */
const NOT_INHERITED = /^--(inspect|no-orphans)/;

/** Internal variable. The npm launcher sets it to the command that the user typed. */
export const CALLED = "KVNODE_CALLED";

/** The command without its arguments: the executable, or Bun with its flags and the script. */
export function selfCommand(): readonly string[] {
  if (EMBEDDED.test(Bun.main)) return [process.execPath];
  const flags = process.execArgv.filter((flag) => !NOT_INHERITED.test(flag));
  return [process.execPath, ...flags, Bun.main];
}

/** The command that a user would type to run this program from the current directory. */
export function commandForUser(): string {
  const called = process.env[CALLED];
  if (called !== undefined) return called;
  if (!EMBEDDED.test(Bun.main)) return `bun ${relative(process.cwd(), Bun.main)}`;
  const fromHere = relative(process.cwd(), process.execPath);
  return fromHere.startsWith("..") ? process.execPath : `./${fromHere}`;
}
