/** One kvnode on a volume, with the list that it has acknowledged. */
import { expect } from "bun:test";
import { mkdirSync } from "node:fs";
import { dirname, join } from "node:path";
import { runCommands } from "../../../support/data/redis-dataset.ts";
import { choicesIn, launch } from "../../../support/processes/beside-files.ts";
import { freePorts, HOST } from "../../../support/processes/free-port.ts";
import { type KvnodeProcess, startKvnode } from "../../../support/processes/kvnode-process.ts";
import { runShell } from "../../../support/processes/shell.ts";
import { waitUntil } from "../../../support/runner/wait-until.ts";
import type { User } from "./users.ts";

export const RESCUED = "This node has saved its data in";

type Running = KvnodeProcess & { readonly port: number };

interface Options {
  readonly volume: string;
  /** The flags of `kvnode redis-server`. Without them, the node is `kvnode serve`. */
  readonly flags?: string[];
  readonly user: User;
  readonly steps: string[];
  newDirectory(): string;
  pick<T>(values: readonly T[]): T;
}

export class Subject implements AsyncDisposable {
  readonly options: Options;
  /** The data directory. */
  readonly folder: string;
  data: readonly string[] = [];
  server: Running | undefined;
  /** The elements whose write has failed, and so may or may not be in the list. */
  readonly #unsure = new Set<string>();
  readonly #ports = freePorts(2) as [number, number];

  constructor(options: Options) {
    this.options = options;
    this.folder = options.flags ? join(options.volume, "kvnode-data") : options.volume;
  }

  get isRedisServer(): boolean {
    return this.options.flags !== undefined;
  }

  /** Runs a command as the operator. */
  async run(command: string): Promise<void> {
    this.options.steps.push(command);
    const { code, stderr } = await runShell(command, { cwd: dirname(this.options.volume) });
    expect(code, stderr).toBe(0);
  }

  async ask(command: string): Promise<unknown> {
    return (await runCommands(this.server!.port, [command.split(" ")]))[0];
  }

  /** Resolves to whether the write was acknowledged. */
  async tryWrite(): Promise<boolean> {
    const element = `${this.options.steps.length}.${this.data.length + this.#unsure.size}`;
    const isDone = await this.ask(`RPUSH data ${element}`).then(Boolean, () => false);
    if (isDone) this.data = [...this.data, element];
    else this.#unsure.add(element);
    return isDone;
  }

  async write(): Promise<void> {
    expect(await this.tryWrite(), this.server?.stdout()).toBeTrue();
  }

  /** Resolves to the refusal, if the node exits. */
  async tryStart(): Promise<string | undefined> {
    const { volume, flags, user, steps } = this.options;
    steps.push("start");
    mkdirSync(volume, { recursive: true });
    user.own(volume);
    const server = flags ? launch(volume, flags, user.launch) : this.#serve();
    this.server = server;
    let said: string | undefined;
    void server.finished.then(({ stdout, stderr }) => (said = stderr || stdout));
    const isUp = () => server.stdout().includes(flags ? "Ready to accept" : "node.started");
    await waitUntil(() => said !== undefined || isUp());
    return said;
  }

  async start(): Promise<void> {
    expect(await this.tryStart()).toBeUndefined();
  }

  async stop(signal: "SIGTERM" | "SIGKILL" = "SIGTERM"): Promise<void> {
    this.options.steps.push(signal);
    const { code, stderr } = await this.server!.stop(signal);
    if (signal === "SIGTERM") expect(code, stderr).toBe(0);
  }

  async expectData(expected = this.data): Promise<void> {
    const served = (await waitUntil(() => this.ask("LRANGE data 0 -1"))) as string[];
    const sure = (all: readonly string[]) => all.filter((it) => !this.#unsure.has(it));
    expect(sure(served), this.server?.stdout()).toEqual(sure(expected));
    this.data = served;
  }

  /** The advice on rescued data in the log of the last run, unless that file was removed. */
  get rescueAdvice(): string | undefined {
    const log = this.server?.stdout() ?? "";
    const isRelevant = (line: string) => line.includes(RESCUED) || line.includes("rescue_removed");
    const last = log.split("\n").findLast(isRelevant);
    return last?.includes(RESCUED) ? last : undefined;
  }

  /** Follows that advice with a stopped node, and leaves it running. */
  async loadRescue(advice: string): Promise<void> {
    if (this.isRedisServer) {
      await this.run(choicesIn(advice).load ?? "false");
      return await this.start();
    }
    // The advice says to start on an empty directory, in which the rescued file may stay.
    const aside = this.options.newDirectory();
    await this.run(
      `mkdir -p ${this.folder}; find ${this.folder} -name 'kvnode.*' -exec mv {} ${aside} ';'`,
    );
    await this.start();
    await this.run(choicesIn(advice).load ?? "false");
  }

  #serve(): Running {
    const { volume, user } = this.options;
    const [http, port] = this.#ports;
    const env = { ...user.launch.env, HOST, PORT: `${http}`, REDIS_PORT: `${port}` };
    const launching = { ...user.launch, env: { ...env, DATA_DIR: volume } };
    return { ...startKvnode(["serve"], launching), port };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.server?.stop("SIGKILL");
  }
}
