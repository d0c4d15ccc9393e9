/** How a leader changes the write quorum, and what a client that asks for it waits for. */
import { INJECTED_BUG } from "../../api/injected-bug.ts";
import { KvError } from "../../base/errors.ts";
import { isStable } from "../../entries/quorum-entry.ts";
import { FORCED_QUORUM_RISK, tooFewCanConfirm } from "./refusals.ts";
import type { SendingParts } from "./sender.ts";

/** A client waits until the quorum that this entry asks for holds. */
interface Wait {
  readonly sequence: number;
  /** The sequence of the entry that ends the change, once there is one. */
  readonly endedBy?: number;
  readonly deadlineMs: number;
  resolve(): void;
  reject(error: KvError): void;
}

export class QuorumChange {
  readonly #parts: SendingParts;
  #waits: readonly Wait[] = [];
  /** The sequence of the last entry that asked for another quorum. */
  #asked = 0;

  constructor(parts: SendingParts) {
    this.#parts = parts;
  }

  /** Somebody waits for a lower quorum to hold. */
  get busy(): boolean {
    return this.#waits.length > 0;
  }

  /**
   * Asks for another write quorum and resolves when it holds for writes. Throws
   * `not_enough_replicas` or `overloaded` where a lower one can't be committed and `force` is not
   * set.
   */
  async ask(wanted: { target: number; force: boolean; deadlineMs: number }): Promise<void> {
    const { leader, links, clock, host, sender } = this.#parts;
    const { target, force, deadlineMs } = wanted;
    if (target === leader.quorum.target && (isStable(leader.quorum) || !force)) {
      return;
    }
    const { writes } = leader.quorumTowards(target);
    const lower = writes > target;
    if (lower && force) {
      host.possibleLoss(
        `The write quorum was forced down to ${target}: a node that takes over without having ` +
          "heard of it may miss acknowledged writes.",
      );
    } else if (lower && INJECTED_BUG !== "quorum-early" && leader.availableCount < writes) {
      throw tooFewCanConfirm({ leader, links }, writes, FORCED_QUORUM_RISK);
    }
    const nowMs = clock.nowMs();
    const entry = leader.changeQuorum({ target, force, nowMs });
    const { sequence } = entry;
    this.#asked = sequence;
    sender.send(entry, nowMs);
    if (lower && !isStable(leader.quorum)) {
      const { promise, resolve, reject } = Promise.withResolvers<void>();
      this.#waits = [...this.#waits, { sequence, deadlineMs, resolve, reject }];
      await promise;
    } else {
      await host.stored();
    }
  }

  /**
   * Ends the change if it is time, and answers once that is committed: else the next leader might
   * count by the old quorum. To be called while it lasts or somebody waits, whenever a follower has
   * spoken.
   */
  advance(): void {
    const { leader, clock, sender } = this.#parts;
    const nowMs = clock.nowMs();
    const entry = leader.completeQuorumChange(nowMs);
    if (entry !== undefined) {
      sender.send(entry, nowMs);
      this.#waits = this.#waits.map((wait) =>
        wait.sequence === this.#asked ? { ...wait, endedBy: entry.sequence } : wait,
      );
    }
    const { commitWatermark } = leader;
    const matches = ({ endedBy = Number.POSITIVE_INFINITY }: Wait) => endedBy <= commitWatermark;
    for (const { resolve } of this.#takeWaits(matches)) {
      resolve();
    }
  }

  /** Rejects those whose time is over. */
  expire(nowMs: number): void {
    for (const { reject } of this.#takeWaits(({ deadlineMs }) => deadlineMs <= nowMs)) {
      reject(timedOut());
    }
  }

  /** The leader stops, or leads no more. */
  end(): void {
    for (const { reject } of this.#takeWaits(() => true)) {
      reject(leftOpen());
    }
  }

  #takeWaits(matches: (wait: Wait) => boolean): readonly Wait[] {
    const over = this.#waits.filter(matches);
    this.#waits = this.#waits.filter((wait) => !over.includes(wait));
    return over;
  }
}

function timedOut(): KvError {
  return new KvError({
    code: "quorum_timeout",
    message:
      "Too few followers confirmed the new quorum in time; it is still asked for and holds when " +
      "they do. GET /config says what holds now.",
    outcome: "indeterminate",
  });
}

function leftOpen(): KvError {
  return new KvError({
    code: "leader_changed",
    message:
      "This node led no more before enough followers had confirmed the new quorum; GET /config " +
      "at the next leader says what holds.",
    outcome: "indeterminate",
  });
}
