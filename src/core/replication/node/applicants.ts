/**
 * Checks the nodes outside this leader's group. A node that waits to be added keeps a link open to
 * each member (membership-check.ts), but so does any other node without a leader. The leader
 * therefore checks each one as `kvnode member add` would.
 *
 * It also asks each node in MEMBERS that is no member. Such a node may belong to a part of the
 * group that has gone on without this leader, and that would never dial it. In any role, the node
 * keeps asking those whose reports it ignores, so that its warning lasts as long as they run.
 */

import type { Clock } from "#base/clock.ts";
import { isSamePlace } from "#base/endpoints/loopback.ts";
import type { Group } from "../group/group.ts";
import type { Explanation } from "../membership/advice.ts";
import { obstacleOf, obstacleToAutoJoin, type Probed } from "../membership/probe.ts";
import type { NodeSettings } from "../options.ts";

/** How long to wait before checking again a node that did not answer. */
const RETRY_MS = 5_000;
/** How long to wait before asking again a node in MEMBERS that did. */
const REPEAT_MS = 30_000;

type Check = "pending" | { readonly obstacle: Explanation | undefined };

/** The parts of the node that Applicants uses. */
interface Host {
  readonly settings: NodeSettings;
  readonly hello: { readonly instance: string };
  readonly clock: Clock;
  readonly group: Group;
  readonly dialers: readonly string[];
  probe(address: string): Promise<Probed>;
}

export class Applicants {
  readonly #node: Host;
  /** By address, the connected non-members, and what their check has shown. */
  readonly #checked = new Map<string, Check>();
  /** The nodes that were asked recently. */
  readonly #asked = new Set<string>();

  constructor(node: Host) {
    this.#node = node;
  }

  /** The addresses of the nodes that have passed the check so far. */
  get waiting(): string[] {
    const hasPassed = ([, check]: [string, Check]) =>
      check !== "pending" && check.obstacle === undefined;
    return [...this.#checked]
      .filter(hasPassed)
      .map(([address]) => address)
      .sort();
  }

  /** By address, the advice for the nodes that must be emptied, or need a choice of sides. */
  get refused(): Record<string, string> {
    const reasons = [...this.#checked].flatMap(([address, check]) =>
      check !== "pending" && (check.obstacle?.empty || check.obstacle?.mustChoose)
        ? [[address, check.obstacle.reason]]
        : [],
    );
    return Object.fromEntries(reasons);
  }

  /** Call this periodically. */
  update(): void {
    const { group, dialers, settings } = this.#node;
    for (const address of Object.keys(group.roles.findings.ignoredReports.warnings)) {
      if (!this.#asked.has(address)) void this.#ask(address);
    }
    if (group.leader === undefined) {
      this.#checked.clear();
      return;
    }
    // If this node runs on another member's directory, its stored address is that member's.
    const others = group.roster.members.filter(({ slot }) => slot !== group.record.slot);
    const members = [settings.address, ...others.map(({ address }) => address)];
    const isOutsider = (other: string) => !members.some((one) => isSamePlace(one, other));
    const outsiders = dialers.filter(isOutsider);
    for (const address of this.#checked.keys()) {
      if (!outsiders.includes(address)) this.#checked.delete(address);
    }
    for (const address of outsiders) {
      if (!this.#checked.has(address)) void this.#check(address);
    }
    for (const address of settings.members?.filter(isOutsider) ?? []) {
      if (!this.#asked.has(address)) void this.#ask(address);
    }
  }

  async #check(address: string): Promise<void> {
    this.#checked.set(address, "pending");
    const probed = await this.#probe(address);
    if (probed === undefined) {
      this.#node.clock.after(RETRY_MS, () => this.#checked.delete(address));
      return;
    }
    const obstacle = obstacleOf(probed, this.#node) ?? obstacleToAutoJoin(probed, this.#node);
    this.#checked.set(address, { obstacle });
  }

  async #ask(address: string): Promise<void> {
    this.#asked.add(address);
    const pauseMs = (await this.#probe(address)) === undefined ? RETRY_MS : REPEAT_MS;
    this.#node.clock.after(pauseMs, () => this.#asked.delete(address));
  }

  async #probe(address: string): Promise<Probed | undefined> {
    const probed = await this.#node.probe(address).catch(() => undefined);
    const { hello, group } = this.#node;
    if (probed && probed.hello.instance !== hello.instance)
      group.roles.findings.probed(address, probed.state);
    return probed;
  }
}
