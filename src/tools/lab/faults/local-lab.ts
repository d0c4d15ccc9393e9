/** Injects faults into the processes of a local cluster, for the Lab view and the lessons. */

import { CommandError, UsageError } from "#base/process/exit-code.ts";
import { nodeAsSubject } from "#base/text/words.ts";
import type { SeenLink, SeenNode } from "#server/contracts/lab-view.ts";
import type { LinkFaultRule, LinkRule } from "#server/contracts/link-rules.ts";
import { ignoreFailure } from "../../cli/nodes/errors.ts";
import { NodeClient } from "../../cli/nodes/node-client.ts";
import type { ChildNode } from "../cluster/child-node.ts";
import type { RunningCluster } from "../cluster/running-cluster.ts";

/** `name` is the node's ID, such as `follower2`. */
export type LabNode = Pick<SeenNode, "name" | "url" | "state">;

/** `stop` sends SIGTERM and `kill` SIGKILL. `freeze` suspends the process until `thaw`. */
export type NodeAction = "stop" | "kill" | "freeze" | "thaw" | "start";

export const NO_FAULT: LinkFaultRule = { cut: false, delayMs: 0 };

const ANSWER_POLL_MS = 20;
const ANSWER_TIMEOUT_MS = 10_000;

export class LocalLab {
  /** True for a controller with workers, false for a single group. */
  readonly partitioned: boolean;
  readonly keepsData: boolean;
  readonly #running: RunningCluster;
  /** By the names of the source and the destination. */
  readonly #faults = new Map<string, LinkFaultRule>();

  constructor(running: RunningCluster) {
    this.#running = running;
    this.partitioned = running.plan.kind === "partitioned";
    this.keepsData = running.plan.directory !== undefined;
  }

  get nodes(): readonly LabNode[] {
    return this.#running.nodes.map((node) => ({
      name: node.plan.id,
      url: node.plan.address,
      state: node.frozen ? "frozen" : node.running ? "running" : "stopped",
    }));
  }

  /** Only the links that have a fault. */
  get links(): SeenLink[] {
    const names = this.nodes.map(({ name }) => name);
    return names.flatMap((from) =>
      names.flatMap((to) => {
        const fault = this.faultOf(from, to);
        return fault === undefined ? [] : [{ from, to, ...fault }];
      }),
    );
  }

  /** Resolves when the action is complete: the process has exited, or it responds again. */
  async act(name: string, deed: NodeAction): Promise<void> {
    const node = this.find(name);
    if (deed === "start") return this.#start(node);
    if (!node.running)
      throw new UsageError(`${nodeAsSubject(name)} is not running. Start it first.`);
    if (deed === "freeze") return node.freeze();
    if (deed === "stop") return this.#running.end(node, "SIGTERM");
    if (deed === "kill") return this.#running.end(node, "SIGKILL");
    node.thaw();
    await untilItAnswers(node);
  }

  faultOf(from: string, to: string): LinkFaultRule | undefined {
    return this.#faults.get(`${from} ${to}`);
  }

  async setLink(from: string, to: string, { cut, delayMs }: LinkFaultRule): Promise<void> {
    const ends = [this.find(from), this.find(to)];
    if (from === to) throw new UsageError("A link needs two different nodes.");
    if (cut || delayMs > 0) this.#faults.set(`${from} ${to}`, { cut, delayMs });
    else this.#faults.delete(`${from} ${to}`);
    // The destination also needs the rule, so that it does not reconnect from its side.
    await this.#sendRules(ends);
  }

  /** Restores all links and starts or resumes these nodes. */
  async heal(nodes = this.nodes): Promise<void> {
    this.#faults.clear();
    const names = nodes.map(({ name }) => name);
    const stopped = this.nodes.filter(
      ({ name, state }) => names.includes(name) && state !== "running",
    );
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

  find(name: unknown): ChildNode {
    const node = this.#running.nodes.find(({ plan }) => plan.id === name);
    if (node !== undefined) return node;
    throw new UsageError(`This cluster has no node ${JSON.stringify(name)}.`);
  }
}

async function untilItAnswers(node: ChildNode): Promise<void> {
  const { id, address } = node.plan;
  const client = new NodeClient(address, ANSWER_TIMEOUT_MS);
  let deadline = performance.now() + ANSWER_TIMEOUT_MS;
  while (node.running && !node.frozen && performance.now() < deadline) {
    const health = await client.get("/health").catch(ignoreFailure);
    if (health?.loading) deadline = performance.now() + ANSWER_TIMEOUT_MS;
    else if (health !== undefined) return;
    await Bun.sleep(ANSWER_POLL_MS);
  }
  throw new CommandError(
    `${nodeAsSubject(id)} is not responding. Check the output of kvnode cluster.`,
  );
}
