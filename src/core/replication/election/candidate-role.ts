/**
 * A node's time as a candidate. It starts a campaign (candidate.ts), acts on the outcome, and
 * stores the state of a new leader. Once that state is on disk, leader-role.ts takes over.
 */

import { refusal } from "#base/errors.ts";
import { INJECTED_BUG } from "../../contracts/injected-bug.ts";
import { generationOf } from "../../entries/formats/epoch.ts";
import { assertRule } from "../assert-rule.ts";
import { LeaderClock } from "../clock/leader-clock.ts";
import { type Campaign, newGroup } from "./campaign.ts";
import { type CampaignOutcome, Candidate } from "./candidate.ts";
import type { CandidateRoleHost } from "./hosts.ts";
import type { Elected, RoleParts } from "./leader-role.ts";
import { superseded } from "./refusals.ts";
import type { Inherited, Victory } from "./state-merge.ts";

export interface CandidateRoleParts extends RoleParts {
  readonly state: CandidateRoleHost;
  /** Called when the group is created from this node's settings. */
  onFounded(): void;
  /** Called when an empty node has learned which group it belongs to. */
  onJoined(): void;
  /** Called when the new leader's state is stored. */
  onElected(elected: Elected): void;
}

export class CandidateRole {
  /** Set while this node campaigns. */
  candidate: Candidate | undefined;
  readonly #parts: CandidateRoleParts;
  readonly #state: CandidateRoleHost;
  /** Set from a victory until the end of that turn. */
  #won: { readonly candidate: Candidate | undefined; readonly victory: Victory } | undefined;
  /** Set while an operator waits for the outcome of a manual election. */
  #promotion: PromiseWithResolvers<void> | undefined;

  constructor(parts: CandidateRoleParts) {
    this.#parts = parts;
    this.#state = parts.state;
  }

  start(campaign: Campaign): void {
    const links = this.#parts.linksTo(campaign.members, campaign.slot);
    const candidate = new Candidate({
      campaign,
      state: this.#state,
      links,
      leaderClock: new LeaderClock(this.#state),
      onOutcome: (outcome) => this.#onOutcome(outcome),
    });
    this.candidate = candidate;
    links.start();
    candidate.start();
  }

  /** Replaces any current campaign with a manual one, and resolves when this node is leader. */
  promote(campaign: Campaign): Promise<void> {
    this.#promotion?.reject(superseded());
    this.#promotion = Promise.withResolvers<void>();
    const promoted = this.#promotion.promise;
    this.stop();
    this.start(campaign);
    return promoted;
  }

  /** Ends the current campaign, if any. */
  stop(): void {
    const candidate = this.candidate;
    this.candidate = undefined;
    candidate?.stop();
    candidate?.links.stop();
  }

  /** Yields to another leader or candidate. A manual campaign in its pre-vote continues. */
  yieldToRival(epoch: number): void {
    const candidate = this.candidate;
    if (candidate === undefined || (candidate.manual && !candidate.voting)) {
      return;
    }
    if (generationOf(epoch) < (candidate.campaign.assigned?.generation ?? 0)) {
      // The controller has already replaced that rival, and requests are waiting for this node. So
      // end this campaign without a backoff. The next campaign waits for the rival to hand over.
      this.stop();
    } else {
      this.fail(superseded());
    }
  }

  /** Makes the merged state this node's own. Called right before the turn is stored. */
  applyVictory(): void {
    const won = this.#won;
    this.#won = undefined;
    if (won === undefined) {
      return;
    }
    const { epoch, stateMerge, known, history } = won.victory;
    const { forcedEpoch } = known;
    // A rival with a higher epoch may have arrived in the same turn.
    if (this.candidate !== won.candidate || !this.#mayLead(epoch)) {
      return;
    }
    const state = this.#state;
    if (!stateMerge.keepsOwn && !state.lostWrites.mayDrop({ epoch, history, forcedEpoch })) {
      this.#won = won;
      return;
    }
    won.candidate?.leaderClock.elected();
    state.expect({ epoch, history });
    state.update({ ...state.record, ...known });
    // Discard an unfinished snapshot, which would keep its disk space until the next restart.
    if (stateMerge.keepsOwn && state.follower.core.rebuilding) state.stage({ clearIncoming: true });
    state.follower.core.retire();
    this.#inherit(epoch, stateMerge.finish(), false);
  }

  #onOutcome(outcome: CampaignOutcome): void {
    const state = this.#state;
    switch (outcome.step) {
      case "lead":
        this.#won = { candidate: this.candidate, victory: outcome };
        state.schedule();
        return;
      case "bootstrap":
        this.#bootstrapGroup();
        return;
      case "join": {
        const { identity, slot } = outcome;
        state.update({ ...state.record, identity, slot });
        this.stop();
        this.#parts.onJoined();
        return;
      }
      case "widen":
        this.#widen();
        return;
      case "fail":
        this.fail(outcome.reason);
        return;
      case "withdraw":
        this.stop();
    }
  }

