/** One system in one setup, with the means that scenes need to disturb it. */
import { Redis } from "ioredis";
import { sum } from "simple-statistics";
import { runCommand } from "../cluster/command.ts";
import type { Group } from "../cluster/group.ts";
import { cpuSeconds } from "../cluster/process-use.ts";
import type { Target } from "../load/load-spec.ts";
import { keyOf, type OpenLoopSpec, VALUE } from "../load/open-loop.ts";
import { sendCommands } from "../load/send-commands.ts";
import { BenchError } from "../runner/bench-error.ts";
import type { Recoverable } from "../runner/recovery.ts";
import { resolvePoint } from "../workloads.ts";

const TASK_MS_MAX = 300_000;
/** A system is quiet if it uses less than this share of a core for `QUIET_MS`. */
const QUIET_CORES = 0.1;
const QUIET_MS = 200;
const SETTLE_MS_MAX = 10_000;

export interface StageOptions {
  readonly deployment: Recoverable;
  /** Undefined for Redis. */
  readonly group?: Group;
  readonly keys: number;
  readonly executable: string | undefined;
  readonly signal: AbortSignal;
}

type Clients = Pick<OpenLoopSpec, "target" | "protocol" | "probed" | "keys">;

export class Stage implements Disposable {
  readonly deployment: Recoverable;
  readonly group: Group | undefined;
  readonly keys: number;
  readonly clients: Clients;
  /** The speed of the first load, from which scenes estimate their own. */
  loadedPerSecond = 0;
  readonly #options: StageOptions;
  readonly #leader: Target;
  readonly #control: Redis;

  private constructor(options: StageOptions, leader: Target, clients: Clients) {
    this.#options = options;
    this.deployment = options.deployment;
    this.group = options.group;
    this.keys = options.keys;
    this.clients = clients;
    this.#leader = leader;
    const once = { retryStrategy: null, enableReadyCheck: false, disableClientInfo: true };
    this.#control = new Redis({ host: leader.hostname, port: leader.port, protocol: 2, ...once });
    this.#control.on("error", () => {});
  }

  static async of(options: StageOptions): Promise<Stage> {
    const { deployment, group, keys } = options;
    const point = resolvePoint({ workload: "writes", connections: 1 });
    const { targets, protocol } = await deployment.connect(point);
    // Redis's replicas reject writes, and kvnode needs no WAIT to reply after replication.
    const { replicas = 0, synced = false } = !group && protocol.name === "redis" ? protocol : {};
    const probed = targets.slice(0, group ? 2 : 1).map((target, slot) => {
      return { ...target, processId: deployment.processIds()[slot] as number };
    });
    return new Stage(options, targets[0] as Target, {
      target: probed.at(-1) as Target,
      protocol: { replicas, synced, mayBeAbsent: true },
      probed,
      keys,
    });
  }

  get name(): "kvnode" | "Redis" {
    return this.group ? "kvnode" : "Redis";
  }

  async load(): Promise<void> {
    const startedAtMs = performance.now();
    await this.send(this.keys, (number) => ["SET", keyOf(number), VALUE]);
    this.loadedPerSecond = (1_000 * this.keys) / (performance.now() - startedAtMs);
  }

  /** Sends numbered commands to the leader, in pipelines. */
  async send(count: number, command: (number: number) => string[]): Promise<void> {
    await sendCommands(this.#leader, count, command);
  }

  /** Sends one command to the leader. */
  async call(line: string): Promise<unknown> {
    const [command = "", ...words] = line.split(" ");
    return await this.#control.call(command, ...words).catch((error) => {
      throw new BenchError(`${line} failed: ${error}`);
    });
  }

  /** A field of the leader's INFO; 0 if it is missing. */
  async info(section: string, field: string): Promise<number> {
    const text = String(await this.call(`INFO ${section}`));
    return Number(new RegExp(`\\b${field}[:=](\\d+)`).exec(text)?.[1] ?? 0);
  }

  /** Runs a `kvnode` command against the leader. */
  kvnode(line: string): Promise<unknown> {
    const signal = AbortSignal.any([this.#options.signal, AbortSignal.timeout(TASK_MS_MAX)]);
    return runCommand(`${line} --node ${this.group?.leader}`, { ...this.#options, signal });
  }

  /** Polls ever less often, so that it times a short task well and hardly disturbs a long one. */
  async until(what: string, holds: () => Promise<boolean> | boolean): Promise<void> {
    const startedAtMs = performance.now();
    while (!(await holds())) {
      this.#options.signal.throwIfAborted();
      this.deployment.check();
      const elapsedMs = performance.now() - startedAtMs;
      if (elapsedMs > TASK_MS_MAX) throw new BenchError(`Waited in vain for ${what}.`);
      await Bun.sleep(Math.min(10 + elapsedMs / 10, 200));
    }
  }

  /** The share of a core that all nodes together use in the next `ms`. */
  async coresDuring(ms: number): Promise<number> {
    const used = () => sum(this.deployment.processIds().map(cpuSeconds));
    const [before, startedAtMs] = [used(), performance.now()];
    await Bun.sleep(ms);
    return (1_000 * (used() - before)) / (performance.now() - startedAtMs);
  }

  /** Lets earlier work end, so that it does not count toward the next scene. */
  async settle(): Promise<void> {
    for (let waitedMs = 0; waitedMs < SETTLE_MS_MAX; waitedMs += QUIET_MS) {
      if ((await this.coresDuring(QUIET_MS)) < QUIET_CORES) return;
    }
  }

  [Symbol.dispose](): void {
    this.#control.disconnect();
  }
}
