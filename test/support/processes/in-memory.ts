/** Keeps the nodes of tests and benchmarks in memory, unless they are given a directory. */
import { statSync } from "node:fs";
import { basename, isAbsolute } from "node:path";
import { attempt } from "#base/attempt.ts";
import { IN_MEMORY, NODES_FOLDER } from "#base/process/data-names.ts";

type Env = Readonly<Record<string, string>>;

/** Among a node's settings, this leaves DATA_DIR unset. Give the node a temporary `cwd`. */
export const DEFAULT_DIRECTORY = { TEST_DEFAULT_DIRECTORY: "1" };

/** Tells a compiled executable from a script of the same name. */
const EXECUTABLE_BYTES_MIN = 10_000_000;

/** Whether each executable, by its size, keeps its data by default. */
const keepsData = new Map<number, boolean>();

/** The default for the command's environment. A controller has no memory mode. */
export function inMemory(words: readonly string[], env: Env = {}): Env {
  const settings = [...Object.entries(env).flat(), ...words].join(" ");
  const isController = /(role|node.type)[= ]"?controller/i.test(settings);
  const isExempt = env.TEST_DEFAULT_DIRECTORY || isController || words.some(isOlderKvnode);
  return isExempt ? {} : { DATA_DIR: IN_MEMORY };
}

/** Releases up to 1.0.0-rc.2 run in memory by default, and refuse `none` or take it as a path. */
function isOlderKvnode(word: string): boolean {
  if (!isAbsolute(word) || !/^kvnode(-|$)/.test(basename(word))) return false;
  const size = attempt(() => statSync(word).size) ?? 0;
  if (size < EXECUTABLE_BYTES_MIN) return false;
  if (!keepsData.has(size)) {
    // An executable for another processor does not start, and is always of this build.
    const help = attempt(() => `${Bun.spawnSync([word, "serve", "--help"]).stdout}`);
    keepsData.set(size, !help || help.includes(NODES_FOLDER));
  }
  return !keepsData.get(size);
}
