/** Injects faults into the real processes of a running cluster. */

import type { LinkRule } from "../../api/link-rules.ts";
import { CommandError, EXIT, UsageError } from "../../base/exit-code.ts";
import type { ChildNode } from "../cluster/child-node.ts";
import type { RunningCluster } from "../cluster/running-cluster.ts";
import type { LabNode, LinkFault, LocalLab, NodeAction } from "./local-lab.ts";

const NO_FAULT: LinkFault = { cut: false, delayMs: 0 };

const ANSWER_POLL_MS = 20;
const ANSWER_TIMEOUT_MS = 10_000;

export class ClusterLab implements LocalLab {
  readonly partitioned: boolean;
  readonly #running: RunningCluster;
  /** Indexed by source node, then by destination node. */
  readonly #faults = new Map<string, Map<string, LinkFault>>();

  constructor(running: RunningCluster, { partitioned }: Pick<LocalLab, "partitioned">) {
    this.#running = running;
    this.partitioned = partitioned;
  }

  get nodes(): readonly LabNode[] {
    return this.#running.nodes.map((node) => ({
      name: node.plan.id,
      url: node.plan.address,
      state: node.frozen ? "frozen" : node.running ? "running" : "stopped",
    }));
  }

  async act(name: string, deed: NodeAction): Promise<void> {
    const node = this.#find(name);
    if (deed === "start") return this.#start(node);
    if (!node.running) throw new UsageError(`${name} is not running. Start it first.`);
    if (deed === "freeze") return node.freeze();
    if (deed === "stop") return this.#running.end(node, "SIGTERM");
    if (deed === "kill") return this.#running.end(node, "SIGKILL");
    node.thaw();
    await untilItAnswers(node);
  }

  faultOf(from: string, to: string): LinkFault | undefined {
    return this.#faults.get(from)?.get(to);
  }

  async setLink(from: string, to: string, { cut, delayMs }: LinkFault): Promise<void> {
    const ends = [this.#find(from), this.#find(to)];
    if (from === to) throw new UsageError("A link needs two different nodes.");
    const faults = this.#faults.get(from) ?? new Map<string, LinkFault>();
    this.#faults.set(from, faults);
    if (cut || delayMs > 0) faults.set(to, { cut, delayMs });
    else faults.delete(to);
    // The destination also needs the rule, so that it does not reconnect from its side.
    await this.#sendRules(ends);
  }

  async heal(): Promise<void> {
    this.#faults.clear();
    const stopped = this.nodes.filter(({ state }) => state !== "running");
    await Promise.all([
      this.#sendRules(this.#running.nodes),
      ...stopped.map(({ name, state }) => this.act(name, state === "frozen" ? "thaw" : "start")),
    ]);
  }

  async #sendRules(nodes: readonly ChildNode[]): Promise<void> {
    await Promise.all(nodes.map((node) => node.setLinkRules(this.#rulesOf(node))));
  }

  #rulesOf({ plan }: ChildNode): readonly LinkRule[] {
    return this.#running.nodes.flatMap(({ plan: { id, port } }) => {
      const [there, back] = [this.faultOf(plan.id, id), this.faultOf(id, plan.id)];
      if (there === undefined && back === undefined) return [];
      return [{ port, ...(there ?? NO_FAULT), back: back ?? NO_FAULT }];
    });
  }

  async #start(node: ChildNode): Promise<void> {
    // Starting a node that is already running does nothing.
    const rules = this.#rulesOf(node);
    await untilItAnswers(node.running ? node : this.#running.startAgain(node, rules));
  }

  #find(name: string): ChildNode {
    const node = this.#running.nodes.find(({ plan }) => plan.id === name);
    if (node !== undefined) return node;
    throw new UsageError(`This cluster has no node ${JSON.stringify(name)}.`);
  }
}

async function untilItAnswers(node: ChildNode): Promise<void> {
  const { id, address } = node.plan;
  let deadline = performance.now() + ANSWER_TIMEOUT_MS;
  while (node.running && !node.frozen && performance.now() < deadline) {
    const signal = AbortSignal.timeout(ANSWER_TIMEOUT_MS);
    const health = await fetch(`${address}/health`, { signal }).then(
      (response) => response.json() as Promise<{ readonly loading?: boolean }>,
      () => undefined,
    );
    if (health?.loading) deadline = performance.now() + ANSWER_TIMEOUT_MS;
    else if (health !== undefined) return;
    await Bun.sleep(ANSWER_POLL_MS);
  }
  throw new CommandError(`${id} is not responding. Check the output of kvnode cluster.`, EXIT.no);
}
