/**
 * Tracks which worker acknowledged writes in each generation. A worker that becomes primary again
 * within a generation takes a new epoch, which clients do not see. Even so, two acknowledged writes
 * of a partition must never share a version, and only one worker may execute writes in a
 * generation. Its successor may answer a retry from the record, with the original version, but only
 * for a write that was sent before the takeover, and so before the successor's first answer.
 */
import { partitionOf } from "../../../../src/api/placement.ts";
import type { Answered } from "../../../linearizability/recorder.ts";

export class Acknowledgers {
  readonly #partitions: number;
  /** The time of the first answer, by partition, generation and worker. */
  readonly #firstAnswersMs = new Map<string, number>();
  /** The executing worker, by partition and generation. */
  readonly #nodes = new Map<string, string>();
  /** A description of each write, by partition and version. */
  readonly #writes = new Map<string, string>();

  constructor(partitions: number) {
    this.#partitions = partitions;
  }

  /** Records an acknowledgement and returns the violation, if there is one. */
  note({ operation, body }: Answered): string | undefined {
    const { key, kind, value, outcome, invokedAtMs, returnedAtMs = Infinity } = operation;
    if (kind === "read" || outcome !== "ok") return undefined;
    const { version, node } = JSON.parse(body) as { version: string; node: string };
    const partition = partitionOf(key, this.#partitions);
    const [generation] = version.split(".");
    const term = `${partition}/${generation}`;
    const firstAnswerMs = this.#firstAnswersMs.get(`${term}/${node}`);
    if (firstAnswerMs === undefined) this.#firstAnswersMs.set(`${term}/${node}`, returnedAtMs);
    else if (invokedAtMs > firstAnswerMs) {
      const before = this.#nodes.get(term) ?? node;
      if (before !== node) {
        return `${before} and ${node} executed writes of partition ${partition} in ${generation}`;
      }
      this.#nodes.set(term, node);
    }
    const what = `${kind} of ${key}: ${value ?? "(absent)"}`;
    const other = this.#writes.get(`${partition}/${version}`);
    this.#writes.set(`${partition}/${version}`, what);
    if (other === undefined) return undefined;
    return `partition ${partition} has two writes of version ${version}: ${other}; ${what}`;
  }
}
