/** Injects network faults into a cluster, and checks what must keep working while they last. */

import { randomBelow } from "#base/random.ts";
import { cutBetween, flap, lossAmong } from "../../network/link-faults.ts";
import type { Loss } from "../../network/plan.ts";
import type { VirtualNetwork } from "../../network/virtual-network.ts";
import type { RestartableNode } from "../../restartable-node.ts";
import type { End } from "../round.ts";
import { PROGRESS_MS_MAX, type RoundContext } from "../round-context.ts";
import type { Cut, Disturbance } from "./plan.ts";

/** Long enough for the controller to detect a failure, and for nodes to drop a silent link. */
const DETECTION_MS = 4_000;
/** TCP's backoff prolongs each break, so a long one can outlast HEARTBEAT_TIMEOUT. */
const BREAK_MS_MAX = 1_600;

interface Sides {
  readonly aside: readonly RestartableNode[];
  /** The nodes that `aside` is cut off from. By default, all others. */
  readonly from?: readonly RestartableNode[];
  /** Whether every partition must accept writes while the cut lasts. */
  readonly available: boolean;
}

export class ClusterNetworkFaults {
  readonly #context: RoundContext;
  readonly #network: VirtualNetwork;

  constructor(context: RoundContext, network: VirtualNetwork) {
    this.#context = context;
    this.#network = network;
  }

  async cut(cut: Cut, loss: Loss): Promise<End> {
    const context = this.#context;
    const { nodes, route } = context;
    const { aside, from, available } = await this.#sidesOf(cut);
    const workers = nodes.regular.filter((worker) => aside.includes(worker));
    context.fixture.tally.splits += 1;
    this.#cutOff(aside, loss, from);
    // Clients still use both sides, so a replaced primary has the chance to acknowledge a write.
    await context.moment(DETECTION_MS);
    if (available) {
      // Otherwise the clients would spend most of their time waiting for these workers.
      for (const worker of [...workers, ...(from?.length === 1 ? from : [])]) route.avoid(worker);
      await context.writeAllKeys();
    } else await context.moment(DETECTION_MS);
    // These workers have missed writes. They must not return stale values, now or after the cut.
    const asked = workers.map((worker) => context.ask(worker));
    await context.moment(500);
    return async () => {
      this.#network.set([]);
      for (const worker of nodes.regular) route.restore(worker);
      await Promise.all([...asked, ...workers.map((worker) => context.ask(worker))]);
    };
  }

  async disturb(disturbance: Disturbance): Promise<End> {
    const context = this.#context;
    const network = this.#network;
    const { nodes, fixture } = context;
    const target = disturbance.startsWith("the controller")
      ? await nodes.leadingController()
      : context.victim();
    const running = this.#numbersOf(nodes.all.filter(({ awake }) => awake));
    const timing = { random: fixture.random, breakMsMax: BREAK_MS_MAX };
    fixture.tally.disturbances += 1;
    switch (disturbance) {
      case "connections are reset":
        await flap(
          timing,
          () => network.reject(running[randomBelow(fixture.random, running.length)] as number),
          () => network.acceptAll(),
        );
        break;
      case "packets are lost":
        network.set(lossAmong(running));
        await context.moment(DETECTION_MS);
        await context.load.progress(30, PROGRESS_MS_MAX);
        break;
      case "a worker flaps":
      case "the controller flaps":
        await flap(
          timing,
          () => this.#cutOff([target], "all packets are dropped"),
          () => network.set([]),
        );
        break;
      case "a worker gets another address":
      case "the controller gets another address":
        network.move(nodes.all.indexOf(target));
        // Until the nodes notice the change, the cluster would look as if it had recovered.
        await Bun.sleep(DETECTION_MS);
        break;
    }
    return () => network.set([]);
  }

  async #sidesOf(cut: Cut): Promise<Sides> {
    const context = this.#context;
    const { regular, settings, withEtcd } = context.nodes;
    const controller = await context.nodes.leadingController();
    const etcd = withEtcd.slice(1);
    const worker = context.victim();
    const hasSpare = settings.replicas > settings.writeQuorum;
    switch (cut) {
      case "a worker from all nodes":
        return { aside: [worker], available: hasSpare };
      case "a worker from the other workers":
        return { aside: [worker], from: regular, available: hasSpare };
      case "a worker from the controller":
        return { aside: [worker], from: [controller], available: hasSpare };
      case "a worker from one other worker":
        return { aside: [worker], from: [context.victim()], available: hasSpare };
      case "two workers from all other nodes":
        return { aside: [worker, context.victim()], available: false };
      case "the controller from all nodes":
        return { aside: [controller], available: true };
      case "the controller and a worker from all other nodes":
        return { aside: [controller, worker], available: hasSpare && etcd.length > 0 };
      case "the controller and a worker from etcd and the workers":
        return { aside: [controller, worker], from: [...etcd, ...regular], available: hasSpare };
      case "the controller from the workers":
        return { aside: [controller], from: regular, available: true };
      case "etcd from all nodes":
        return { aside: etcd, available: true };
    }
  }

  #cutOff(aside: readonly RestartableNode[], loss: Loss, from = this.#context.nodes.all): void {
    const others = from.filter((node) => !aside.includes(node));
    this.#network.set(cutBetween(this.#numbersOf(aside), this.#numbersOf(others), loss));
  }

  #numbersOf(nodes: readonly RestartableNode[]): readonly number[] {
    return nodes.map((node) => this.#context.nodes.all.indexOf(node));
  }
}
