/** One node of a local cluster as a child process. */

import type { LinkRule } from "../../api/link-rules.ts";
import { RUNTIME_ENVIRONMENT } from "../../base/runtime-environment.ts";
import { LINK_RULES, RULES_HOLD, STOP_WITH_STDIN } from "../../cli/parent.ts";
import { selfCommand } from "../../cli/self-command.ts";
import { forEachLine } from "./log-lines.ts";
import type { NodePlan } from "./node-plan.ts";

/** How a child process exited. */
export interface ChildEnd {
  readonly code: number | null;
  readonly signal: string | null;
}

/** A running node. Its log lines are passed to `takeLine` until it exits. */
export class ChildNode {
  readonly plan: NodePlan;
  readonly pid: number;
  /** Resolves when the process has exited and its last line has been handled. */
  readonly ended: Promise<ChildEnd>;
  #running = true;
  #frozen = false;
  readonly #kill: (signal: NodeJS.Signals) => void;
  readonly #sendLine: (line: string) => void;
  /** Pending `setLinkRules` calls, resolved in order as the node acknowledges each set of rules. */
  readonly #pendingRules: (() => void)[] = [];

  /**
   * `rules` are the node's initial link faults. If omitted, its links can't be given faults later.
   */
  constructor(
    plan: NodePlan,
    takeLine: (node: string, line: string) => void,
    rules?: readonly LinkRule[],
  ) {
    const faults = rules === undefined ? {} : { [LINK_RULES]: JSON.stringify(rules) };
    // `--node-id` puts the name on the command line, so that the node is easy to find with `ps`.
    const child = Bun.spawn([...selfCommand(), "serve", "--node-id", plan.id], {
      env: { ...RUNTIME_ENVIRONMENT, ...plan.env, ...faults, [STOP_WITH_STDIN]: "1" },
      stdin: "pipe",
      stdout: "pipe",
      stderr: "pipe",
      // With its own process group, the node does not get Ctrl-C. The parent stops the nodes in
      // order.
      detached: true,
    });
    this.plan = plan;
    this.pid = child.pid;
    this.#kill = (signal) => child.kill(signal);
    this.#sendLine = (line) => {
      child.stdin.write(`${line}\n`);
      child.stdin.flush();
    };
    const take = (line: string): void => {
      if (line === RULES_HOLD) this.#pendingRules.shift()?.();
      else takeLine(plan.id, line);
    };
    const lines = [forEachLine(child.stdout, take), forEachLine(child.stderr, take)];
    this.ended = child.exited.then(async () => {
      this.#running = false;
      await Promise.all(lines);
      const signal = child.signalCode;
      return { code: child.exitCode, signal: signal === null ? null : String(signal) };
    });
  }

  get running(): boolean {
    return this.#running;
  }

  /** Whether the process is suspended with SIGSTOP. */
  get frozen(): boolean {
    return this.#running && this.#frozen;
  }

  /**
   * Resolves when the rules are in effect. For a frozen node it resolves at once, because the node
   * applies them before it sends anything.
   */
  async setLinkRules(rules: readonly LinkRule[]): Promise<void> {
    if (!this.#running) return;
    const held = new Promise<void>((resolve) => this.#pendingRules.push(resolve));
    this.#sendLine(JSON.stringify(rules));
    if (!this.#frozen) await Promise.race([held, this.ended]);
  }

  signal(signal: NodeJS.Signals): void {
    if (this.#running) this.#kill(signal);
  }

  freeze(): void {
    this.signal("SIGSTOP");
    this.#frozen = true;
  }

  /** Resumes a frozen node. Does nothing otherwise. */
  thaw(): void {
    if (this.frozen) this.signal("SIGCONT");
    this.#frozen = false;
  }
}
