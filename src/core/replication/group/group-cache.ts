/**
 * What the members of a group tell each other about eviction. These messages are not stored or
 * acknowledged, and losing one costs only some cache hits.
 *
 * - Each node sees only its own reads. Followers send the usage codes of the keys that they have
 *   served to the leader, which forwards them with its own, so any successor knows the hot keys.
 * - Every message names its sender's EVICTION_DATABASES, which a leader respects like its own.
 * - A worker is also filled by the partitions that it follows, and asks their primaries to evict.
 */

import type { Evictor } from "../../contracts/api/memory.ts";
import type { ReportUsageMessage, UsageMessage } from "../../contracts/protocol/messages.ts";
import type { KeyUsage, KeyUse } from "../../entries/indexes/key-usage.ts";
import type { PeerLinks } from "../../links/peer-links.ts";
import type { FollowedLeader } from "../follower/group-follower.ts";
import { overdraftDataBytes } from "../resources/memory-allowances.ts";
import type { GroupState } from "./group-state.ts";

/**
 * The interval between usage messages. It limits each group to 50,000 keys per second on a link.
 */
const SEND_AFTER_MS = 20;
/**
 * The most that a follower asks its primary to evict at once. That is about one step of work, even
 * if the keys are tiny.
 */
const NEEDED_BYTES_MAX = 256 * 1024;

export class GroupCache implements Evictor {
  readonly #state: GroupState;
  readonly #links: () => PeerLinks | undefined;
  /** The last leader to which this follower has sent its EVICTION_DATABASES. */
  #greeted: FollowedLeader | undefined;
  /**
   * The KeyUsage for which this node need not request all of the leader's usage codes. Either it
   * has already requested them, or it was the leader itself.
   */
  #filled: KeyUsage | undefined;
  #neededBytes = 0;
  #isSendDue = false;

  constructor(state: GroupState, links: () => PeerLinks | undefined) {
    this.#state = state;
    this.#links = links;
  }

  /**
   * Updates the usage tracking and the eviction role of this replica. Called after each turn,
   * because the replica or the leader may have changed.
   */
  review(): void {
    const { replica, leader, options, assigned } = this.#state;
    const { memory } = options;
    replica.trackUsage(memory.evictsByUse ? memory.scope : undefined, this.#sendSoon);
    replica.useHints(memory.eviction !== "none");
    if (leader !== undefined) this.#filled = replica.usage;
    const leadership = this.#state.follower.leadership;
    if (leadership && assigned && memory.isCache) memory.evictors.add(this);
    else memory.evictors.delete(this);
    if (assigned && memory.isCache && memory.full) {
      memory.evictors.evictExcess(memory, options.clock.nowMs());
    }
    if (leadership && (leadership !== this.#greeted || this.#wantsAll)) this.#report([]);
  }

  read(key: string): void {
    this.#state.replica.usage?.read(key);
  }

  stop(): void {
    this.#state.options.memory.evictors.delete(this);
  }

  get evictableKeys(): number {
    return this.#evictable.size;
  }

  evictableBytes(enough: number): number {
    const { roomDataBytes, limitBytes } = this.#state.options.memory;
    // The primary may be unable to evict these keys. So report none as evictable once this node has
    // used up its overdraft (the memory allowed above the limit).
    return -roomDataBytes > overdraftDataBytes(limitBytes) ? 0 : this.#evictable.bytesUpTo(enough);
  }

  evict(bytes: number, aheadBytes = 0): number {
    const before = this.#neededBytes;
    const wanted = before + Math.ceil(Math.max(bytes, aheadBytes));
    const needed = this.#evictable.bytesUpTo(Math.min(NEEDED_BYTES_MAX, wanted));
    if (needed <= before) return 0;
    this.#neededBytes = needed;
    this.#sendSoon();
    return needed - before;
  }

  /** Handles a usage message from the leader or follower at this address. */
  received(address: string, message: UsageMessage | ReportUsageMessage): void {
    const { replica, leader, options } = this.#state;
    options.memory.heard(address, message.databases);
    replica.emptyBuffer();
    for (const use of message.uses) replica.usage?.merge(use, leader !== undefined);
    if (message.type === "usage" || leader?.epoch !== message.epoch) return;
    if (message.wantsAll) replica.usage?.resendAll();
    const neededBytes = Math.min(NEEDED_BYTES_MAX, message.neededBytes);
    if (neededBytes > 0) leader.engine.evictor.evict(neededBytes);
    else if (message.uses.length === 0) this.#broadcast([]);
  }

  get #evictable() {
    return this.#state.replica.evictable(this.#state.options.memory.scope);
  }

  /**
   * Whether this follower needs all of the leader's usage codes. A node that has restarted or was
   * rebuilt knows nothing about earlier reads.
   */
  get #wantsAll(): boolean {
    return this.#state.replica.usage !== this.#filled && this.#state.follower.core.synced;
  }

  readonly #sendSoon = (): void => {
    if (this.#isSendDue) return;
    this.#isSendDue = true;
    this.#state.options.clock.after(SEND_AFTER_MS, () => {
      this.#isSendDue = false;
      const { replica, leader } = this.#state;
      const uses = replica.usage?.take() ?? [];
      if (leader === undefined && uses.length + this.#neededBytes > 0) this.#report(uses);
      else if (uses.length > 0) this.#broadcast(uses);
      if (replica.usage?.hasUnsent) this.#sendSoon();
    });
  };

  #report(uses: readonly KeyUse[]): void {
    const { leadership } = this.#state.follower;
    const wantsAll = this.#wantsAll;
    const neededBytes = this.#neededBytes;
    this.#neededBytes = 0;
    if (leadership === undefined) return;
    this.#greeted = leadership;
    if (wantsAll) this.#filled = this.#state.replica.usage;
    const common = this.#fields(leadership.epoch, uses);
    leadership.link.send({ type: "reportUsage", ...common, wantsAll, neededBytes });
  }

  #broadcast(uses: readonly KeyUse[]): void {
    const { leader, options } = this.#state;
    if (leader === undefined) return;
    const message = { type: "usage", ...this.#fields(leader.epoch, uses) } as const;
    for (const { index } of leader.followerSlots) {
      const peer = this.#links()?.peers[index];
      // Skip a congested link: usage codes must not take the queue space that entries need.
      if (peer && peer.outstandingBytes < options.linkQueueBytes / 2) peer.send(message);
    }
  }

  #fields(epoch: number, uses: readonly KeyUse[]) {
    const { group, memory } = this.#state.options;
    return { group, epoch, databases: memory.scope.databases, uses };
  }
}
