/** The lifecycle of a local cluster: starts all nodes and runs until the last one exits. */

import type { LinkRule } from "../../api/link-rules.ts";
import { maxOf } from "../../base/arrays.ts";
import { formatDuration } from "../../base/duration.ts";
import { CommandError, EXIT, UsageError } from "../../base/exit-code.ts";
import { invariant } from "../../base/invariant.ts";
import { stopSignals } from "../../base/stop-signals.ts";
import { transport } from "../../cli/access/transport.ts";
import { UntrustedError } from "../../cli/call-errors.ts";
import { colors, printNote } from "../../cli/output.ts";
import { commandForUser } from "../../cli/self-command.ts";
import { type ChildEnd, ChildNode } from "./child-node.ts";
import { showLogLine } from "./log-lines.ts";
import { type NodePlan, settingsOf, warmUpMsOf } from "./node-plan.ts";
import { findTakenPorts, holdersOf, showHolder } from "./ports.ts";

const READY_POLL_MS = 20;
const ASK_TIMEOUT_MS = 1_000;
const STOP_TIMEOUT_MS = 5_000;
const HOPELESS_POLL_MS = 500;
const STARTUP_NOISE = [
  /"msg":"(controller\.(lost|refuses)|heartbeat\.refused|follower\.unreachable)"/,
  /"partition":\d.*"msg":"takeover\.waits"/,
];

export interface RunningClusterOptions {
  /** In display order. */
  readonly nodes: readonly NodePlan[];
  /** The node to start last, because it connects to the others immediately. */
  readonly last?: NodePlan;
  /** The cluster is usable once `/ready` succeeds on all of these nodes. */
  readonly awaited: readonly NodePlan[];
  readonly readyTimeoutMs: number;
  /** Whether to show all log lines of the nodes, not only warnings and errors. */
  readonly verbose: boolean;
  /** Whether faults can be injected into the links between the nodes. */
  readonly breakable?: boolean;
  /** Polled until the cluster is ready. Returns a reason if it can never become ready. */
  readonly fatalReason?: () => Promise<string | undefined>;
  /** Formats the nodes' log lines once the cluster is ready. The default is showLogLine. */
  readonly showLine?: typeof showLogLine;
}

/** The constructor starts the nodes. */
export class RunningCluster {
  readonly #options: RunningClusterOptions;
  /** The current process of each node. */
  readonly #children = new Map<NodePlan, ChildNode>();
  readonly #takeLine: (node: string, line: string) => void;
  /** Nodes that were stopped on purpose and may be restarted. */
  readonly #kept = new Set<NodePlan>();
  readonly #allEnded = Promise.withResolvers<void>();
  readonly #stopAsked: Promise<void>;
  #stopping = false;
  #ready = false;

