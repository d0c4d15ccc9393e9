/** The system under test for a folder: its nodes run in containers, and Docker injects faults. */
import { UsageError } from "#base/process/exit-code.ts";
import type { FaultCommands } from "../prove/injectors.ts";
import { findSubmission, readConfig, type Settings } from "./compose-file.ts";
import { type ComposeNode, type Plan, planOf } from "./compose-plan.ts";
import { checkReferences } from "./compose-references.ts";
import { ComposeRunner } from "./compose-runner.ts";
import { ownDelayMs } from "./compose-variables.ts";
import { containerLog, execute, findCompose, publishedUrl } from "./docker.ts";
import type { Findings } from "./findings.ts";
import { unique } from "./probe.ts";
import {
  ASSUMED_DELAY_MS,
  type Context,
  type DelayUnit,
  type GradeOptions,
  quorumsFor,
  type System,
  untestable,
} from "./system.ts";

const DOCKER_VERBS = {
  freeze: "pause",
  thaw: "unpause",
  kill: "kill",
  start: "start",
};

/** Builds the images. `given` is a Compose file or its folder. */
export async function composeSystem(given: string, context: Context): Promise<System> {
  const { options, findings, signal, undo } = context;
  refuseFaultCommands(options);
  const submission = findSubmission(given);
  checkReferences(submission);
  const project = `kvnode-grade-${unique()}`;
  const program = await findCompose();
  const compose = [...program, "-p", project];
  const config = await readConfig(compose, submission, signal);
  const plan = planOf(config.services ?? {}, options);

  const runner = new ComposeRunner({ compose, project, submission, config, plan, findings }, undo);
  await runner.build(signal, options);
  const system = new ComposeSystem(runner, plan, context);
  stateAssumptions(plan, system.delayMs, findings);
  return system;
}

export function refuseFaultCommands({ freeze, thaw, kill, start, restart }: GradeOptions): void {
  if (freeze ?? thaw ?? kill ?? start ?? restart) {
    throw new UsageError(
      "Commands such as --freeze are for a running system: give --leader URL, and no folder. " +
        "To grade a folder, leave them out.",
    );
  }
}

function stateAssumptions(plan: Plan, delayMs: number, findings: Findings): void {
  const leader = endpointOf(plan.leader);
  const followers = plan.followers.map(endpointOf).join(", ");
  findings.assume(`${leader} leads (--leader), and ${followers} follow (--followers).`);
  if (plan.delay === undefined) {
    findings.assume(`The delay is 0–${delayMs} ms (--delay, --delay-variables).`);
  }
}

function endpointOf({ service, port }: ComposeNode): string {
  return `${service}:${port}`;
}

class ComposeSystem implements System {
  readonly leader: ComposeNode;
  readonly followers: readonly ComposeNode[];
  readonly quorums: readonly number[];
  readonly faults: readonly string[];
  readonly quorumVariables: readonly string[];
  quorumVariable: string | undefined;
  delayMs: number;
  delayUnit: DelayUnit | "unknown" | undefined;
  readonly #runner: ComposeRunner;
  readonly #plan: Plan;
  readonly #findings: Findings;
  readonly #isDelayGiven: boolean;

  constructor(runner: ComposeRunner, plan: Plan, { options, findings }: Context) {
    this.#runner = runner;
    this.#plan = plan;
    this.#findings = findings;
    this.leader = plan.leader;
    this.followers = plan.followers;
    this.quorums = options.quorum ? [options.quorum] : quorumsFor(plan.followers.length);
    this.quorumVariables = plan.quorumVariables;
    this.quorumVariable = options.quorumVariable ?? plan.quorumVariables[0];
    // Docker can stop only a whole container.
    const haveOwnContainers = plan.nodes.every(({ id, service }) => id === service);
    this.faults = haveOwnContainers ? ["freeze", "kill"] : [];
    this.delayMs = options.delay ?? plan.delay?.safeMs ?? ASSUMED_DELAY_MS;
    this.delayUnit = plan.delay?.unit;
    this.#isDelayGiven = options.delay !== undefined;
  }

  restoreOwnDelay(): boolean {
    const { delay } = this.#plan;
    if (delay === undefined || this.#isDelayGiven) return false;
    const ownMs = ownDelayMs(delay, this.delayUnit === "s" ? "s" : "ms");
    const isShorter = ownMs < this.delayMs;
    if (isShorter) this.delayMs = ownMs;
    return isShorter;
  }

  async start(quorum: number, signal: AbortSignal): Promise<void> {
    this.#stateQuorumVariable();
    this.#stateDelay();
    const variables = { ...this.#quorumSetting(quorum), ...this.#delaySettings() };
    await this.#runner.up(variables, signal);
    await Promise.all(this.#plan.nodes.map((node) => this.#locate(node)));
  }

  async act(node: ComposeNode, action: keyof FaultCommands): Promise<void> {
    const verb = DOCKER_VERBS[action];
    await execute(`docker ${verb}`, ["docker", verb, this.#runner.containerOf(node.service)]);
    if (action === "start") await this.#locate(node);
  }

  logOf(node: ComposeNode): Promise<string> {
    return containerLog(this.#runner.containerOf(node.service));
  }

  /** Updates the node's address, because Docker picks a new port at every start. */
  async #locate(node: ComposeNode): Promise<void> {
    const url = await publishedUrl(this.#runner.containerOf(node.service), node.port);
    if (url === undefined) {
      const log = await this.logOf(node);
      throw untestable(`${node.id} has exited.\n${log}`);
    }
    node.address = url;
  }

  #stateQuorumVariable(): void {
    if (this.quorumVariable === undefined) return;
    this.#findings.assume(`${this.quorumVariable} sets the quorum (--quorum-variable).`, "quorum");
  }

  #stateDelay(): void {
    const { delay } = this.#plan;
    if (delay === undefined || this.delayUnit === "unknown") return;
    const names = `${delay.min} and ${delay.max}`;
    this.#findings.assume(`${names} are in ${this.delayUnit} (--delay-variables, --delay-unit).`);
    this.#findings.assume(`They delay each send by 0 to ${this.delayMs} ms (--delay).`, "delay");
  }

  #quorumSetting(quorum: number): Settings {
    const name = this.quorumVariable;
    return name ? { [name]: String(quorum) } : {};
  }

  #delaySettings(): Settings {
    if (this.#plan.delay === undefined) return {};
    const { min, max, suffix } = this.#plan.delay;
    if (this.delayUnit === "unknown") return { [min]: "1", [max]: "2" };
    const longest = this.delayUnit === "s" ? `${this.delayMs / 1_000}` : `${this.delayMs}${suffix}`;
    return { [min]: `0${suffix}`, [max]: longest };
  }
}
