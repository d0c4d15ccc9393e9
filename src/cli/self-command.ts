/** How this program starts itself again, and how a person would. */
import { relative } from "node:path";

/** A compiled executable's modules live in a file system of their own inside it. */
const EMBEDDED = /^(\/\$bunfs\/|[A-Z]:[\\/]~BUN[\\/])/i;

/** Flags of Bun that are not for children: a debugger has one port, and nodes end in order. */
const OF_ONE_PROCESS = /^--(inspect|no-orphans)/;

/** Set by the launcher of the npm package to what a person types; not for people. */
export const CALLED = "KVNODE_CALLED";

/** The words in front of the arguments: the executable itself, or Bun, its flags and the script. */
export function selfCommand(): readonly string[] {
  if (EMBEDDED.test(Bun.main)) return [process.execPath];
  const flags = process.execArgv.filter((flag) => !OF_ONE_PROCESS.test(flag));
  return [process.execPath, ...flags, Bun.main];
}

/** The program as a person types it from this directory. */
export function nameForPeople(): string {
  const called = process.env[CALLED];
  if (called !== undefined) return called;
  if (!EMBEDDED.test(Bun.main)) return `bun ${relative(process.cwd(), Bun.main)}`;
  const fromHere = relative(process.cwd(), process.execPath);
  return fromHere.startsWith("..") ? process.execPath : `./${fromHere}`;
}
