/**
 * Random faults heal, which also ends a loop that sends a large value again and again. So after the
 * recovery, the links stay slow until a value that outlasts every timeout has reached all nodes.
 */
import type { Group } from "#core/replication/group/group.ts";
import { routesBetween } from "#playground/simulation/cuts.ts";
import { createStream } from "#playground/simulation/draw.ts";
import type { Clients } from "./clients.ts";
import { chance, logUniform, pick } from "./draw.ts";
import { BYTES_PER_MS } from "./world/bandwidth.ts";
import { hasShortDelays } from "./world/faulty-network.ts";
import type { NodeMachine } from "./world/node-machine.ts";
import type { SimulatedWorld } from "./world/simulated-world.ts";

/** The fraction of the runs that have this phase. */
const SHARE = 0.15;

export interface LargeValueParts<M extends NodeMachine> {
  readonly clients: Clients;
  readonly key: string;
  /** The machine's replica of that key. */
  groupOf(machine: M): Group | undefined;
  /** Whether the other nodes can accept writes without this one, and without an operator. */
  canDoWithout(machine: M): boolean;
  /** Causes an election, in which this follower has a chance. */
  elect(follower: M, leader: M): void;
  /** Waits until writes succeed and all replicas are equal. */
  recover(): void;
}

export function playLargeValue<M extends NodeMachine>(
  world: SimulatedWorld<M>,
  parts: LargeValueParts<M>,
): void {
  const { network, machines, allMachines, parameters, trace } = world;
  const { clients, key, groupOf } = parts;
  const random = createStream(parameters.seed, "large value");
  if (!chance(random, SHARE) || !hasShortDelays(parameters.network)) return;
  const leader = machines.find((machine) => groupOf(machine)?.leader);
  if (leader === undefined || world.violation) return;
  // A promotion that an operator asked for during the faults may still be decided.
  const isPromoting = machines.some((machine) => groupOf(machine)?.roles.candidate?.manual);
  const spare = machines.filter(
    (one) => groupOf(one)?.follower.leadership && parts.canDoWithout(one),
  );
  const way = spare.length === 0 ? "write" : pick(random, ["write", "catch-up", "election"]);
  const absent = way === "write" ? undefined : pick(random, spare);
  trace.log(`a large value crosses slow links, by a ${way}`);
  const slots = allMachines.map(({ slot }) => slot);
  const heal = network.cuts.cut(absent ? routesBetween([absent.slot], slots) : []);
  const write = clients.ask({ slot: leader.slot, kind: "write", key });
  const isAnswered = () => write.outcome !== undefined;
  if (absent) {
    world.runUntil(isAnswered, world.clientTimeoutMs);
    network.breakLinks((...ends) => ends.includes(absent.slot), 0);
    world.runUntil(() => false, 0);
  }
  const mark = (write.value as string).slice(1, -1);
  const weight = BYTES_PER_MS * logUniform(random, 4_000, 12_000);
  const recipients: number[] = [];
  network.bandwidth.weigh = ({ bytes }, toSlot) => {
    const frame = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
    // The value alone is not enough, because w4 also begins the recovery's later write w40.
    if (!frame.includes(mark) || !frame.includes(key)) return 0;
    recipients.push(toSlot);
    return weight;
  };
  // The leader may not have heard yet that the controller has dropped a learner.
  const linked = groupOf(leader)?.links?.peers.filter(({ connected }) => connected).length ?? 0;
  heal();
  const epoch = groupOf(leader)?.leader?.epoch;
  if (absent && way === "election") parts.elect(absent, leader);
  world.runUntil(isAnswered, world.clientTimeoutMs);
  parts.recover();
  network.bandwidth.weigh = undefined;
  const hasNewLeader = groupOf(leader)?.leader?.epoch !== epoch;
  if (way === "election" || (isPromoting && hasNewLeader)) return;
  const followers = machines.filter((machine) => machine !== leader && groupOf(machine)).length;
  const copiesMax = Math.min(new Set(recipients).size, Math.max(linked, followers));
  if (hasNewLeader) {
    world.broken("large", `${leader.id} lost its leadership during a ${way} on slow links`);
  } else if (way === "write" && recipients.length > copiesMax) {
    world.broken("large", `a large value was sent to the machines ${recipients.join(", ")}`);
  }
}
