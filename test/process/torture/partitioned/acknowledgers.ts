/**
 * Tracks which worker acknowledged writes in each generation. A worker that becomes primary again
 * within a generation takes a new epoch, which clients do not see. Even so, two acknowledged writes
 * of a partition must never share a version, and only one worker may execute writes in a
 * generation. Another one may replay an answer from its record, with the original version.
 */
import type { Written } from "#core/contracts/api/answers.ts";
import { partitionOf } from "#core/contracts/protocol/placement.ts";
import type { Answered } from "../../../linearizability/recorder.ts";

export class Acknowledgers {
  readonly #partitions: number;
  /** The executing worker, by partition and generation. */
  readonly #nodes = new Map<string, string>();
  /** A description of each write, by partition and version. */
  readonly #writes = new Map<string, string>();

  constructor(partitions: number) {
    this.#partitions = partitions;
  }

  /** Records an acknowledgement and returns the violation, if there is one. */
  note({ operation, body }: Answered): string | undefined {
    const { key, kind, value, outcome } = operation;
    if (kind === "read" || outcome !== "ok") return undefined;
    const { version, node, replayed } = JSON.parse(body) as Written;
    const partition = partitionOf(key, this.#partitions);
    const [generation] = version.split(".");
    if (!replayed) {
      const before = this.#nodes.get(`${partition}/${generation}`) ?? node;
      if (before !== node) {
        return `${before} and ${node} executed writes of partition ${partition} in ${generation}`;
      }
      this.#nodes.set(`${partition}/${generation}`, node);
    }
    const what = `${kind} of ${key}: ${value ?? "(absent)"}`;
    const other = this.#writes.get(`${partition}/${version}`);
    this.#writes.set(`${partition}/${version}`, what);
    if (other === undefined) return undefined;
    return `partition ${partition} has two writes of version ${version}: ${other}; ${what}`;
  }
}
