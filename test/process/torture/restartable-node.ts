/** A node that can be killed, paused, wiped and restarted. */
import { rmSync } from "node:fs";
import {
  type Finished,
  KVNODE_COMMAND,
  type KvnodeProcess,
  startKvnode,
} from "../../support/processes/kvnode-process.ts";
import type { Env, Nodes } from "../../support/processes/nodes.ts";
import { waitUntil } from "../../support/runner/wait-until.ts";

/** The default timeout of a request. */
const REQUEST_MS_MAX = 2_000;

export interface RestartableNodeOptions {
  /** Runs its processes, under its NODE_ID. */
  readonly nodes: Nodes;
  readonly env: Env;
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
  readonly #nodes: Nodes;

  constructor(options: RestartableNodeOptions) {
    const { env } = options;
    this.id = env.NODE_ID ?? "";
    this.url = env.ADDRESS ?? `http://127.0.0.1:${env.PORT}`;
    this.redisPort = Number(env.REDIS_PORT);
    this.directory = env.DATA_DIR;
    this.#options = options;
    this.#nodes = options.nodes;
  }

  get #process(): KvnodeProcess | undefined {
    return this.#nodes.running(this.id);
  }

  get pid(): number | undefined {
    return this.#process?.pid;
  }

  get running(): boolean {
    return this.#process !== undefined;
  }

  /** Whether the process is running and not paused. */
  get awake(): boolean {
    return this.#process?.isFrozen() === false;
  }

  /** The output of the current process so far. */
  get output(): string {
    return this.#process?.stdout() ?? "";
  }

  start(): void {
    if (this.#process !== undefined) return;
    const { env, through = [], command = [...KVNODE_COMMAND, "serve"] } = this.#options;
    const process = startKvnode([], { env, command: [...through, ...command] });
    void this.#nodes.add(this.id, process).finished.then((end) => {
      this.#options.ended(this.id, end, !this.#nodes.names.includes(this.id));
    });
  }

  /** Waits until the process has started. */
  async usedImage(timeoutMs: number): Promise<boolean> {
    await waitUntil(() => this.output.includes("node.started"), { what: this.id, timeoutMs });
    return this.output.includes("image.loaded");
  }

  /** Sends SIGKILL and waits for the process to exit. */
  async kill(): Promise<void> {
    await this.#nodes.kill([this.id]);
  }

  /** Sends SIGTERM and waits for the process to exit. */
  async stop(): Promise<void> {
    this.resume();
    await this.#nodes.end([this.id]);
  }

  pause(): void {
    this.#nodes.freeze(this.id);
  }

  resume(): void {
    this.#nodes.thaw(this.id);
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
}
