/** Slow links, and dials that fail in one direction. A run has each for a share of its seeds. */
import { REFUSED } from "#core/contracts/protocol/protocol.ts";
import { createStream } from "#playground/simulation/draw.ts";
import { chance, logUniform, pick, untilNextMs } from "../draw.ts";
import { formatRoutes } from "../trace-text.ts";
import { BYTES_PER_MS } from "../world/bandwidth.ts";
import type { NodeMachine } from "../world/node-machine.ts";
import { oneWay } from "./cut-patterns.ts";
import type { FaultInjector } from "./injector.ts";

const SHARES = { slow: 0.2, dials: 0.2 };
/** The messages that can carry a large value. */
const CARRIERS = new Set(["entries", "page", "image", "compared", "fetched", "calls"]);

export function startLinkFaults<M extends NodeMachine>(injector: FaultInjector<M>): void {
  const { network, clock, trace, parameters, allMachines } = injector.world;
  const random = createStream(parameters.seed, "link faults");
  const [isSlow, failsDials] = [chance(random, SHARES.slow), chance(random, SHARES.dials)];

  function failDials(): void {
    if (!injector.working) return;
    const routes = oneWay(
      random,
      allMachines.map(({ slot }) => slot),
    );
    const reason = chance(random, 0.4) ? undefined : pick(random, [REFUSED, "no such address"]);
    const cause = reason === REFUSED ? "refused" : undefined;
    trace.log(`dials fail (${reason ?? "no answer"}): ${formatRoutes(routes)}`);
    injector.lasting(logUniform(random, 200, 8_000), network.failDials({ routes, reason, cause }));
    clock.after(untilNextMs(random, 0.5), failDials);
  }

  if (failsDials) clock.after(untilNextMs(random, 2), failDials);
  if (!isSlow) return;
  const largeShare = logUniform(random, 0.005, 0.3);
  trace.log(`links are slow, and ${largeShare.toFixed(3)} of the messages with data are large`);
  network.bandwidth.weigh = ({ message, bytes }) =>
    CARRIERS.has(message.type) && chance(random, largeShare)
      ? BYTES_PER_MS * logUniform(random, 200, 6_000)
      : bytes.length;
  injector.lasting(Number.POSITIVE_INFINITY, () => {
    network.bandwidth.weigh = undefined;
  });
}
