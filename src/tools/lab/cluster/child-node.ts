/** One node of a local cluster as a child process. */

import { linesOf } from "#base/net/lines.ts";
import { kvnode } from "#base/text/terms.ts";
import type { LinkRule } from "#server/contracts/link-rules.ts";
import { LINK_RULES, RULES_HOLD, STOP_WITH_STDIN } from "../../cli/parent.ts";
import { PROGRAM, selfCommand } from "../../cli/process.ts";
import type { NodePlan } from "./node-plan.ts";
import { LATE_OPTIMIZATION, RUNTIME_ENVIRONMENT } from "./runtime-environment.ts";

/** A running node. Its log lines are passed to `takeLine` until it exits. */
export class ChildNode {
  readonly plan: NodePlan;
  readonly pid: number;
  /** Resolves after its last line, with how it exited: `with code 1` or `on SIGKILL`. */
  readonly ended: Promise<string>;
  #running = true;
  #frozen = false;
  readonly #child: Bun.Subprocess<"pipe", "pipe", "pipe">;
  /** Pending `setLinkRules` calls, resolved in order as the node acknowledges each set of rules. */
  readonly #pendingRules: (() => void)[] = [];

  /**
   * `rules` are the node's initial link faults. If omitted, its links can't be given faults later.
   */
  constructor(plan: NodePlan, takeLine: (line: string) => void, rules?: readonly LinkRule[]) {
    const faults = rules === undefined ? {} : { [LINK_RULES]: JSON.stringify(rules) };
    // `--node-id` puts the name on the command line, so that the node is easy to find with `ps`.
    const child = Bun.spawn([...selfCommand(), "serve", "--node-id", plan.id], {
      env: {
        ...RUNTIME_ENVIRONMENT,
        ...(plan.env.WARM_UP === undefined && LATE_OPTIMIZATION),
        ...plan.env,
        ...faults,
        [STOP_WITH_STDIN]: "1",
        [PROGRAM]: kvnode(),
      },
      stdin: "pipe",
      stdout: "pipe",
      stderr: "pipe",
      // With its own process group, the node does not get Ctrl-C. The parent stops the nodes in
      // order.
      detached: true,
    });
    this.plan = plan;
    this.pid = child.pid;
    this.#child = child;
    const read = [child.stdout, child.stderr].map(async (stream) => {
      for await (const lines of linesOf(stream, { isLenient: true })) {
        for (const line of lines) {
          if (line === RULES_HOLD) this.#pendingRules.shift()?.();
          else takeLine(line);
        }
      }
    });
    this.ended = child.exited.then(async () => {
      this.#running = false;
      await Promise.all(read);
      return child.signalCode === null ? `with code ${child.exitCode}` : `on ${child.signalCode}`;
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
    void this.#child.stdin.write(`${JSON.stringify(rules)}\n`);
    void this.#child.stdin.flush();
    if (!this.#frozen) await Promise.race([held, this.ended]);
  }

  signal(signal: NodeJS.Signals): void {
    if (this.#running) this.#child.kill(signal);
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
