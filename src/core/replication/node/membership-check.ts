/**
 * Asks the other nodes for their state while this node has no leader. A leader dials only its
 * members, so any other node would wait forever without learning why. The check sends `preVote`,
 * which changes nothing there, and keeps the replies in Sightings, from which the node's standing
 * follows. An empty node also asks the nodes that dial it or that a reply names, so that it does
 * not bootstrap a second group. With AUTO_JOIN, these links carry the request to join.
 */

import { type Cancel, type Clock, poll } from "#base/clock.ts";
import { isLoopback, isSamePlace } from "#base/endpoints/loopback.ts";
import type { Logger } from "#base/logging/log.ts";
import { named } from "#base/text/terms.ts";
import type { StateMessage } from "../../contracts/protocol/messages.ts";
import { hasNeverVoted, isLeaving, isRemoved, memberAt } from "../../entries/group/membership.ts";
import { dialLink } from "../../links/handshake.ts";
import type { Link, Network } from "../../links/network.ts";
import { SILENCE_MAX_MS } from "../../links/peer-connection.ts";
import { inPlace } from "../members.ts";
import { PRE_VOTE } from "../membership/probe.ts";
import { addressesIn, isFromLeader } from "../membership/replies.ts";
import { hasMoved } from "../membership/roster.ts";
import { hasOnlyBeenAlone } from "./lone-data.ts";
import type { Node } from "./node.ts";

/**
 * The interval between queries to a peer. It is short enough that the peer does not close the link
 * for being silent.
 */
const ASK_EVERY_MS = 500;
/**
 * Delay before the first connection and between attempts. A leader dials its members much sooner.
 */
const DIAL_AFTER_MS = 2_000;
/**
 * How long a starting node waits for members to connect. This is the longest time that it can take
 * to notice a member that is reconnecting.
 */
const LISTEN_MS = DIAL_AFTER_MS + 2 * ASK_EVERY_MS;
/** LISTEN_MS for a loopback address, where a refused member dials again every 100 ms. */
const LISTEN_LOCALLY_MS = 300;
/** How long a node keeps asking a leader that it could not follow. That leader redials sooner. */
const DECLINED_MS = 3 * DIAL_AFTER_MS;
/** The longest time for which startup waits for peers whose handshakes are making progress. */
const ANSWERS_MS_MAX = 12_000;

export interface MembershipCheckParts {
  readonly node: Node;
  readonly network: Network;
  readonly clock: Clock;
  readonly logger: Logger;
  /**
   * Returns advice while the node's directory holds data that it has not loaded (such as Redis
   * files), and that a new, empty group would hide.
   */
  readonly unloadedData?: (() => string | undefined) | undefined;
}

interface Peer {
  readonly link: Link;
  greeted: boolean;
  answered: boolean;
  /** When the peer was dialed or last sent a message. */
  heardAtMs: number;
}

export class MembershipCheck {
  readonly #parts: MembershipCheckParts;
  readonly #peers = new Map<string, Peer>();
  #dialAtMs = 0;
  #listenUntilMs = 0;
  /** When this node started, or last had a leader. */
  #ledAtMs = 0;
  #logged: string | undefined;
  /** The progress of the check that MEMBERS lists this node, which takes one round of dialing. */
  #listing: "undialed" | "dialed" | "checked" = "undialed";
  /** The addresses at which this node has reached itself. */
  readonly #aliases = new Set<string>();
  /**
   * Whether another process has answered at this node's address, and advertises that address too.
   */
  #isAddressTaken = false;
  #cancel: Cancel = () => {};

  constructor(parts: MembershipCheckParts) {
    this.#parts = parts;
    const { node } = parts;
    node.events.on("dialed", (address) => {
      const { empty, roster } = node.group;
      const mayBeSecond = empty ? node.settings.role === "leader" : roster.recorded === undefined;
      if (mayBeSecond) this.#askStrangers([address]);
    });
  }

  start(): void {
    const { clock, node } = this.#parts;
    node.group.sightings.listening = true;
    this.#noteObstacles();
    this.#listenUntilMs = clock.nowMs() + LISTEN_MS;
    this.#dialAtMs = clock.nowMs() + DIAL_AFTER_MS;
    this.#ledAtMs = clock.nowMs();
    this.#cancel = clock.every(ASK_EVERY_MS, () => this.#tick());
    // A member may have been removed while it was down, and must know before it serves old values.
    if (!node.group.empty) this.#dialNew(namedNodes(node).filter((one) => isMember(one, node)));
  }

