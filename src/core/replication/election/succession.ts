/**
 * Decides when a leader hands over by itself, and which follower succeeds it in any handover. A
 * leader makes way for a voter with a much faster disk, or with a higher LEADER_PRIORITY.
 */

import { INJECTED_BUG } from "../../contracts/injected-bug.ts";
import { isMuchFaster } from "../../contracts/protocol/disk.ts";
import type { PeerLink } from "../../links/peer-link.ts";
import type { PeerLinks } from "../../links/peer-links.ts";
import type { GroupLeader } from "../leader/group-leader.ts";
import type { GroupView } from "./hosts.ts";
import { bestSuccessor, type Successor } from "./preference.ts";

/**
 * How long a follower's disk must have been much faster before the leader hands over, in multiples
 * of FAILOVER_TIMEOUT. Nodes measure at different moments, so when all disks slow down or recover
 * together, one disk briefly looks faster than another.
 */
const OUTPACED_TIMEOUTS = 2;
/** How long a voter with a higher priority must have been healthy before the leader hands over. */
export const HEALTHY_MS = 10_000;
/** A handover for priority has failed if this node leads again within this time. */
const LASTING_MS = 60_000;
/** Each failed handover doubles the wait for the next one, at most this many times. */
const DOUBLINGS_MAX = 8;
/** A follower that lags or is silent for longer, apart from the network's delay, is unhealthy. */
const LATE_MS = 1_000;

interface Voter extends Successor {
  readonly link: PeerLink;
}

/** A follower's process, and a time on this node's clock. */
interface Seen {
  readonly instance: string | undefined;
  readonly atMs: number;
}

export class Succession {
  readonly #state: GroupView;
  /** Since when each voter has been healthy without a break, in this leadership. */
  #healthy = new Map<PeerLink, Seen>();
  /** Since when a follower's disk has been much faster, in this leadership. */
  #outpacedSinceMs: number | undefined;
  /** This node's handovers since its disk became slow, and since one for priority last lasted. */
  readonly #handovers = { disk: 0, priority: 0 };
  /** The last handover for priority. */
  #preferred: Seen = { instance: undefined, atMs: Number.NEGATIVE_INFINITY };
  #wasNamed = false;

  constructor(state: GroupView) {
    this.#state = state;
  }

