/**
 * Keeps data from uncommitted writes from leaking through a function library's Lua variables. See
 * ../functions/DESIGN.md.
 */
import type { Trace } from "#core/engine/open-batch.ts";
import type { View } from "#core/engine/view.ts";
import { FUNCTIONS_PREFIX } from "#core/entries/keys/internal-keys.ts";
import type { Lua } from "../lua/lua.ts";
import type { FunctionCall } from "../lua/run.ts";

type Instance = Pick<FunctionCall, "owner" | "resets" | "changed">;

interface Change extends Trace {
  readonly leader: View["leader"];
}

export class Variables {
  readonly #lua: Lua;
  /** The last run of each library instance whose variables have changed, by SHA-1 and owner. */
  readonly #changes = new Map<string, Map<string, Change>>();

  constructor(lua: Lua) {
    this.#lua = lua;
  }

  /**
   * Chooses the instance of a library's variables for a run. Returns undefined if the request must
   * wait until the instance's last run is committed.
   */
  take(sha: string, prefix: string, view: View): Instance | undefined {
    const changes = this.#changes.getOrInsertComputed(sha, () => new Map());
    const owner = ownerFor(changes, prefix, view);
    const last = changes.get(owner);
    if (last !== undefined && view.traces?.includes(last)) return { owner };
    if (last !== undefined && !view.mayUse(last.key)) return undefined;
    const resets = last !== undefined && last.sequence === undefined;
    if (resets) changes.set(owner, { ...last, sequence: 0 });
    function changed(): void {
      const key = last?.key ?? `${FUNCTIONS_PREFIX}variables/${sha}${owner}`;
      const change = { key, leader: view.leader, sequence: undefined };
      changes.set(owner, change);
      view.traces ??= [];
      view.traces.push(change);
    }
    return { owner, resets, changed };
  }

  resetAll(): void {
    this.#changes.clear();
    this.#lua.resetLibraries();
  }
}

/**
 * Returns the name of the instance to use. Partitions normally share one instance per token prefix.
 * If an uncommitted run of another partition holds the shared instance, this partition uses a
 * private instance instead of waiting. Once it has changed the private instance's variables, it
 * keeps using that instance.
 */
function ownerFor(changes: Map<string, Change>, prefix: string, view: View): string {
  const shared = ` ${prefix}`;
  const last = changes.get(shared);
  if (changes.size === 0 || view.partition === undefined) return shared;
  const own = view.partition + shared;
  const isHeld =
    last && last.leader !== view.leader && !last.leader.isCommitted(last.sequence ?? 0);
  return isHeld || changes.has(own) ? own : shared;
}