  /**
   * Resolves when the node may start. An empty node whose settings name no other node would
   * bootstrap a group at once, so it first waits to be dialed, in case members were added before it
   * lost its data. A node that has only been alone would lead at once, so it first asks the nodes
   * in its settings whether its directory is an old copy.
   */
  async listen(): Promise<void> {
    const { clock, node } = this.#parts;
    const { empty, follower, sightings } = node.group;
    const isFound = () => (follower.leadership ?? sightings.witness) !== undefined;
    if (hasOnlyBeenAlone(node)) {
      this.#dialNew(namedNodes(node));
    } else if (empty && node.settings.role === "leader" && node.settings.followers.length === 0) {
      const timeoutMs = isLoopback(node.settings.address) ? LISTEN_LOCALLY_MS : LISTEN_MS;
      await poll(clock, isFound, { timeoutMs });
    } else {
      return;
    }
    await poll(clock, () => isFound() || !this.#awaitsReply(), { timeoutMs: ANSWERS_MS_MAX });
  }

  stop(): void {
    this.#cancel();
    this.#hangUp();
  }

  #tick(): void {
    const { node, clock } = this.#parts;
    const { leader, follower, roster, sightings } = node.group;
    this.#report();
    this.#considerApplying();
    const isLed = (leader ?? follower.leadership) !== undefined;
    const declined = isLed ? undefined : this.#declinedLeader();
    if (declined !== undefined) this.#dialNew([declined]);
    const waitsForGroup = node.asksToJoin || roster.awaitsChoice || declined !== undefined;
    if (isLed || (roster.removed && !waitsForGroup)) {
      this.#ledAtMs = clock.nowMs();
      this.#dialAtMs = clock.nowMs() + DIAL_AFTER_MS;
      // A stranger dials only once, and its reply may show that this node leads a second group.
      const mayBeSecond = leader !== undefined && roster.recorded === undefined;
      if (!mayBeSecond || !this.#awaitsReply()) this.#hangUp();
      sightings.clear();
      return;
    }
    sightings.isOverdue = clock.nowMs() - this.#ledAtMs > DIAL_AFTER_MS + LISTEN_MS;
    for (const { link, greeted } of this.#peers.values()) if (greeted) link.send(PRE_VOTE);
    const isAsking = node.group.empty && this.#askStrangers(node.dialers);
    if (!isAsking && clock.nowMs() >= this.#listenUntilMs) sightings.listening = false;
    // A leaving member may never receive the entry that removes it. Ask the other members at once,
    // because this node's clients wait until it knows whether it was removed.
    const mayBeRemoved = this.#peers.size === 0 && roster.own && isLeaving(roster.own);
    if (clock.nowMs() < this.#dialAtMs && !mayBeRemoved) return;
    this.#dialAtMs = clock.nowMs() + DIAL_AFTER_MS;
    // A link to a machine that is off or unreachable never closes, and would prevent a new one.
    for (const { link, heardAtMs } of this.#peers.values()) {
      if (clock.nowMs() - heardAtMs > SILENCE_MAX_MS) link.close("the peer does not respond");
    }
    this.#dialNew(namedNodes(node));
    // If this node's directory is a copy, its original answers at the stored address.
    const stored = roster.own?.address ?? node.settings.address;
    if (hasMoved(stored, node.settings.address)) this.#dialNew([stored]);
    if (this.#listing === "dialed") this.#warnIfUnlisted();
    this.#listing = this.#listing === "undialed" ? "dialed" : "checked";
  }

  #awaitsReply(): boolean {
    const sinceMs = this.#parts.clock.nowMs() - LISTEN_MS;
    return this.#peers.values().some(({ answered, heardAtMs }) => !answered && heardAtMs > sinceMs);
  }

  /** A leader that keeps contacting this node in vain. Its reply shows what is wrong. */
  #declinedLeader(): string | undefined {
    const { node, clock } = this.#parts;
    const { declined } = node.group;
    if (declined === undefined || declined.atMs < this.#ledAtMs) return undefined;
    const { leader, atMs } = declined;
    return clock.nowMs() - atMs < DECLINED_MS || node.dialers.includes(leader) ? leader : undefined;
  }

  /**
   * With AUTO_JOIN, asks to be added if this node is not a member. The request is part of `hello`,
   * so all links are opened again.
   */
  #considerApplying(): void {
    const { node, logger } = this.#parts;
    const { roster } = node.group;
    const isOutside = roster.removed || node.standing.advice?.joinAt !== undefined;
    if (!node.settings.autoJoin || roster.hasApplied || roster.awaitsChoice || !isOutside) return;
    roster.hasApplied = true;
    if (!node.asksToJoin) return;
    logger.info("member.applying");
    // Dial the new link before closing the old one. Otherwise an empty founder would forget in
    // between that the peer holds a group's data, and could bootstrap a second group.
    for (const [address, { link }] of [...this.#peers]) {
      this.#dial(address);
      link.close("this node asks to be added");
    }
    this.#dialNew(namedNodes(node));
  }

  /**
   * Warns if MEMBERS does not list this empty node. A node with data is exempt: it knows its
   * members, and may have moved to a new ADDRESS.
   */
  #warnIfUnlisted(): void {
    const { node, logger } = this.#parts;
    const reason = node.group.empty ? whyUnlisted(node, this.#aliases) : undefined;
    if (reason !== undefined) logger.warn("member.unlisted", { reason });
  }

  /**
   * Dials those of the `dialers` that this node did not know of. Returns true if there were any.
   */
  #askStrangers(dialers: readonly string[]): boolean {
    const { node } = this.#parts;
    const known = [...namedNodes(node), ...ownAddresses(node)];
    const strangers = dialers.filter(
      (address) =>
        !known.some((one) => isSamePlace(one, address)) && node.group.sightings.follow(address),
    );
    this.#dialNew(strangers);
    return strangers.length > 0;
  }

  #dialNew(addresses: readonly string[]): void {
    for (const address of addresses) if (!this.#peers.has(address)) this.#dial(address);
  }

  #dial(address: string): void {
    const { node, network, clock } = this.#parts;
    const own = node.settings.address;
    const link = dialLink(
      address,
      { network, hello: node.hello, refusals: node.refusals, builds: node.builds },
      {
        advanced: () => {
          peer.heardAtMs = clock.nowMs();
        },
        greeted: (hello) => {
          if (hello.instance === node.hello.instance) this.#aliases.add(address);
          else this.#isAddressTaken ||= address === own && hello.address === own;
          peer.greeted = true;
          link.send(PRE_VOTE);
        },
        message: (message) => {
          peer.heardAtMs = clock.nowMs();
          if (message.type === "state" && this.#peers.get(address) === peer) {
            peer.answered = true;
            this.#onReply(address, message);
            announceMove(link, message, node);
          }
        },
        closed: () => {
          if (this.#peers.get(address) !== peer) return;
          this.#peers.delete(address);
          node.group.sightings.lost(address);
          this.#report();
        },
      },
    );
    const peer: Peer = { link, greeted: false, answered: false, heardAtMs: clock.nowMs() };
    this.#peers.set(address, peer);
  }

  #onReply(address: string, reply: StateMessage): void {
    const { node, clock } = this.#parts;
    const { group, settings } = node;
    const { sightings, roster, roles } = group;
    const isOwn = this.#aliases.has(address);
    // A leader that lacks this node for its quorum keeps stepping down. Keep its reply meanwhile,
    // so that the advice does not come and go.
    const isBetweenTerms = reply.leader === "" && address === this.#declinedLeader();
    if (!isOwn && !isBetweenTerms) sightings.replies.set(address, reply);
    // One member on a wrong volume must not stop every other member that restarts. So give this
    // node's own leader time to make contact.
    const awaitsLeader = isMember(address, node) && clock.nowMs() - this.#ledAtMs < DIAL_AFTER_MS;
    if (!awaitsLeader) roles.findings.checkForSecondGroup(address, reply);
    roles.findings.overheard(address, reply);
    // An ignored reporter must not make a sound node advise that it be emptied.
    if (roles.findings.ignoredReports.has(address) && !group.rolledBack) {
      sightings.replies.delete(address);
    }
    if (isListedByLeader(reply, node) && !roster.removed) roster.hasBelonged = true;
    if (group.empty) sightings.saw(address, reply.voteState);
    // Only the leader's own reply is sure to be up to date.
    const { leader } = reply;
    const isDialable = leader !== "" && (!isLoopback(leader) || isLoopback(address));
    if (isDialable && leader !== settings.address) this.#dialNew([leader]);
    // This node has reached itself under another name, so its ADDRESS may belong to another node.
    // Dial that address to find out.
    if (group.empty && isOwn) this.#dialNew([settings.address]);
    this.#report();
  }

  #hangUp(): void {
    for (const { link } of this.#peers.values()) link.close("the membership check has finished");
  }

  /** Notes what keeps this node from founding a group even if all other nodes are empty. */
  #noteObstacles(): void {
    const { node, unloadedData } = this.#parts;
    const { empty, sightings } = node.group;
    sightings.takenAlias = empty && this.#isAddressTaken ? [...this.#aliases][0] : undefined;
    sightings.unloadedData = empty ? unloadedData?.() : undefined;
  }

  /** Logs the advice of a standing that is due to the node's settings or directory. */
  #report(): void {
    const { node, logger } = this.#parts;
    this.#noteObstacles();
    const { kind, advice, needsOperator } = node.standing;
    const isDue = kind === "outsider" || (needsOperator && (kind !== "removed" || advice.empty));
    if (!isDue || advice.reason === this.#logged) return;
    if (advice.joinAt && node.settings.autoJoin && !node.group.roster.hasBelonged) return;
    this.#logged = advice.reason;
    logger.warn("settings.differ", { reason: advice.reason });
  }
}

/** The other nodes listed in this node's settings or data directory, and those it has heard of. */
export function namedNodes(node: Node): string[] {
  const { settings, group } = node;
  const { members = [], followers, role } = settings;
  // Include the nodes heard of: all stored members may have been replaced while this node was away.
  const known = [...group.roster.members, ...group.roster.electors];
  const heard = [...(group.record.admittedTo ?? []), ...group.sightings.leads];
  const stored = [...known.map(({ address }) => address), ...heard];
  const own = ownAddresses(node);
  return [...new Set([...members, ...(role === "leader" ? followers : []), ...stored])].filter(
    (other) => !own.some((one) => isSamePlace(one, other)),
  );
}

function isMember(address: string, { group }: Node): boolean {
  return group.roster.members.some((member) => isSamePlace(member.address, address));
}

/**
 * Returns this node's configured address and the one that its group has stored. The two differ if
 * ADDRESS is not set.
 */
function ownAddresses({ settings: { address }, group }: Node): string[] {
  return [address, group.roster.own?.address ?? address];
}

/** Returns a warning if MEMBERS is set and does not list this node under a name that works. */
function whyUnlisted({ settings }: Node, aliases: ReadonlySet<string>): string | undefined {
  const { address, members, failoverMs } = settings;
  if (members === undefined || members.some((one) => isSamePlace(one, address))) return undefined;
  const alias = members.find((one) => aliases.has(one));
  const missing = `${named("MEMBERS")} does not list this node's ${named("ADDRESS")}, ${address}`;
  if (alias === undefined) {
    return (
      `${missing}: set ${named("ADDRESS")} to this node's entry, or add it to the end of ` +
      `${named("MEMBERS")}.`
    );
  }
  // An alias usually works, because a leader can reach a node under any name. But the first member
  // must find its own ADDRESS in MEMBERS to create the group.
  if (alias !== members[0] || failoverMs === undefined) return undefined;
  return `${missing}, so this node will not create the group: set ${named("ADDRESS")} to ${alias}.`;
}

/**
 * Whether this reply is from a leader that lists this node as a member, reachable or not. A
 * `joining` member does not count: its entry may still be lost, and it must then ask again.
 */
function isListedByLeader(reply: StateMessage, { settings }: Node): boolean {
  const { voteState } = reply;
  const isOwn = (address: string) => isSamePlace(address, settings.address);
  const role = voteState.quorum.membership?.members.find(({ address }) => isOwn(address))?.role;
  return isFromLeader(reply) && role !== "joining" && addressesIn(reply).some(isOwn);
}

/** Announces this node's address to the peer, if the peer expects this node at another address. */
function announceMove(link: Link, reply: StateMessage, { group, settings }: Node): void {
  const { identity, slot, incarnation } = group.record;
  const { membership } = reply.voteState.quorum;
  const member = membership && memberAt(membership, slot);
  const expected = membership ? member?.address : reply.identity?.members[slot];
  if (group.empty || identity === undefined || expected === undefined) return;
  // A restored group gives out its slots again, and does not know a new member's incarnation yet.
  // It would take this voter of an abandoned history for that member, and replace its data.
  const own = group.roster.recorded && memberAt(group.roster.recorded, slot);
  if (member && own && hasNeverVoted(member) && !hasNeverVoted(own)) return;
  // A copy that has gone on alone must not take its original's place among the members it removed.
  const staying = membership?.members.filter((one) => !isLeaving(one)) ?? inPlace(identity.members);
  if (staying.some((one) => one.slot !== slot && isRemoved(group.roster.recorded, one.slot)))
    return;
  if (hasMoved(expected, settings.address)) {
    link.send({ type: "announce", group: 0, groupId: identity.groupId, slot, incarnation });
  }
}
