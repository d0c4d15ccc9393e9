/** The life of a local cluster: all nodes start, and it ends with the last of them. */

import type { LinkRule } from "../../api/link-rules.ts";
import { maxOf } from "../../base/arrays.ts";
import { formatDuration } from "../../base/duration.ts";
import { CommandError, EXIT } from "../../base/exit-code.ts";
import { invariant } from "../../base/invariant.ts";
import { stopSignals } from "../../base/stop-signals.ts";
import { transport } from "../../cli/access/transport.ts";
import { UntrustedError } from "../../cli/call-errors.ts";
import { colors, printNote } from "../../cli/output.ts";
import { nameForPeople } from "../../cli/self-command.ts";
import { type ChildEnd, ChildNode } from "./child-node.ts";
import { showLogLine } from "./log-lines.ts";
import { type NodePlan, settingsOf, warmUpMsOf } from "./node-plan.ts";
import { findTakenPorts, holdersOf, showHolder } from "./ports.ts";

const READY_POLL_MS = 20;
const ASK_TIMEOUT_MS = 1_000;
const STOP_TIMEOUT_MS = 5_000;
const HOPELESS_POLL_MS = 500;
const BEFORE_ALL_ARE_THERE = [
  /"msg":"(controller\.(lost|refuses)|heartbeat\.refused|follower\.unreachable)"/,
  /"partition":\d.*"msg":"takeover\.waits"/,
];

export interface RunningClusterOptions {
  /** In the order in which people see them. */
  readonly nodes: readonly NodePlan[];
  /** The node that starts last, since it looks for the others at once. */
  readonly last?: NodePlan;
  /** The nodes whose /ready says that the cluster can be used. */
  readonly awaited: readonly NodePlan[];
  readonly readyTimeoutMs: number;
  /** Every log line of the nodes, not only warnings and errors. */
  readonly verbose: boolean;
  /** Whether links between the nodes may get faults. */
  readonly breakable?: boolean;
  /** Why it will never be ready, if that is so; asked now and then until it is. */
  readonly hopeless?: () => Promise<string | undefined>;
  /** How the nodes' log lines are shown once the cluster is ready; default: showLogLine. */
  readonly showLine?: typeof showLogLine;
}

/** Starts the nodes when it is made. */
export class RunningCluster {
  readonly #options: RunningClusterOptions;
  /** The newest process of each node. */
  readonly #children = new Map<NodePlan, ChildNode>();
  readonly #takeLine: (node: string, line: string) => void;
  /** Nodes that were ended on purpose, and may be started again. */
  readonly #kept = new Set<NodePlan>();
  readonly #allEnded = Promise.withResolvers<void>();
  readonly #stopAsked: Promise<void>;
  #stopping = false;
  #ready = false;

  constructor(options: RunningClusterOptions) {
    this.#options = options;
    this.#stopAsked = this.#catchSignals();
    this.#takeLine = (node, line) => {
      // While all nodes stop, they lose one another: that is no news.
      const shown = options.verbose ? "everything" : this.#stopping ? "errors" : "warnings";
      // Nor is it that workers look for others before these are there, or where they were last
      // time.
      if (!this.#ready && !options.verbose && BEFORE_ALL_ARE_THERE.some((one) => one.test(line))) {
        return;
      }
      const show = (this.#ready ? options.showLine : undefined) ?? showLogLine;
      const text = show(node, line, shown);
      if (text !== undefined) process.stderr.write(`${text}\n`);
    };
    const { nodes, last } = options;
    const order = last === undefined ? nodes : [...nodes.filter((node) => node !== last), last];
    for (const plan of order) this.#start(plan);
  }

  /** The newest process of each node, in the order in which people see them. */
  get nodes(): readonly ChildNode[] {
    return this.#options.nodes.flatMap((plan) => this.#children.get(plan) ?? []);
  }

