/** What the collection clients need of a group or a cluster. */

import type { Random } from "#base/random.ts";
import type { KvService } from "#core/contracts/interfaces/service.ts";
import type { Group } from "#core/replication/group/group.ts";
import type { ProcessGate } from "#playground/simulation/process-gate.ts";
import { pick } from "../draw.ts";
import type { SimulatedWorld } from "../world/simulated-world.ts";
import type { CollectionChecks } from "./checks.ts";

/** A running process. */
export interface Site {
  readonly name: string;
  readonly gate: ProcessGate;
  /** Undefined if it neither executes nor forwards requests. */
  readonly service: Pick<KvService, "execute" | "block"> | undefined;
  /** Its replica of the collections, if it has one. */
  readonly group: Group | undefined;
}

export interface CollectionWorld extends SimulatedWorld {
  readonly collections: CollectionChecks;
  readonly sites: readonly Site[];
}

/** Picks one of those that take requests. */
export function anySite({ sites }: CollectionWorld, random: Random): Site | undefined {
  const serving = sites.filter(({ service }) => service !== undefined);
  return serving.length === 0 ? undefined : pick(random, serving);
}
