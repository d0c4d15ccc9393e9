/** One node of a local cluster as a child process. */

import type { LinkRule } from "../../api/link-rules.ts";
import { RUNTIME_ENVIRONMENT } from "../../base/runtime-environment.ts";
import { LINK_RULES, RULES_HOLD, STOP_WITH_STDIN } from "../../cli/parent.ts";
import { selfCommand } from "../../cli/self-command.ts";
import { forEachLine } from "./log-lines.ts";
import type { NodePlan } from "./node-plan.ts";

/** How a child ended. */
export interface ChildEnd {
  readonly code: number | null;
  readonly signal: string | null;
}

/** A running node; its log lines go to `takeLine` until it ends. */
export class ChildNode {
  readonly plan: NodePlan;
  readonly pid: number;
  /** Resolves when the process has ended and its last line was taken. */
  readonly ended: Promise<ChildEnd>;
  #running = true;
  #frozen = false;
  readonly #kill: (signal: NodeJS.Signals) => void;
  readonly #say: (line: string) => void;
  /** Called in order, one for each time that it says that its rules hold. */
  readonly #rulesHold: (() => void)[] = [];

  /** `rules` are those of its links from its start; without them these can't get any. */
  constructor(
    plan: NodePlan,
    takeLine: (node: string, line: string) => void,
    rules?: readonly LinkRule[],
  ) {
    const faults = rules === undefined ? {} : { [LINK_RULES]: JSON.stringify(rules) };
    // Its name stands in the list of processes, too, for people who look for one node.
    const child = Bun.spawn([...selfCommand(), "serve", "--node-id", plan.id], {
      env: { ...RUNTIME_ENVIRONMENT, ...plan.env, ...faults, [STOP_WITH_STDIN]: "1" },
      stdin: "pipe",
      stdout: "pipe",
      stderr: "pipe",
      // In a process group of its own: Ctrl-C reaches the parent alone, and that stops the nodes in
      // order.
      detached: true,
    });
    this.plan = plan;
    this.pid = child.pid;
    this.#kill = (signal) => child.kill(signal);
    this.#say = (line) => {
      child.stdin.write(`${line}\n`);
      child.stdin.flush();
    };
    const take = (line: string): void => {
      if (line === RULES_HOLD) this.#rulesHold.shift()?.();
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

  /** Whether it neither runs nor ends until it is thawed. */
  get frozen(): boolean {
    return this.#running && this.#frozen;
  }

  /** Resolves when they hold; at once where it is frozen, since they hold before it says a word. */
  async setLinkRules(rules: readonly LinkRule[]): Promise<void> {
    if (!this.#running) return;
    const held = new Promise<void>((resolve) => this.#rulesHold.push(resolve));
    this.#say(JSON.stringify(rules));
    if (!this.#frozen) await Promise.race([held, this.ended]);
  }

  signal(signal: NodeJS.Signals): void {
    if (this.#running) this.#kill(signal);
  }

  freeze(): void {
    this.signal("SIGSTOP");
    this.#frozen = true;
  }

  /** Does nothing to one that is not frozen. */
  thaw(): void {
    if (this.frozen) this.signal("SIGCONT");
    this.#frozen = false;
  }
}
