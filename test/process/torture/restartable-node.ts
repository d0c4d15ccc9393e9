/** A node that can be killed, paused, wiped and restarted. */
import { rmSync } from "node:fs";
import {
  type Finished,
  KVNODE_COMMAND,
  type KvnodeProcess,
  startKvnode,
} from "../../support/processes/kvnode-process.ts";
import { waitUntil } from "../../support/runner/wait-until.ts";

/** The default timeout of a request. */
const REQUEST_MS_MAX = 2_000;

export interface RestartableNodeOptions {
  readonly env: Readonly<Record<string, string>>;
  /** An optional command prefix, such as `ip netns exec node1`. */
  readonly through?: readonly string[];
  /** The program to run instead of `kvnode serve`. */
  readonly command?: readonly string[];
  /** Called whenever the process exits. `wanted` is true if the test killed or stopped it. */
  readonly ended: (id: string, end: Finished, wanted: boolean) => void;
}

export class RestartableNode {
  readonly id: string;
  readonly url: string;
  /** NaN unless the node has a Redis port. */
  readonly redisPort: number;
  /** The data directory; undefined in memory mode. */
  readonly directory: string | undefined;
  readonly #options: RestartableNodeOptions;
  #process: KvnodeProcess | undefined;
  #wanted = false;
  #paused = false;

  constructor(options: RestartableNodeOptions) {
    const { env } = options;
    this.id = env.NODE_ID ?? "";
    this.url = env.ADDRESS ?? `http://127.0.0.1:${env.PORT}`;
    this.redisPort = Number(env.REDIS_PORT);
    this.directory = env.DATA_DIR;
    this.#options = options;
  }

  get pid(): number | undefined {
    return this.#process?.pid;
  }

  get running(): boolean {
    return this.#process !== undefined;
  }

  /** Whether the process is running and not paused. */
  get awake(): boolean {
    return this.running && !this.#paused;
  }

  /** The output of the current process so far. */
  get output(): string {
    return this.#process?.stdout() ?? "";
  }

  start(): void {
    if (this.#process !== undefined) return;
    const { env, through = [], command = [...KVNODE_COMMAND, "serve"] } = this.#options;
    const process = startKvnode([], { env, command: [...through, ...command] });
    this.#process = process;
    this.#wanted = false;
    void process.finished.then((end) => {
      if (this.#process !== process) return;
      this.#process = undefined;
      this.#paused = false;
      this.#options.ended(this.id, end, this.#wanted);
    });
  }

  /** Waits until the process has started. */
  async usedImage(timeoutMs: number): Promise<boolean> {
    await waitUntil(() => this.output.includes("node.started"), { what: this.id, timeoutMs });
    return this.output.includes("image.loaded");
  }

  /** Sends SIGKILL and waits for the process to exit. */
  async kill(): Promise<void> {
    await this.#end("SIGKILL");
  }

  /** Sends SIGTERM and waits for the process to exit. */
  async stop(): Promise<void> {
    this.resume();
    await this.#end("SIGTERM");
  }

  pause(): void {
    this.#process?.kill("SIGSTOP");
    this.#paused = this.running;
  }

  resume(): void {
    this.#process?.kill("SIGCONT");
    this.#paused = false;
  }

  /** Deletes the data directory. Does nothing while the node is running. */
  loseDisk(): void {
    if (this.directory === undefined || this.running) return;
    rmSync(this.directory, { recursive: true });
  }

  /** Sends a request. Throws an error that names it unless the whole response arrives in time. */
  async ask(method: string, path: string, body?: unknown, timeoutMs = REQUEST_MS_MAX) {
    try {
      const answer = await fetch(`${this.url}${path}`, {
        method,
        signal: AbortSignal.timeout(timeoutMs),
        // A pooled connection would be broken after a restart.
        headers: { connection: "close" },
        ...(body === undefined ? {} : { body: JSON.stringify(body) }),
      });
      return new Response(await answer.arrayBuffer(), answer);
    } catch (cause) {
      const reason = cause instanceof Error ? cause.message : String(cause);
      throw new Error(`${method} ${path} on ${this.id} failed: ${reason}`, { cause });
    }
  }

  async #end(signal: NodeJS.Signals): Promise<void> {
    const process = this.#process;
    if (process === undefined) return;
    this.#wanted = true;
    process.kill(signal);
    await process.finished;
  }
}
