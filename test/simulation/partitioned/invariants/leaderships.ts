/**
 * Checks the acknowledgements of a partition: one process per epoch, one worker per generation, and
 * enough replicas for each acknowledged write.
 */

import type { Entry } from "#core/entries/formats/entry.ts";
import type { WriteAnswer } from "../../../support/in-process/writes.ts";
import { Acknowledgements, type HeldAt } from "../../invariants/acknowledgements.ts";
import type { Rule } from "../../invariants/violation.ts";

export class Leaderships {
  readonly #broken: (rule: Rule, message: string, key: string) => void;
  readonly #acknowledgements: Acknowledgements;
  readonly #primaries = new Map<number, string>();
  readonly #seen = new WeakSet<Entry>();

  constructor(options: {
    readonly workers: number;
    readonly heldAt: HeldAt;
    readonly broken: (rule: Rule, message: string, key: string) => void;
  }) {
    const { workers: nodes, heldAt, broken } = options;
    this.#broken = broken;
    this.#acknowledgements = new Acknowledgements({ nodes, heldAt, broken });
  }

  /** Called in the primary's process, before the response is forwarded. */
  acknowledged(leader: {
    readonly process: string;
    readonly worker: string;
    readonly answer: WriteAnswer;
    /** When the client sent the request. */
    readonly sinceMs: number;
  }): void {
    const { process, worker, answer, sinceMs } = leader;
    const { entry } = answer;
    if (this.#seen.has(entry)) {
      return;
    }
    this.#seen.add(entry);
    const generation = Math.floor(entry.epoch);
    const known = answer.replayed ? worker : this.#primaries.getOrInsert(generation, worker);
    if (known !== worker) {
      const message = `${known} and ${worker} both acknowledged writes in generation ${generation}`;
      this.#broken("leaders", message, entry.key);
    }
    this.#acknowledgements.came(process, { invokedAtMs: sinceMs }, answer);
  }
}
