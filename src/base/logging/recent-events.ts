/**
 * A node's most recent notable log events, for `GET /events`. Any token with the `read` role may
 * see them, so audit lines, failed logins, security gaps and stack traces are left out.
 */

import { named, type SettingKey } from "../text/terms.ts";
import { count, duration } from "../text/words.ts";
import type { LogEvent } from "./log-events.ts";

export const EVENTS_KEPT = 200;

type Level = "info" | "warn" | "error";

export interface LogLine {
  readonly level: Level;
  readonly event: LogEvent;
  readonly fields: Readonly<Record<string, unknown>>;
}

export interface NodeEvent {
  readonly number: number;
  readonly at: string;
  readonly type: LogEvent;
  readonly message: string;
  readonly level: Level;
  readonly partition?: number;
}

/**
 * The message of each notable event. Each `{field}` is replaced, and the `reason` field is
 * appended.
 */
const SENTENCES: Partial<Record<LogEvent, string>> = {
  "node.started": "The node started, with version {version}.",
  "node.stopping": "The node is stopping.",
  "node.stalled": "The node answered nobody for {durationMs}.",
  "settings.differ": "A setting differs from the stored one.",
  "member.unlisted": "The node is missing from its own {MEMBERS}.",
  "address.misleading": "A node advertises the wrong address.",
  "storage.failed": "The disk is full or failing.",
  "storage.files_lost": "Files of the data directory are lost.",
  "storage.rescued": "The node saved its data under a new name.",
  "storage.rescue_failed": "The data in memory is not saved.",
  "storage.rescue_found": "A file with rescued data is left.",
  "storage.recovered": "The disk works again.",
  "storage.sync_delayed": "A sync is overdue.",
  "storage.slow": "Commits take {commitMs} on average.",
  "storage.fast": "The disk is fast again.",
  "storage.compacted": "The database was rewritten without its unused space.",
  "storage.uncompacted": "The database could not be made smaller.",
  "upgrade.complete": "All nodes support the new feature level.",
  "connections.crowded": "{open} connections exceeded {MAX_CONNECTIONS}, so idle ones were closed.",
  "certificate.renewed": "The node loaded a certificate that is valid until {validUntil}.",
  "certificate.unusable": "The new TLS files can't be used.",
  "certificate.expiring": "The certificate {subject} in {file} is valid only until {validUntil}.",
  "peer.untrusted": "The node can't establish trust with {address}.",
  "dns.failed": "The name {name} can't be resolved.",
  "dns.outdated": "{address} has moved to {ip}, and DNS still gives its old address.",
  "dns.recovered": "DNS resolves {name} again.",
  "peer.outdated": "{peer} runs an earlier release and was rejected.",
  "possible.loss": "Acknowledged writes may be lost.",
  "keys.repaired": "Keys that lacked part of their changes were repaired: {count}.",
  "lost_writes.unsaved": "The writes that the group has lost can't be saved to a file.",
  "replica.rolled_back": "The node's data was rolled back.",
  "memory.full": "The node has reached {MAX_MEMORY}.",
  "memory.available": "The node is well below {MAX_MEMORY} again.",
  "memory.differs": "The nodes have different memory limits.",
  "memory.insufficient": "The node has too little memory.",
  "replication.paused": "The leader has stopped sending data to this node.",
  "group.founded": "The node created a new group.",
  "quorum.pending": "A change of the write quorum is pending.",
  "quorum.changed": "The write quorum changes from {from} to {to}.",
  "config.reverted": "A temporary write quorum or delay has ended.",
  "config.revert_delayed": "The write quorum can't return to {writeQuorum} yet.",
  "takeover.waits": "The node can't win the election yet.",
  "takeover.defers": "The node lets a better candidate go first.",
  "clock.advanced": "The group clock advanced by {downtimeMs} of downtime.",
  "clock.unconfirmed": "Too few nodes reported the downtime, so keys expire that much later.",
  "clock.stepped": "The wall clock has jumped, and keys expire by the new time.",
  "leader.leads": "The node became leader in epoch {epoch}.",
  "leader.deposed": "The node stepped down, because epoch {promised} has begun.",
  "leader.handed_over": "The node handed over its leadership of epoch {epoch}.",
  "leader.slow": "The node is handing over to {follower}, because its commits take {commitMs}.",
  "leader.prefers": "The node is handing over to {follower}, which has priority {priority}.",
  "leader.gave_up": "The node stepped down, because it could not commit writes.",
  "leader.lost": "The link to the leader {leader} broke.",
  "leader.missing": "No leader has contacted the node.",
  "leader.fenced": "The node rejected a leader from the earlier epoch {epoch}.",
  "leader.foreign": "{leader}, the leader of another group, connected.",
  "forward.failed": "The node can't connect to its leader at {address}.",
  "forward.recovered": "The node can connect to its leader at {address} again.",
  "follower.connected": "The link to {follower} at {address} is up.",
  "follower.lost": "The link to {address} broke.",
  "follower.unreachable": "{address} is unreachable.",
  "follower.behind": "{follower} fell behind and is catching up.",
  "follower.paused": "{follower} is sent no data, because it would exceed its {MAX_MEMORY}.",
  "follower.resumed": "{follower} has room again and is catching up.",
  "follower.stale": "The node missed purged deletes and is being rebuilt from a snapshot.",
  "follower.snapshot": "The node lacks much of the data and is being filled from a snapshot.",
  "follower.admitted": "The empty node {address} was admitted.",
  "follower.rejected": "{address} does not belong to this group.",
  "member.promoted": "{address} became a voter, and the write quorum is {writeQuorum}.",
  "member.demoted": "{address} is no longer a voter, and the write quorum is {writeQuorum}.",
  "member.moved": "A member moved from {from} to {address}.",
  "member.removed": "The node is no longer a member.",
  "member.returned": "The node was added again, and has dropped its old data.",
  "member.joined": "{address} asked to join, and is catching up.",
  "member.refused": "{address} asks to join, but can't be added.",
  "removal.ignored": "{reporter} is no member, but reports that members were removed.",
  "controller.heard": "The controller accepted this worker.",
  "controller.lost": "The controller is not responding.",
  "controller.back": "The controller is responding again.",
  "controller.refuses": "The controller rejects this worker.",
};

