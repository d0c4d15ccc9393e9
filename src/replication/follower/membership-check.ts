/**
 * Checks whether a node without a leader is a member of the group in its settings. A leader dials
 * only its members, so any other node would wait forever without learning why. The check sends
 * `preVote` to the configured nodes, which changes nothing there. The result is only reported.
 * The replies also show a node without a leader whether it was rolled back.
 */
import type { GroupRecord } from "../../api/group-record.ts";
import type { Cancel, Clock } from "../../base/clock.ts";
import type { Logger } from "../../base/log.ts";
import { isSamePlace } from "../../base/loopback.ts";
import type { Link, Network } from "../links/network.ts";
import type { StateMessage } from "../messages.ts";
import type { Node } from "../node.ts";

/** Short enough that the peer does not close the link as silent. */
const ASK_EVERY_MS = 500;
/**
 * Delay before the first connection and between attempts. A leader dials its members much sooner.
 */
const DIAL_AFTER_MS = 2_000;
const PRE_VOTE = { type: "preVote", group: 0, copy: 0, generation: 0 } as const;

export interface MembershipCheckParts {
  readonly node: Node;
  readonly network: Network;
  readonly clock: Clock;
  readonly logger: Logger;
}

interface Peer {
  readonly link: Link;
  greeted: boolean;
  /** Why this node is not a member of the peer's group, according to the peer's last reply. */
  verdict: string | undefined;
}

export class MembershipCheck {
  readonly #parts: MembershipCheckParts;
  readonly #peers = new Map<string, Peer>();
  #dialAtMs = 0;
  #logged: string | undefined;
  #cancel: Cancel = () => {};

  constructor(parts: MembershipCheckParts) {
    this.#parts = parts;
  }

  start(): void {
    const { clock } = this.#parts;
    this.#dialAtMs = clock.nowMs() + DIAL_AFTER_MS;
    this.#cancel = clock.every(ASK_EVERY_MS, () => this.#tick());
  }

  stop(): void {
    this.#cancel();
    this.#hangUp();
  }

  #tick(): void {
    const { node, clock } = this.#parts;
    if ((node.group.leader ?? node.group.follower.leadership) !== undefined) {
      this.#dialAtMs = clock.nowMs() + DIAL_AFTER_MS;
      this.#hangUp();
      return;
    }
    for (const { link, greeted } of this.#peers.values()) if (greeted) link.send(PRE_VOTE);
    if (clock.nowMs() < this.#dialAtMs) return;
    this.#dialAtMs = clock.nowMs() + DIAL_AFTER_MS;
    for (const address of namedNodes(node)) if (!this.#peers.has(address)) this.#dial(address);
  }

  #dial(address: string): void {
    const { node, network } = this.#parts;
    const link = network.connect(address, {
      opened: (opened) => opened.send(node.hello),
      message: (message) => {
        if (message.type === "refuse") link.close(message.reason);
        if (message.type === "hello") {
          peer.greeted = true;
          link.send(PRE_VOTE);
        }
        if (message.type === "state") {
          node.group.overheard(message);
          peer.verdict = whyNotMember(message, node.group.record, node.settings.address);
          this.#report();
        }
      },
      closed: () => {
        this.#peers.delete(address);
        this.#report();
      },
    });
    const peer: Peer = { link, greeted: false, verdict: undefined };
    this.#peers.set(address, peer);
  }

  #hangUp(): void {
    for (const { link } of this.#peers.values()) link.close("the membership check has finished");
  }

  #report(): void {
    const { node, logger } = this.#parts;
    const reason = [...this.#peers.values()].find(({ verdict }) => verdict)?.verdict;
    node.notMember = reason;
    if (reason === undefined || reason === this.#logged) return;
    this.#logged = reason;
    logger.warn("settings.differ", { reason });
  }
}

/** The other nodes listed in this node's settings or data directory. */
function namedNodes({ settings, group: { record } }: Node): string[] {
  const { address, members = [], followers, role } = settings;
  const stored = record.identity?.members ?? [];
  const own = ownAddresses(record, address);
  return [...new Set([...members, ...(role === "leader" ? followers : []), ...stored])].filter(
    (other) => !own.some((one) => isSamePlace(one, other)),
  );
}

/** Without ADDRESS, a node's default address differs from the one that its group has stored. */
function ownAddresses({ identity, slot }: GroupRecord, address: string): string[] {
  return [address, identity?.members[slot] ?? address];
}

/**
 * Returns undefined if this node is a member, or if the peer has no leader and may be out of date.
 */
function whyNotMember(
  { identity, leader }: StateMessage,
  record: GroupRecord,
  address: string,
): string | undefined {
  if (identity === undefined || leader === "") return undefined;
  const { members, groupId } = identity;
  const verdict = `This node (${address}) is not a member of the group of ${members.join(", ")}`;
  if (record.synced > 0 && record.identity?.groupId !== groupId) {
    return (
      `${verdict}: it holds the data of another group. Correct its DATA_DIR, MEMBERS or ` +
      "FOLLOWERS; only a node with an empty DATA_DIR can take the place of a member."
    );
  }
  const own = ownAddresses(record, address);
  if (members.some((member) => own.some((one) => isSamePlace(one, member)))) return undefined;
  return (
    `${verdict}, and a running group can't grow. To replace a member, put this node's address ` +
    "in that member's position in MEMBERS on every node, and restart them one by one."
  );
}