  /** Starts a node that has ended again, as it was started first but for the rules of its links. */
  startAgain({ plan, running }: ChildNode, rules: readonly LinkRule[]): ChildNode {
    invariant(!running && !this.#stopping, "only a node that has ended is started again");
    this.#kept.delete(plan);
    return this.#start(plan, rules);
  }

  /**
   * Ends a node on purpose; resolves when it has ended. The cluster goes on even without any node,
   * since this one can be started again.
   */
  async end(node: ChildNode, signal: "SIGTERM" | "SIGKILL"): Promise<void> {
    this.#kept.add(node.plan);
    node.signal(signal);
    node.thaw();
    await node.ended;
  }

  #start(plan: NodePlan, rules: readonly LinkRule[] = []): ChildNode {
    const { breakable = false } = this.#options;
    const child = new ChildNode(plan, this.#takeLine, breakable ? rules : undefined);
    this.#children.set(plan, child);
    void this.#announceEnd(child);
    return child;
  }

  /** Whether somebody has asked it to end. */
  get stopping(): boolean {
    return this.#stopping;
  }

  /**
   * Resolves when every node has been stopped as asked; rejects when all ended by themselves, and
   * where it can't ever be ready.
   * `whenReady` is called once; it may fail where the cluster ends meanwhile.
   */
  async run(whenReady: () => void | Promise<void>): Promise<void> {
    void this.#awaitReady()
      .then((ready) => ready && whenReady())
      .catch((error) => this.#stopping || printNote(`kvnode cluster: ${error.message}`));
    const first = await Promise.race([
      this.#stopAsked.then(() => ({ why: "stop" }) as const),
      this.#allEnded.promise.then(() => ({ why: "ended" }) as const),
      this.#despair().then((reason) => ({ why: "hopeless", reason }) as const),
    ]);
    if (first.why === "ended") throw new CommandError("Every node has ended.", EXIT.no);
    this.#stopping = true;
    const killer = setTimeout(() => this.#signalAll("SIGKILL"), STOP_TIMEOUT_MS);
    this.#signalAll("SIGTERM");
    // One that is frozen hears nothing.
    for (const node of this.nodes) node.thaw();
    await Promise.all(this.nodes.map(({ ended }) => ended));
    clearTimeout(killer);
    if (first.why === "hopeless") throw new CommandError(first.reason, EXIT.usage);
    this.#sayWhatIsLeft();
  }

  /**
   * Says which ports are still in use: a node that was started again by hand is no child of this
   * process.
   */
  #sayWhatIsLeft(): void {
    const held = this.nodes.flatMap(({ plan: { host, port } }) => findTakenPorts(host, [port]));
    const ports = held.map(({ port }) => port);
    if (ports.length === 0) {
      printNote("kvnode cluster: all nodes are stopped.");
      return;
    }
    const holders = holdersOf(ports);
    const who = holders.map(showHolder).join(", ") || "somebody";
    const end =
      holders.length === 0
        ? ""
        : ` To end that too: kill ${holders.map(({ pid }) => pid).join(" ")}`;
    printNote(
      "kvnode cluster: all nodes that it started are stopped. What was started by hand goes on: " +
        `${who} on port ${ports.join(", ")}.${end}`,
    );
  }

  /** Resolves with why it will never be ready; never, where it is or may be. */
  async #despair(): Promise<string> {
    const { hopeless } = this.#options;
    while (hopeless !== undefined && !this.#ready && !this.#stopping) {
      await Bun.sleep(HOPELESS_POLL_MS);
      const reason = await hopeless();
      if (reason !== undefined && !this.#ready) return reason;
    }
    return new Promise(() => {});
  }

  /** The first signal asks the nodes to finish, a second one does not wait for them. */
  #catchSignals(): Promise<void> {
    return new Promise((resolve) => {
      const stop = (): void => {
        if (this.#stopping) this.#signalAll("SIGKILL");
        this.#stopping = true;
        resolve();
      };
      for (const signal of stopSignals()) process.on(signal, stop);
    });
  }

  #signalAll(signal: NodeJS.Signals): void {
    for (const node of this.nodes) node.signal(signal);
  }

  /** False where it ended before it was ready. */
  async #awaitReady(): Promise<boolean> {
    const warmUpMs = maxOf(this.#options.awaited.map(warmUpMsOf), 0);
    if (warmUpMs > 0) {
      printNote(`kvnode cluster: the nodes warm up for ${formatDuration(warmUpMs)} (WARM_UP).`);
    }
    const deadline = performance.now() + warmUpMs + this.#options.readyTimeoutMs;
    let told = false;
    while (!this.#stopping && this.#awaited().every(({ running }) => running)) {
      const reasons = await Promise.all(this.#awaited().map(({ plan }) => whyNotReady(plan)));
      const late = reasons.findIndex((reason) => reason !== undefined);
      if (late === -1) {
        this.#ready = true;
        return true;
      }
      if (!told && performance.now() > deadline) {
        told = true;
        const { id } = this.#options.awaited[late] ?? { id: "a node" };
        printNote(`kvnode cluster: ${id} is not ready yet (${reasons[late]}); it goes on trying.`);
      }
      await Bun.sleep(READY_POLL_MS);
    }
    return false;
  }

  #awaited(): readonly ChildNode[] {
    return this.nodes.filter(({ plan }) => this.#options.awaited.includes(plan));
  }

  async #announceEnd(node: ChildNode): Promise<void> {
    const end = await node.ended;
    if (this.#kept.size === 0 && this.nodes.every(({ running }) => !running)) {
      this.#allEnded.resolve();
    }
    if (this.#stopping) return;
    const name = `${colors.yellow(node.plan.id)} (process ${node.pid})`;
    if (this.#kept.has(node.plan)) {
      printNote(`${name} has ended ${showEnd(end)}, as its page was asked.`);
      return;
    }
    const others = this.#ready ? " The others go on." : "";
    const again = `${nameForPeople()} serve --node-id ${node.plan.id}`;
    printNote(
      `${name} has ended ${showEnd(end)}.${others} ` +
        `To start it again: ${settingsOf(node.plan)} ${again}`,
    );
  }
}

function showEnd({ code, signal }: ChildEnd): string {
  return signal === null ? `with exit code ${code}` : `by ${signal}`;
}

/** Why a node is not ready, undefined where it is. */
async function whyNotReady({ address }: NodePlan): Promise<string | undefined> {
  try {
    const signal = AbortSignal.timeout(ASK_TIMEOUT_MS);
    const reply = await transport().send(`${address}/ready`, { signal });
    if (reply.ok) return undefined;
    return String(((await reply.json()) as { reason?: unknown }).reason ?? reply.status);
  } catch (error) {
    return error instanceof UntrustedError ? error.message : "it does not answer";
  }
}