export class RecentEvents {
  /**
   * The events, oldest first. A count of repetitions is keyed by the line that it counts, so that
   * the next count replaces it. Other events are keyed by their number.
   */
  readonly #events = new Map<string | number, NodeEvent>();
  #number = 0;

  /**
   * Keeps the event if it is notable. For a count of repetitions, `countOf` identifies the repeated
   * line, and the event replaces that line's previous count.
   */
  add({ level, event: type, fields }: LogLine, countOf?: string): void {
    const sentence = SENTENCES[type];
    if (sentence === undefined) return;
    const { partition, reason, repeats } = fields;
    const sentences = [
      sentence.replace(/\{(\w+)\}/g, (_, name) => shown(name, fields[name])),
      typeof reason === "string" && asSentence(reason),
      typeof repeats === "number" && `Repeated ${count(repeats, "time")} in the last minute.`,
    ];
    const number = ++this.#number;
    this.#events.delete(countOf ?? number);
    this.#events.set(countOf ?? number, {
      number,
      at: new Date().toISOString(),
      type,
      message: sentences.filter(Boolean).join(" "),
      level,
      ...(typeof partition === "number" && { partition }),
    });
    const [oldest = 0] = this.#events.keys();
    if (this.#events.size > EVENTS_KEPT) this.#events.delete(oldest);
  }

  /** The events with a higher number, oldest first. */
  after(number: number): readonly NodeEvent[] {
    return [...this.#events.values()].filter((event) => event.number > number);
  }
}

/**
 * Returns the text for a placeholder in a message. `name` is a field of the event or, in capitals,
 * a setting.
 */
function shown(name: string, value: unknown): string {
  if (name === name.toUpperCase()) return named(name as SettingKey);
  return name.endsWith("Ms") ? duration(Number(value)) : String(value ?? "a node");
}

/**
 * Turns a reason into a sentence. A phrase gets the prefix `Reason:` instead of a capital letter,
 * because it may start with a node's name.
 */
function asSentence(reason: string): string {
  return /^[A-Z].*\.$/s.test(reason) ? reason : `Reason: ${reason.replace(/\.$/, "")}.`;
}
