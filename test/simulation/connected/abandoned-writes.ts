/**
 * Checks that a write does not outlive its client. A connection's last writes are *abandoned* once
 * its client has closed it at a node that has been frozen, cut off or leaderless for a second. That
 * node must then neither forward them nor run them, unless it still leads in the same epoch.
 */
import type { PeerMessage } from "#core/contracts/protocol/messages.ts";
import type { GroupLeader } from "#core/replication/leader/group-leader.ts";
import type { SimulatedWorld } from "../world/simulated-world.ts";
import type { Port } from "./port.ts";
import type { TcpConnection } from "./tcp.ts";

/** One second, and the time that a node needs to notice: one tick, or for a cut one ping. */
const OUTAGE_MS = { frozen: 1_000, leaderless: 1_200, "cut off": 1_700 };
type Outage = keyof typeof OUTAGE_MS;
/** Each write has such a name in its value or key. */
const NAMES = /<w\d+>/g;

interface Abandoned {
  readonly port: Port;
  readonly outage: Outage;
  readonly leaders: readonly (GroupLeader | undefined)[];
}

export class AbandonedWrites {
  readonly #world: SimulatedWorld;
  readonly #keys: readonly string[];
  /** Since when each process has been in each state, on its own clock. */
  readonly #outages = new Map<Port, Map<Outage, number>>();
  /** The unanswered commands of the connections that clients have closed. */
  readonly #closed = new Map<TcpConnection, { commands: string; atMs: number }>();
  readonly #abandoned = new Map<string, Abandoned>();
  /** The writes that a leader has applied already. */
  readonly #applied = new Set<string>();

  constructor(world: SimulatedWorld, keys: readonly string[]) {
    this.#world = world;
    this.#keys = keys;
  }

  closed(connection: TcpConnection, commands: string): void {
    this.#closed.set(connection, { commands, atMs: connection.port.process.clock.nowMs() });
  }

  /** Called for each process several times a second. */
  look(port: Port): void {
    const { gate, clock, slot } = port.process;
    this.#track(port, "frozen", !gate.running);
    // A process that was paused may still read messages from before the cut.
    this.#track(port, "cut off", gate.running && isCutOff(this.#world, slot));
    const leaders = [...port.node.groups.values()].map(({ leader }) => leader);
    for (const [outage, sinceMs] of this.#outages.get(port) ?? []) {
      if (clock.nowMs() - sinceMs < OUTAGE_MS[outage]) continue;
      for (const [connection, { commands, atMs }] of this.#closed) {
        if (connection.port !== port || !this.#showsItsEnd(connection, outage)) continue;
        // A worker notices a missing primary only while it tries to reach one.
        const mustTry = outage === "leaderless" && port.service.partitioned;
        if (mustTry && clock.nowMs() - atMs < OUTAGE_MS[outage]) continue;
        this.#closed.delete(connection);
        for (const name of commands.match(NAMES) ?? []) {
          this.#abandoned.set(name, { port, outage, leaders });
        }
      }
    }
  }

  stepped(port: Port): void {
    this.#track(port, "frozen", false);
    this.#track(port, "leaderless", !this.#hasLeader(port));
    for (const { leader } of port.node.groups.values()) {
      if (leader !== undefined) for (const key of this.#keys) this.#checkKey(key, leader, port);
    }
  }

  sent(message: PeerMessage, from: number): void {
    if (message.type !== "calls" || this.#abandoned.size === 0) return;
    const names = Buffer.from(message.bytes).toString("latin1").match(NAMES) ?? [];
    for (const name of names) this.#check(name, from, "forwards");
  }

  /** In a cluster, the clients' keys are in partition 0. */
  #hasLeader({ node, service }: Port): boolean {
    if (!service.partitioned) return !!(node.group.leader ?? node.group.follower.leadership);
    return this.#outages
      .keys()
      .some((at) => at.process.gate.alive && at.node.groups.get(0)?.leader);
  }

  #checkKey(key: string, leader: GroupLeader, port: Port): void {
    const { value: name = "", epoch, sequence = 0 } = leader.replica.get(key) ?? {};
    // An election gives new versions to the uncommitted writes of earlier leaders.
    const isOwn = epoch === leader.epoch && sequence > leader.leadership.sequence;
    if (!isOwn || this.#applied.has(`${epoch} ${name}`)) return;
    this.#applied.add(`${epoch} ${name}`);
    const isSameLeader = this.#abandoned.get(name)?.leaders.includes(leader);
    if (!isSameLeader) this.#check(name, port.process.slot, "runs");
  }

  #check(name: string, slot: number, verb: string): void {
    const { port, outage } = this.#abandoned.get(name) ?? {};
    if (port?.process.slot !== slot || !port.process.gate.alive) return;
    const why = `whose client had closed its connection while the node was ${outage}`;
    this.#world.broken("abandoned", `${port.process.name} ${verb} ${name}, ${why}`);
  }

  /** Whether the node can see the end of the connection before it acts on the commands. */
  #showsItsEnd({ end, hasUnsentData, port }: TcpConnection, outage: Outage): boolean {
    if (outage === "frozen" && end === "buffered") return true;
    // A node expects retransmissions only for a while, which a jump of its clock cuts short.
    const arrivesWhole = outage === "cut off" && !port.process.clock.isDisturbed;
    return end === "read" || (arrivesWhole && hasUnsentData);
  }

  #track(port: Port, outage: Outage, lasts: boolean): void {
    const outages = this.#outages.get(port) ?? new Map<Outage, number>();
    this.#outages.set(port, outages);
    if (!lasts) outages.delete(outage);
    else if (!outages.has(outage)) outages.set(outage, port.process.clock.nowMs());
  }
}

/** Whether no other machine's messages reach this one. */
export function isCutOff({ allMachines, network }: SimulatedWorld, slot: number): boolean {
  const others = allMachines.filter((other) => other.slot !== slot);
  return others.length > 0 && others.every((other) => network.cuts.isCut(other.slot, slot));
}
