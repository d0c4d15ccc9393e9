/**
 * The wait of one write: a promise that is settled by the k-th acknowledgement, by the time-out, or
 * when the quorum can't be reached any more, whichever comes first.
 *
 * It holds no timer: one sweep over the writes in the order of acceptance serves them all.
 */
import { type ErrorCode, KvError } from "../../base/errors.ts";
import type { Entry } from "../../entries/entry.ts";
import { formatVersion } from "../../entries/version.ts";

export interface Acknowledged {
  readonly entry: Entry;
  readonly acks: number;
  readonly required: number;
}

/** Why nobody can tell a client what becomes of its write. */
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
  /** The write itself; set as soon as the leader has accepted it. */
  entry: Entry | undefined;

  get result(): Promise<Acknowledged> {
    return this.#wait.promise;
  }

  acknowledged(acks: number, required: number): void {
    this.#wait.resolve({ entry: this.entry as Entry, acks, required });
  }

  /** Ends the wait with an error that says why; the write may survive or not. */
  markIndeterminate(why: IndeterminateReason, { acks, required }: Counts, timeoutMs: number): void {
    const [code, message] = explain(why, { acks, required }, timeoutMs);
    const details = { acks, required, version: formatVersion(this.entry as Entry) };
    this.#wait.reject(new KvError({ code, message, outcome: "indeterminate", details }));
  }
}

const READ_FIRST = "the write may survive, so read the key before you write it again.";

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
      const lost = `Followers were lost and ${required} confirmations can't be reached any more`;
      return ["quorum_unreachable", `${lost}, ${acks} came; ${READ_FIRST}`];
    }
    case "stops":
      return ["quorum_unreachable", `This leader stops, ${some} had confirmed; ${READ_FIRST}`];
    case "deposed": {
      const survives = "the write may survive, so read the key at the new leader before you write";
      return [
        "leader_changed",
        `This node leads no more, ${some} had confirmed; ${survives} it again.`,
      ];
    }
    case "storage failed": {
      const failed = "This leader's disk has failed before the write was stored";
      const survives = "the write may survive: read the key before you write it again.";
      return ["storage_failed", `${failed}; it is tried again, so ${survives}`];
    }
  }
}
