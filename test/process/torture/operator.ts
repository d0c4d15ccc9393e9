/** Plays the operator, who promotes nodes and changes the write quorum. */
import { type Random, randomBelow } from "#base/random.ts";
import type { Member, Members } from "./members.ts";
import type { Tally } from "./tally.ts";

/** Longer than a node takes to abandon an election. */
const PROMOTE_MS_MAX = 15_000;

type PromotionCounts = Pick<Tally, "promotions" | "refusedPromotions">;

export class Operator {
  readonly #members: Members;
  readonly #random: Random;
  readonly #tally: PromotionCounts;

  constructor(members: Members, random: Random, tally: PromotionCounts) {
    this.#members = members;
    this.#random = random;
    this.#tally = tally;
  }

  /** Promotes a random eligible follower. Returns the new leader, or undefined on failure. */
  async promote(except: readonly (Member | undefined)[] = []): Promise<Member | undefined> {
    const fit: Member[] = [];
    for (const member of this.#members.awake) {
      const status = await member.status();
      if (status === undefined || status.role === "leader" || status.blank) continue;
      if (!except.includes(member)) fit.push(member);
    }
    const chosen = fit[randomBelow(this.#random, fit.length)];
    if (chosen === undefined) return undefined;
    let promoted = false;
    try {
      const answer = await chosen.ask("POST", "/admin/promote", {}, PROMOTE_MS_MAX);
      promoted = answer.ok;
      await answer.arrayBuffer();
    } catch {
      // The node was killed in the meantime or did not respond.
    }
    if (promoted) this.#tally.promotions += 1;
    else this.#tally.refusedPromotions += 1;
    return promoted ? chosen : undefined;
  }

  /** Asks the leader to change the write quorum. Returns true if the change took effect. */
  async setQuorum(leader: Member, writeQuorum: number): Promise<boolean> {
    try {
      const answer = await leader.ask("PATCH", "/config", { writeQuorum });
      await answer.arrayBuffer();
      return answer.ok;
    } catch {
      return false;
    }
  }
}
