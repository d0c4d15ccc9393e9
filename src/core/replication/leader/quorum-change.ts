/** Changes the write quorum at a leader, and tracks the clients that wait for a change. */

import { KvError } from "#base/errors.ts";
import { INJECTED_BUG } from "../../contracts/injected-bug.ts";
import { isStable } from "../../entries/group/quorum-entry.ts";
import type { WantedQuorum } from "./leader.ts";
import type { ClientWait } from "./reads.ts";
import { FORCED_QUORUM_RISK, tooFewCanConfirm } from "./refusals.ts";
import type { SendingParts } from "./sender.ts";

const UNCONFIRMED = {
  quorum_timeout:
    "Too few followers confirmed the new quorum in time. The change is still pending and " +
    "takes effect when they do; GET /config shows the current quorum.",
  leader_changed:
    "This node lost its leadership before enough followers confirmed the new quorum; GET " +
    "/config on the next leader shows the current quorum.",
};

/**
 * A client that waits for a quorum change to take effect. The entry at `sequence` started the
 * change.
 */
interface Wait extends ClientWait {
  readonly sequence: number;
  /** The sequence number of the change's final entry, once it exists. */
  readonly endedBy?: number;
}

export class QuorumChange {
  readonly #parts: SendingParts;
  #waits: readonly Wait[] = [];
  /** The sequence number of the last entry that started a change. */
  #asked = 0;

  constructor(parts: SendingParts) {
    this.#parts = parts;
  }

  /** Whether a client is waiting for a change to commit. */
  get busy(): boolean {
    return this.#waits.length > 0;
  }

  /**
   * Changes the write quorum and resolves when it applies to writes. Throws `not_enough_replicas`
   * or `overloaded` if a lower quorum cannot be committed and `force` is not set.
   */
  async ask(wanted: WantedQuorum, deadlineMs: number): Promise<void> {
    const { leader, links, clock, host, sender, logger } = this.#parts;
    const { target, force } = wanted;
    const isJoint = leader.quorum.membership?.outgoing !== undefined;
    const isSame =
      target === leader.quorum.target && ((isStable(leader.quorum) && !isJoint) || !force);
    const dropsRevert = leader.quorum.revert !== undefined && wanted.revert === undefined;
    if (isSame && !dropsRevert) {
      if (!wanted.temporary && !isJoint) await this.#confirm();
      return;
    }
    const { writes } = leader.quorumTowards(target);
    const lower = writes > target;
    if ((lower || isJoint) && force) {
      host.possibleLoss(
        `The write quorum was forced down to ${target}: a node that becomes leader without ` +
          "having seen this change may miss acknowledged writes.",
      );
      host.markForced(leader.epoch);
    } else if (lower && INJECTED_BUG !== "quorum-early" && leader.availableCount < writes) {
      throw tooFewCanConfirm({ leader, links }, writes, FORCED_QUORUM_RISK);
    }
    const from = leader.quorum.target;
    if (from !== target) {
      logger.info("quorum.changed", { from, to: target });
    }
    const nowMs = clock.nowMs();
    const entry = leader.changeQuorum({ ...wanted, nowMs });
    const { sequence } = entry;
    this.#asked = sequence;
    sender.send([entry], nowMs);
    const isFinal = isStable(leader.quorum);
    // Two kinds of change must commit before the reply: lowering the quorum, and making a temporary
    // quorum permanent. Until then, a new leader could still use the higher quorum, or revert the
    // temporary one.
    if (isFinal ? isSame && !force : lower) {
      const { promise, resolve, reject } = Promise.withResolvers<void>();
      const ended = isFinal && { endedBy: sequence };
      this.#waits = [...this.#waits, { sequence, ...ended, deadlineMs, resolve, reject }];
      await promise;
    } else {
      await host.stored();
    }
  }

  /**
   * Records the decision to keep the quorum, which cancels a change that is pending on any node
   * (node/quorum-setting.ts). It does not wait for followers, because their absence is the usual
   * reason why a change is pending.
   */
  #confirm(): Promise<void> {
    const { leader, leadership, clock, host, sender } = this.#parts;
    const { target } = leader.quorum;
    const defaultQuorum = leader.hasDefaultQuorum(leadership.identity.defaultQuorum);
    const nowMs = clock.nowMs();
    sender.send([leader.changeQuorum({ target, defaultQuorum, force: false, nowMs })], nowMs);
    return host.stored();
  }

  /**
   * Writes the change's final entry when that is safe, and completes the request once that entry is
   * committed. Before the commit, the next leader might still use the old quorum. Call this after
   * each acknowledgement while a change is in progress or a client is waiting.
   */
  advance(): void {
    const { leader, clock, sender } = this.#parts;
    const nowMs = clock.nowMs();
    const entry = leader.completeQuorumChange(nowMs);
    if (entry !== undefined) {
      sender.send([entry], nowMs);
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

  /** Rejects the requests whose deadline has passed by `nowMs`. */
  expire(nowMs: number, code: keyof typeof UNCONFIRMED = "quorum_timeout"): void {
    for (const { reject } of this.#takeWaits(({ deadlineMs }) => deadlineMs <= nowMs)) {
      reject(new KvError({ code, message: UNCONFIRMED[code], outcome: "indeterminate" }));
    }
  }

  #takeWaits(matches: (wait: Wait) => boolean): readonly Wait[] {
    const over = this.#waits.filter(matches);
    this.#waits = this.#waits.filter((wait) => !over.includes(wait));
    return over;
  }
}
