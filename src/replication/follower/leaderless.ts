/**
 * A follower that no leader reaches still answers local reads, while what it holds gets older. It
 * says so in its log, in `/ready` and `/status`, and with each local read.
 *
 * Most often the leader is away. But if the follower has moved, even a living leader can't find it,
 * since a group keeps the addresses of its members. Only the follower can notice that.
 */
import type { GroupRecord } from "../../api/group-record.ts";
import { configuredMembers, howToMove } from "../members.ts";

/** How long it waits before it says so; a leader that starts again needs less. */
const WARN_AFTER_MS = 3_000;

/** What has to be known of the follower. */
export interface Follower {
  /** Its URL. */
  readonly address: string;
  /** URL of the leader that it last heard. */
  readonly leaderAddress: string | null;
  readonly record: GroupRecord;
  /** It leads, wants to, or hears a leader. */
  readonly led: boolean;
  /** It holds nothing that could be old. */
  readonly blank: boolean;
}

export class Leaderless {
  #sinceMs: number | undefined;
  #logged = false;
  #warning: string | undefined;

  /** A sentence for people, undefined while there is a leader. */
  get warning(): string | undefined {
    return this.#warning;
  }

  /** The log has just said that the leader is gone. */
  logged(): void {
    this.#logged = true;
  }

  /** Called now and then. True when the log should say so: once, and not after `told`. */
  check(follower: Follower, nowMs: number): boolean {
    if (follower.led || follower.blank) {
      this.#sinceMs = undefined;
      this.#warning = undefined;
      return false;
    }
    this.#sinceMs ??= nowMs;
    if (this.#warning !== undefined || nowMs - this.#sinceMs < WARN_AFTER_MS) {
      return false;
    }
    const why = whyLeaderless(follower);
    this.#warning = `No leader reaches this node, so what it holds may be old. ${why}`;
    return !this.#logged;
  }
}

/** Why no leader reaches it and what to do, in a sentence for people. */
export function whyLeaderless({ address, leaderAddress, record }: Follower): string {
  const moved = configuredMembers(record, { address });
  if (moved !== undefined) {
    return (
      `Its group looks for it at ${record.identity?.members[record.slot]}, and its ADDRESS is ` +
      `${address}: start it where it was, or ${howToMove(moved)}.`
    );
  }
  if (record.identity === undefined) {
    return (
      "No leader has contacted this node. Start the leader; if the group is already running, " +
      "check that this node is one of its members, and see the leader's log."
    );
  }
  const leader =
    leaderAddress === null ? "It knows of no leader" : `Its leader ${leaderAddress} is not heard`;
  return `${leader}: kvnode status shows which nodes to start or promote.`;
}
