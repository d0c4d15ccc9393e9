/** Copies the function libraries of Redis. A refusal at either end is only a warning. */

import { printNote } from "../../io/output.ts";
import type { NodeClient } from "../../nodes/node-client.ts";
import {
  deleteLibrary,
  loadLibraries,
  type Sources,
  showLibraries,
} from "../../transfer/libraries.ts";
import type { RedisConnection } from "./connection.ts";
import { infoOf } from "./group-pages.ts";

export async function nameLibraries(servers: readonly RedisConnection[]): Promise<void> {
  const sources = await readLibraries(servers);
  if (sources?.size) printNote(`The import would load ${showLibraries([...sources.keys()])}.`);
}

/** Returns those that it has loaded. Given them as `earlier`, it copies only the changes since. */
export async function copyLibraries(
  servers: readonly RedisConnection[],
  client: NodeClient,
  earlier: Sources = new Map(),
): Promise<Sources> {
  const sources = await readLibraries(servers);
  if (sources === undefined) return earlier;
  for (const [name, source] of earlier) {
    if (sources.get(name)?.equals(source)) sources.delete(name);
    else {
      // A changed one is deleted too, because another library may now have one of its functions.
      const failure = await deleteLibrary(client, name);
      if (failure) printNote(`Warning: could not delete the library ${name}. ${failure.message}`);
    }
  }
  const failures = await loadLibraries(client, sources);
  for (const [why, names] of Map.groupBy(failures.keys(), (name) => failures.get(name)?.message)) {
    printNote(`Warning: could not load ${showLibraries(names)}. ${why}`);
    for (const name of names) sources.delete(name);
  }
  if (sources.size > 0) printNote(`Loaded ${showLibraries([...sources.keys()])}.`);
  return sources;
}

/** Each primary of a Redis cluster has its own. Undefined if they may not be read. */
async function readLibraries(servers: readonly RedisConnection[]): Promise<Sources | undefined> {
  const sources: Sources = new Map();
  for (const redis of servers) {
    const [reply] = await redis.pipeline([["function", "list", "withcode"]]);
    if (reply instanceof Error) {
      // INFO tells whether anything is missed, also if FUNCTION has been renamed.
      const [info] = await redis.pipeline([["info", "memory"]]);
      const amount = /^number_of_libraries:(\d+)/m.exec(String(info))?.[1];
      if (amount ? amount === "0" : /unknown (sub)?command/i.test(reply.message)) continue;
      return void printNote(
        `Warning: function libraries are not copied, because ${redis.name} refuses FUNCTION ` +
          "LIST; allow it, for example with the ACL rule +function|list.",
      );
    }
    for (const library of (reply as unknown[]).map(infoOf)) {
      sources.set(String(library.library_name), library.library_code as Buffer);
    }
  }
  return sources;
}
