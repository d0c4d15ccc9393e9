/**
 * Applies a WRITE_QUORUM that differs from the one at the node's last start.
 *
 * The setting is compared with its own earlier value, not with the group's quorum, so that a plain
 * restart never undoes `kvnode quorum`. A changed value is stored as pending, together with the
 * last decision on the quorum that this node knew (`decisionOf`). It applies only while that
 * decision stands. So when every node has the change, the first one to lead applies it and thereby
 * cancels it on the others, and no node can later bring it back.
 *
 * Only a committed decision ends a pending change. If this node's own entry is lost in a failover,
 * the change is therefore still pending.
 */

import type { Clock } from "#base/clock.ts";
import { KvError } from "#base/errors.ts";
import type { Logger } from "#base/logging/log.ts";
import { kvnodeAtNode, named } from "#base/text/terms.ts";
import { count } from "#base/text/words.ts";
import type { StoredQuorumSetting } from "../../contracts/protocol/group-record.ts";
import { decisionOf, lastingQuorum, QUORUM_KEY } from "../../entries/group/quorum-entry.ts";
import type { Group } from "../group/group.ts";
import type { NodeSettings } from "../options.ts";
import type { NodeEvents } from "./events.ts";

/** How long after its start a node warns of a pending change. The others may be starting too. */
const WARN_AFTER_MS = 5_000;

export function quorumSettingOf(settings: NodeSettings): StoredQuorumSetting {
  return { value: settings.defaultQuorum ? null : settings.writeQuorum };
}

/** The parts of the node that QuorumSetting uses. */
interface Host {
  readonly settings: NodeSettings;
  readonly clock: Clock;
  readonly events: NodeEvents;
  readonly group: Group;
  readonly stopping: boolean;
}

export class QuorumSetting {
  readonly #node: Host;
  readonly #logger: Logger;
  readonly #value: number | null;
  /** Whether the setting has been compared with the group's quorum since the start. */
  #compared = false;

  constructor(node: Host, logger: Logger) {
    this.#node = node;
    this.#logger = logger;
    this.#value = quorumSettingOf(node.settings).value;
  }

  /** The quorum that this node will set when it leads, if that is not the group's. */
  get pending(): number | undefined {
    const target = this.#node.group.record.quorumSetting?.pending?.target;
    return target === this.#quorum ? undefined : target;
  }

  start(): void {
    const { group, clock, events } = this.#node;
    const last = group.record.quorumSetting;
    const value = this.#value;
    if (last?.value !== value) {
      const isChange = last !== undefined && value !== null;
      const pending = isChange ? { target: value, replaces: this.#decision } : last?.pending;
      group.storeQuorumSetting({ value, pending });
    }
    if (group.record.quorumSetting?.pending === undefined) return;
    // Do not wait for the next tick, or the first writes after a restart would use the old quorum.
    events.on("groupChanged", () => clock.after(0, () => this.check()));
    clock.after(WARN_AFTER_MS, () => this.#warnIfPending());
  }

  check(): void {
    const { group, stopping } = this.#node;
    const { leader, record } = group;
    const pending = record.quorumSetting?.pending;
    if ((pending === undefined && this.#compared) || stopping || !this.#knowsQuorum) return;
    if (pending === undefined) {
      if (leader !== undefined) this.#warnIfIgnored();
    } else if (pending.replaces !== this.#decision) {
      this.#end(pending.target);
    } else if (leader?.canChangeQuorum(pending.target)) {
      leader.changeQuorum(pending.target, { force: false, temporary: false }).catch(ignoreKvError);
    } else if (leader === undefined && pending.target === this.#quorum) {
      // If this node confirmed the quorum at some later election, it would cancel newer changes.
      this.#end(pending.target);
    }
  }

  get #quorum(): number | undefined {
    const { quorum } = this.#node.group;
    return quorum && lastingQuorum(quorum);
  }

  get #decision(): string {
    return decisionOf(this.#node.group.replica.get(QUORUM_KEY));
  }

  /** Whether this node has the group's current quorum entry, and that entry is committed. */
  get #knowsQuorum(): boolean {
    const { leader, follower, replica, watermarks } = this.#node.group;
    const follows = follower.leadership !== undefined && follower.core.synced;
    if (leader === undefined && (!follows || follower.core.catchingUp)) return false;
    return (replica.get(QUORUM_KEY)?.sequence ?? 0) <= watermarks.commitWatermark;
  }

  #end(target: number): void {
    const { group } = this.#node;
    group.storeQuorumSetting({ value: this.#value });
    this.#warnIfNotInUse(target, "the group's quorum was set in the meantime");
  }

  #warnIfIgnored(): void {
    const why = "only a value that differs from this node's previous start applies";
    this.#warnIfNotInUse(this.#value, why);
  }

  #warnIfNotInUse(value: number | null, why: string): void {
    this.#compared = true;
    const quorum = this.#quorum;
    if (value === null || value === quorum) return;
    const reason =
      `${named("WRITE_QUORUM")} is ${value}, but the group keeps its write quorum of ${quorum}, ` +
      `because ${why}. To change it, run ${kvnodeAtNode(`quorum ${value}`)}.`;
    this.#logger.warn("settings.differ", { reason });
  }

  #warnIfPending(): void {
    const { pending } = this;
    if (pending === undefined) return;
    const writes = this.#quorum ?? 0;
    const reason =
      `${named("WRITE_QUORUM")} has changed to ${pending}, but the write quorum stays ${writes} ` +
      `until this node leads with ${count(Math.max(pending, writes), "follower")}; ` +
      `${kvnodeAtNode("status")} says what to do.`;
    this.#logger.warn("quorum.pending", { reason });
  }
}

/** After a timeout or a failover, a later `check` finds out whether the change has applied. */
function ignoreKvError(error: unknown): void {
  if (!(error instanceof KvError)) throw error;
}
