/**
 * Restarts the history of the plain clients after a loss. Until the new state is known, each
 * acknowledged write that the survivors had not confirmed counts as indeterminate. Afterward, those
 * that were lost count as refused, so they must never be seen again.
 */
import { compareVersions, type Version } from "#core/entries/formats/version.ts";
import { type LoggedOperation, nameOf } from "../invariants/operation-log.ts";
import type { SimulatedWorld } from "../world/simulated-world.ts";

export class PlainHistory {
  readonly #world: SimulatedWorld;
  /** The writes and deletes in order. Those of one key never overlap. */
  readonly changes: LoggedOperation[] = [];
  #inDoubt: readonly LoggedOperation[] = [];

  constructor(world: SimulatedWorld) {
    this.#world = world;
  }

  doubt(confirmed: Version): void {
    this.#inDoubt = this.changes.filter(
      ({ outcome, version }) =>
        outcome === "ok" && (version === undefined || compareVersions(version, confirmed) > 0),
    );
    for (const change of this.#inDoubt) change.outcome = "unknown";
  }

  /** The final checks find a confirmed write that is missing, because it stays acknowledged. */
  restart(read: (key: string) => string | undefined, mayHaveLost: boolean): void {
    for (const change of this.#inDoubt) {
      const { key, id, value } = change;
      const shown = read(key);
      const kept = this.changes.findLast(
        (it) => it.key === key && it.value === shown && it.outcome !== "refused",
      );
      const isLost = mayHaveLost && id > (kept?.id ?? -1);
      change.outcome = isLost ? "refused" : "ok";
      if (isLost) this.#world.trace.log(`${change.kind} ${key} ${nameOf(value)} is lost`);
    }
  }
}
