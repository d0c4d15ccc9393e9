/** Copies the function libraries twice, because CLIENT TRACKING does not report their changes. */
import { CommandError } from "#base/process/exit-code.ts";
import { changedLibraries, showLibraries } from "../../transfer/libraries.ts";
import { copyLibraries, readLibraries } from "../redis/libraries.ts";
import type { Target } from "../target.ts";
import { ADVICE } from "./other-clients.ts";
import type { Source } from "./source.ts";

/**
 * Copies the libraries. The returned function copies their changes since then, and resolves with
 * the number of libraries that were left out. It throws if it would undo another client's change.
 */
export async function followLibraries(sources: readonly Source[], target: Target) {
  const read = () => readLibraries(sources.map(({ redis }) => redis));
  const { sources: first } = await read();
  const loaded = first && (await copyLibraries(first, target.client)).loaded;
  return async (): Promise<number> => {
    const { sources: last, withheld } = await read();
    if (last === undefined) return withheld;
    if (first && loaded) {
      const names = [...loaded.keys(), ...last.keys().filter((name) => !first.has(name))];
      const changed = await target.atLeader((at) => changedLibraries(at, names, [loaded, last]));
      if (changed.length > 0) {
        const what = showLibraries(changed);
        throw new CommandError(`Another client has changed ${what} in kvnode; ${ADVICE}.`);
      }
    }
    return (await copyLibraries(last, target.client, loaded)).left;
  };
}
