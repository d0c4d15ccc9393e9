/** The invariants that must hold at the moment a write is acknowledged to its client. */

import type { Entry } from "#core/entries/formats/entry.ts";
import { compareVersions } from "#core/entries/formats/version.ts";
import type { WriteAnswer } from "../../support/in-process/writes.ts";
import { type LoggedOperation, nameOf } from "./operation-log.ts";
import type { Rule } from "./violation.ts";

/** The newest entry that a node has held for a key; on its disk, if it has one. */
export type HeldAt = (
  slot: number,
  key: string,
  sinceMs: number,
  isReplay: boolean,
) => Entry | "lost" | undefined;

export interface AcknowledgementsOptions {
  readonly nodes: number;
  readonly heldAt: HeldAt;
  readonly broken: (rule: Rule, message: string, key: string) => void;
}

export interface AcknowledgedWrite extends Pick<LoggedOperation, "invokedAtMs"> {
  readonly entry: Entry;
}

export class Acknowledgements {
  /** Called when a client receives an acknowledgement, with the nodes that hold the write. */
  readonly listeners: ((write: AcknowledgedWrite, holders: readonly number[]) => void)[] = [];
  readonly #options: AcknowledgementsOptions;
  /** The process that acknowledged writes in each epoch. */
  readonly #leaders = new Map<number, string>();

  constructor(options: AcknowledgementsOptions) {
    this.#options = options;
  }

  /** `leader` is the name of the process, which changes each time a node starts. */
  came(leader: string, operation: Pick<LoggedOperation, "invokedAtMs">, answer: WriteAnswer): void {
    const { broken, nodes } = this.#options;
    const { entry, acks, required } = answer;
    // A replay repeats the answer of the process that ran the write, which may be another one.
    const known = answer.replayed ? leader : this.#leaders.getOrInsert(entry.epoch, leader);
    if (known !== leader) {
      broken(
        "leaders",
        `${known} and ${leader} both acknowledged writes in epoch ${entry.epoch}`,
        entry.key,
      );
    }
    const slots = Array.from({ length: nodes }, (_, slot) => slot);
    const holders = slots.filter((slot) => this.#holds(slot, answer, operation.invokedAtMs));
    if (acks < required || holders.length < required + 1) {
      const { key, value, epoch, sequence } = entry;
      const what = `${nameOf(value)} of ${epoch}.${sequence}`;
      const claim = `acknowledged with ${acks} of ${required}`;
      broken("held", `${what}, ${claim}, is held only by nodes ${holders.join(", ")}`, key);
    }
    for (const listener of this.listeners) {
      listener({ entry, invokedAtMs: operation.invokedAtMs }, holders);
    }
  }

  /** A node that lost its disk after the write started may have held the entry until then. */
  #holds(slot: number, { entry, replayed }: WriteAnswer, sinceMs: number): boolean {
    const held = this.#options.heldAt(slot, entry.key, sinceMs, replayed === true);
    return held === "lost" || (held !== undefined && compareVersions(held, entry) >= 0);
  }
}