  constructor(options: RunningClusterOptions) {
    this.#options = options;
    this.#stopAsked = this.#catchSignals();
    this.#takeLine = (node, line) => {
      // During shutdown, warnings about lost connections are expected.
      const shown = options.verbose ? "everything" : this.#stopping ? "errors" : "warnings";
      // During startup, so are warnings about nodes that are not up yet or that have moved.
      if (!this.#ready && !options.verbose && STARTUP_NOISE.some((one) => one.test(line))) {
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

  /** The current process of each node, in display order. */
  get nodes(): readonly ChildNode[] {
    return this.#options.nodes.flatMap((plan) => this.#children.get(plan) ?? []);
  }

  /** Restarts an exited node with its original settings and the given link rules. */
  startAgain({ plan, running }: ChildNode, rules: readonly LinkRule[]): ChildNode {
    invariant(!running && !this.#stopping, "only a node that has exited is restarted");
    this.#kept.delete(plan);
    return this.#start(plan, rules);
  }

  /**
   * Stops a node on purpose and resolves when it has exited. The cluster keeps running even if this
   * was its last node, because the node can be restarted.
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

  /** Whether a shutdown has been requested. */
  get stopping(): boolean {
    return this.#stopping;
  }

  /**
   * Resolves when all nodes have shut down on request. Rejects if they all exit by themselves or
   * the cluster can never become ready. `whenReady` is called once, and its errors are ignored
   * during shutdown.
   */
  async run(whenReady: () => void | Promise<void>): Promise<void> {
    void this.#awaitReady()
      .then((ready) => ready && whenReady())
      .catch((error) => this.#stopping || printNote(`kvnode cluster: ${error.message}`));
    const first = await Promise.race([
      this.#stopAsked.then(() => ({ why: "stop" }) as const),
      this.#allEnded.promise.then(() => ({ why: "ended" }) as const),
      this.#awaitFatal().then((reason) => ({ why: "hopeless", reason }) as const),
    ]);
    if (first.why === "ended") throw new CommandError("All nodes have exited.", EXIT.no);
    this.#stopping = true;
    const killer = setTimeout(() => this.#signalAll("SIGKILL"), STOP_TIMEOUT_MS);
    this.#signalAll("SIGTERM");
    // A frozen process can't handle SIGTERM.
    for (const node of this.nodes) node.thaw();
    await Promise.all(this.nodes.map(({ ended }) => ended));
    clearTimeout(killer);
    if (first.why === "hopeless") throw new UsageError(first.reason);
    this.#reportLeftovers();
  }

  /**
   * Reports ports that are still in use. A node that was restarted by hand is not a child process.
   */
  #reportLeftovers(): void {
    const held = this.nodes.flatMap(({ plan: { host, port } }) => findTakenPorts(host, [port]));
    const ports = held.map(({ port }) => port);
    if (ports.length === 0) {
      printNote("kvnode cluster: all nodes are stopped.");
      return;
    }
    const holders = holdersOf(ports);
    const who = holders.map(showHolder).join(", ") || "an unknown process";
    const end =
      holders.length === 0
        ? ""
        : ` To stop it too: kill ${holders.map(({ pid }) => pid).join(" ")}`;
    printNote(
      "kvnode cluster: all nodes that it started are stopped. Started by hand and still " +
        `running: ${who} on port ${ports.join(", ")}.${end}`,
    );
  }

  /**
   * Resolves with the reason if the cluster can never become ready. Otherwise it never resolves.
   */
  async #awaitFatal(): Promise<string> {
    const { fatalReason } = this.#options;
    while (fatalReason !== undefined && !this.#ready && !this.#stopping) {
      await Bun.sleep(HOPELESS_POLL_MS);
      const reason = await fatalReason();
      if (reason !== undefined && !this.#ready) return reason;
    }
    return new Promise(() => {});
  }

  /** The first signal shuts the nodes down gracefully, and a second one kills them. */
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

  /** Resolves to false if a node exits or a shutdown starts before the cluster is ready. */
  async #awaitReady(): Promise<boolean> {
    const warmUpMs = maxOf(this.#options.awaited.map(warmUpMsOf), 0);
    if (warmUpMs > 0) {
      printNote(
        `kvnode cluster: the nodes are warming up for ${formatDuration(warmUpMs)} (WARM_UP).`,
      );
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
        printNote(`kvnode cluster: ${id} is not ready yet (${reasons[late]}). Still waiting.`);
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
      printNote(`${name} exited ${showEnd(end)}, as requested in the console.`);
      return;
    }
    const others = this.#ready ? " The other nodes keep running." : "";
    const again = `${commandForUser()} serve --node-id ${node.plan.id}`;
    printNote(
      `${name} exited ${showEnd(end)}.${others} To start it again: ${settingsOf(node.plan)} ` +
        `${again}`,
    );
  }
}

function showEnd({ code, signal }: ChildEnd): string {
  return signal === null ? `with code ${code}` : `on ${signal}`;
}

/** Returns why a node is not ready, or undefined if it is. */
async function whyNotReady({ address }: NodePlan): Promise<string | undefined> {
  try {
    const signal = AbortSignal.timeout(ASK_TIMEOUT_MS);
    const reply = await transport().send(`${address}/ready`, { signal });
    if (reply.ok) return undefined;
    const reason = String(((await reply.json()) as { reason?: unknown }).reason ?? reply.status);
    // A removed node never becomes ready, and has said so in its log.
    return reason.startsWith("This node was removed") ? undefined : reason;
  } catch (error) {
    return error instanceof UntrustedError ? error.message : "it is not responding";
  }
}
