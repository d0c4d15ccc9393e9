/**
 * A client's wait for one write. The promise completes at the k-th acknowledgement, at the timeout,
 * or when the quorum becomes unreachable, whichever comes first.
 *
 * It has no timer of its own: one sweep over the writes in order of acceptance handles all
 * timeouts.
 */
import { type ErrorCode, KvError } from "../../base/errors.ts";
import type { Entry } from "../../entries/entry.ts";
import { formatVersion } from "../../entries/version.ts";

export interface Acknowledged {
  readonly entry: Entry;
  readonly acks: number;
  readonly required: number;
}

/** Why the outcome of a write is unknown. */
export type IndeterminateReason =
  | "timed out"
  | "followers lost"
  | "stops"
  | "deposed"
  | "storage failed";

/** How many followers have acknowledged a write, and how many must. */
interface Counts {
  readonly acks: number;
  readonly required: number;
}

export class QuorumRace {
  readonly #wait = Promise.withResolvers<Acknowledged>();
  /** The write's entry, set as soon as the leader accepts it. */
  entry: Entry | undefined;

  get result(): Promise<Acknowledged> {
    return this.#wait.promise;
  }

  acknowledged(acks: number, required: number): void {
    this.#wait.resolve({ entry: this.entry as Entry, acks, required });
  }

  /** Rejects the promise with an error that gives the reason. The write may or may not survive. */
  markIndeterminate(why: IndeterminateReason, { acks, required }: Counts, timeoutMs: number): void {
    const [code, message] = explain(why, { acks, required }, timeoutMs);
    const details = { acks, required, version: formatVersion(this.entry as Entry) };
    this.#wait.reject(new KvError({ code, message, outcome: "indeterminate", details }));
  }
}

const READ_FIRST = "the write may still be applied, so read the key before you retry.";

function explain(
  why: IndeterminateReason,
  { acks, required }: Counts,
  timeoutMs: number,
): readonly [ErrorCode, string] {
  const some = `${acks} of ${required} followers`;
  switch (why) {
    case "timed out":
      return ["quorum_timeout", `${some} confirmed within ${timeoutMs} ms; ${READ_FIRST}`];
    case "followers lost": {
      const lost = `The quorum became unreachable after ${some} confirmed`;
      return ["quorum_unreachable", `${lost}; ${READ_FIRST}`];
    }
    case "stops":
      return [
        "quorum_unreachable",
        `This leader is stopping after ${some} confirmed; ${READ_FIRST}`,
      ];
    case "deposed": {
      const survives = "the write may still be applied, so read the key from the new leader";
      return [
        "leader_changed",
        `This node lost its leadership after ${some} confirmed; ${survives} before you retry.`,
      ];
    }
    case "storage failed": {
      const failed = "This leader's disk failed before the write was stored";
      const survives = "the write may still be applied: read the key before you retry.";
      return ["storage_failed", `${failed}; the node keeps trying to store it, so ${survives}`];
    }
  }
}