  /** Starts the campaign again, including the voters that this node has heard of since it began. */
  #widen(): void {
    const { roster } = this.#state;
    const campaign = this.candidate?.campaign;
    if (roster.removed && INJECTED_BUG !== "removed-gets-votes") {
      this.fail(refusal("not_member", roster.removalAdvice.reason));
    } else if (campaign !== undefined) {
      this.stop();
      this.start({ ...campaign, ...roster.place });
    }
  }

  /** Ends the current campaign, and tells a waiting operator why. */
  fail(reason: Error): void {
    this.#promotion?.reject(reason);
    this.#promotion = undefined;
    this.#parts.backOff();
    this.stop();
  }

  /** Creates a new, empty group with this node as its leader, because no member has state. */
  #bootstrapGroup(): void {
    const state = this.#state;
    const { record, replica } = state;
    assertRule(state.kept.epoch === 0, "only a node without data creates a group");
    const created = newGroup(state);
    if (created === undefined) {
      return;
    }
    const { epoch, sequence } = created;
    if (state.assigned === undefined) {
      this.#parts.onFounded();
      state.options.logger.info("group.founded", { epoch, life: created.record.identity?.groupId });
    }
    state.update({ ...created.record, promised: Math.max(epoch, record.promised) });
    this.#inherit(epoch, { replica, sequence, inherited: 0, change: { entries: [] } }, true);
  }

  /** Stores the initial state of the new epoch. The node becomes leader once it is on disk. */
  #inherit(epoch: number, inherited: Inherited, bootstrapped: boolean): void {
    const state = this.#state;
    const { replica, sequence } = inherited;
    const commitWatermark = sequence - inherited.inherited;
    state.stage(state.follower.core.takeChange());
    state.stage(inherited.change);
    state.resetFollower({ epoch, replica, watermark: sequence, commitWatermark });
    state.update({ ...state.record, led: epoch });
    state.reportRepair(inherited.repaired ?? []);
    const candidate = this.candidate;
    state.afterwards(() => {
      // Check that this is still the same campaign. While the state was being stored, the
      // controller may have sent a new assignment with other members.
      if (this.candidate === candidate && this.#mayLead(epoch)) {
        this.#becomeLeader({ epoch, inherited, bootstrapped });
      }
    });
  }

  /** Whether this node has seen no higher epoch. */
  #mayLead(epoch: number): boolean {
    return this.#state.record.promised === epoch || INJECTED_BUG === "no-fence";
  }

  #becomeLeader(won: Pick<Elected, "epoch" | "inherited" | "bootstrapped">): void {
    const { identity } = this.#state.record;
    const candidate = this.candidate;
    if (identity === undefined || candidate === undefined) {
      return;
    }
    candidate.stop();
    this.candidate = undefined;
    const { manual, links, leaderClock, campaign } = candidate;
    const wasNamed = campaign.successor === true;
    this.#parts.onElected({ ...won, identity, links, manual, wasNamed, leaderClock });
    this.#promotion?.resolve();
    this.#promotion = undefined;
  }
}
