/** Finds the data that Redis has left in a directory. An ordinary node does not load it. */
import { existsSync } from "node:fs";
import { resolve } from "node:path";
import { shellWord } from "#base/words.ts";

/** The append-only files come first, because they are more recent than a snapshot. */
const NAMES = ["appendonlydir", "appendonly.aof", "dump.rdb"];

/** Says how to load them into the node at `url`. Undefined if there are none. */
export function adviceForRedisFiles(directory: string, url: string): string | undefined {
  const name = NAMES.find((each) => existsSync(resolve(directory, each)));
  if (name === undefined) return undefined;
  const path = resolve(directory, name);
  return (
    `${path} holds Redis data, which is not loaded. Load it with \`kvnode import ` +
    `${shellWord(path)} --node ${shellWord(url)}\`, or run kvnode redis-server instead.`
  );
}