  /** Called when this node becomes leader. `wasNamed` is true if its predecessor handed over. */
  elected(wasNamed: boolean): void {
    this.#healthy.clear();
    this.#outpacedSinceMs = undefined;
    this.#wasNamed = wasNamed;
    if (this.#nowMs - this.#preferred.atMs > LASTING_MS) this.#handovers.priority = 0;
  }

  /** Returns the link to the best successor, or undefined if no voter is up to date. */
  successor(leader: GroupLeader, links: PeerLinks): PeerLink | undefined {
    return bestSuccessor(this.#voters(leader, links), this.#state.options.disk.status)?.link;
  }

  /** Called periodically while this node leads. Returns true if it should hand over now. */
  isDue(leader: GroupLeader, links: PeerLinks, failoverMs: number): boolean {
    const voters = this.#voters(leader, links);
    this.#noteHealth(voters);
    const isOutpaced = this.#hasBeenOutpaced(links, failoverMs);
    const { disk, leaderPriority, logger } = this.#state.options;
    const best = bestSuccessor(voters, disk.status);
    if (best === undefined || !canElect(leader, voters.length + 1, this.#state)) return false;
    const follower = best.link.peer?.node;
    if (isOutpaced && isMuchFaster(best.disk, disk.status)) {
      this.#outpacedSinceMs = undefined;
      this.#handovers.disk += 1;
      logger.warn("leader.slow", { commitMs: disk.status.commitMs, follower });
      return true;
    }
    if (best.priority <= leaderPriority || !this.#hasProvedItself(best.link)) return false;
    this.#preferred = { instance: best.link.peer?.instance, atMs: this.#nowMs };
    this.#handovers.priority += 1;
    logger.info("leader.prefers", { follower, priority: best.priority });
    return true;
  }

  /** The up-to-date voters. A member in any other role would not campaign, or not stay leader. */
  #voters(leader: GroupLeader, { peers }: PeerLinks): Voter[] {
    const { roster, options } = this.#state;
    const plain = roster.members.filter(({ role }) => role === "voter").map(({ slot }) => slot);
    const current = peers.flatMap((link, index) =>
      plain.includes(link.slot) && leader.isUpToDate(index) ? { link, index } : [],
    );
    const disks = [options.disk.status, ...current.map(({ link }) => link.disk)];
    return current.map(({ link, index }) => {
      const { disk, aliveAtMs, peer, lastRoundTripMs, roundTripMs = lastRoundTripMs } = link;
      const lagMs = leader.followerView(index).lagMs - options.lab.maxDelayMs;
      const lateMs = Math.max(lagMs, options.clock.longWork.silentMs(aliveAtMs)) - roundTripMs;
      return {
        link,
        disk,
        isOutpaced: disk !== undefined && disks.some((other) => isMuchFaster(other, disk)),
        isLate: lateMs > LATE_MS,
        priority: peer?.leaderPriority ?? 0,
        roundTripMs,
        lastRoundTripMs,
        healthySinceMs: this.#healthy.get(link)?.atMs ?? this.#nowMs,
      };
    });
  }

  #noteHealth(voters: readonly Voter[]): void {
    const before = this.#healthy;
    this.#healthy = new Map();
    for (const { link, isOutpaced, isLate } of voters) {
      if (isOutpaced || isLate) continue;
      // Compare the processes, because a follower can restart and catch up between two calls.
      const now = { instance: link.peer?.instance, atMs: this.#nowMs };
      const known = before.get(link);
      this.#healthy.set(link, known !== undefined && known.instance === now.instance ? known : now);
    }
  }

  /** Whether this voter has been healthy for long enough to be given the leadership. */
  #hasProvedItself(link: PeerLink): boolean {
    const healthy = this.#healthy.get(link);
    if (healthy === undefined) return false;
    // A preferred node that has handed back in order to restart has not failed.
    const hasRestarted = this.#wasNamed && healthy.instance !== this.#preferred.instance;
    if (hasRestarted || INJECTED_BUG === "priority-flaps") this.#handovers.priority = 0;
    // The first failure may have been a single crash, so it does not delay the next handover.
    const failures = Math.max(0, this.#handovers.priority - 1);
    return this.#nowMs - healthy.atMs >= doubled(HEALTHY_MS, failures);
  }

  /** Whether this node's disk is slow, and a follower's has been much faster for long enough. */
  #hasBeenOutpaced({ peers }: PeerLinks, failoverMs: number): boolean {
    const own = this.#state.options.disk.status;
    if (!own.slow) this.#handovers.disk = 0;
    // Compare with disconnected followers too. A very slow disk makes links time out, and such a
    // timeout must not restart the wait before the handover.
    if (!peers.some(({ disk }) => isMuchFaster(disk, own))) {
      this.#outpacedSinceMs = undefined;
      return false;
    }
    this.#outpacedSinceMs ??= this.#nowMs;
    const waitMs = doubled(OUTPACED_TIMEOUTS * failoverMs, this.#handovers.disk);
    return own.slow && this.#nowMs - this.#outpacedSinceMs >= waitMs;
  }

  get #nowMs(): number {
    return this.#state.options.clock.nowMs();
  }
}

/** Whether this many voters are enough for an automatic election. */
function canElect({ quorum }: GroupLeader, voters: number, { roster }: GroupView): boolean {
  return voters >= Math.max(quorum.writes + 1, roster.voterAddresses.length - quorum.elections);
}

function doubled(waitMs: number, times: number): number {
  return waitMs * 2 ** Math.min(times, DOUBLINGS_MAX);
}
