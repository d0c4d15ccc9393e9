/**
 * Random faults also freeze nodes and slow down their links, so no response time holds during them.
 * After the recovery, the only fault is a link that goes down and up, and every request is timed.
 */
import { isProbe } from "#core/links/mtu-probe.ts";
import { routesBetween } from "#playground/simulation/cuts.ts";
import { createStream } from "#playground/simulation/draw.ts";
import { between, logUniform, pick } from "../draw.ts";
import { isAffectedByLoad } from "../faults/busy.ts";
import type { RunParameters } from "../parameters.ts";
import type { SimulatedWorld } from "../world/simulated-world.ts";
import type { ForwardedClients } from "./clients.ts";

const FLAPS = 6;
/** The time limit for the slow requests that an earlier phase has left behind. */
const LOADS_MS = 30_000;
/** The messages that advance a request. */
const WORK = ["calls", "entries"];
/** How many bursts of requests are sent while the link is down, and as many while it is up. */
const BURSTS = 8;
/** The guarantee's allowance for the last attempt, beyond REPLICATION_TIMEOUT. */
const MARGIN_MS = 500;
/** A node rounds its timers up to whole milliseconds. */
const ROUNDING_MS = 2;

/** A simulated node's deadline for requests is its REPLICATION_TIMEOUT. */
export function responseMsMaxOf({ replicationTimeoutMs }: RunParameters): number {
  return 2 * replicationTimeoutMs + MARGIN_MS + ROUNDING_MS;
}

export function playFlappingLink(
  world: SimulatedWorld & { readonly forwarded: ForwardedClients },
  recover: () => void,
): void {
  const { network, parameters, processes, forwarded, trace } = world;
  const { seed, replicationTimeoutMs } = parameters;
  if (!parameters.forwarded.flaps || world.violation) return;
  // The guarantee allows long commands to add to a response time.
  if (!world.pollUntil(() => !processes.some(isAffectedByLoad), LOADS_MS)) {
    world.broken("progress", "a node still reports long commands after its clients have left");
  }
  const random = createStream(seed, "flapping link");
  const limitMs = responseMsMaxOf(parameters);
  const victim = pick(random, processes);
  const slots = world.allMachines.map(({ slot }) => slot);
  let messagesLeft = 0;
  world.listeners.push((message, from, to) => {
    const isWork = WORK.includes(message.type) && !isProbe(message);
    if (isWork && [from, to].includes(victim.slot)) messagesLeft -= 1;
  });
  const sendRequests = (state: string, messagesMax = Number.POSITIVE_INFINITY) => {
    trace.log(`the link of ${victim.name} is ${state}`);
    const lastsMs = replicationTimeoutMs * logUniform(random, 0.7, 2);
    messagesLeft = messagesMax;
    for (let burst = 0; burst < BURSTS; burst++) {
      if (world.runUntil(() => messagesLeft <= 0, lastsMs / BURSTS)) return;
      forwarded.timed(limitMs, () => forwarded.askSeveral(pick(random, processes).slot));
    }
  };
  network.backsOff = true;
  for (let flap = 0; flap < FLAPS && !world.violation; flap++) {
    const heal = network.cuts.cut(routesBetween([victim.slot], slots));
    sendRequests("down");
    heal();
    // A request takes longest if the link fails again between two of its steps.
    sendRequests("up", flap % 2 === 0 ? between(random, 1, 12) : undefined);
  }
  network.backsOff = false;
  world.runUntil(() => false, limitMs);
  recover();
}
