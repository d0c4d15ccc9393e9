/** Finds the data that Redis has left in a directory. A node can't read those files. */
import { existsSync } from "node:fs";
import { resolve } from "node:path";
import { shellWord } from "#base/words.ts";

/** The append-only files come first, because they are more recent than a snapshot. */
const NAMES = ["appendonlydir", "appendonly.aof", "dump.rdb"];
/** It is clear of the ports that a local cluster takes from 6379 on. */
const PORT = 6479;

/** Says how to load them into the node at `url`. Undefined if there are none. */
export function adviceForRedisFiles(directory: string, url: string): string | undefined {
  const name = NAMES.find((each) => existsSync(resolve(directory, each)));
  if (name === undefined) return undefined;
  return (
    `${resolve(directory, name)} holds Redis data, which is not loaded. To load it, run ` +
    `\`redis-server --bind 127.0.0.1 --port ${PORT} --dir ${shellWord(resolve(directory))} ` +
    `--save ''${name === "dump.rdb" ? "" : " --appendonly yes"}\`, and once that is ready, ` +
    `\`kvnode import --from redis://127.0.0.1:${PORT} --node ${shellWord(url)}\`.`
  );
}
