/** Starts real nodes with Redis ports, and runs Redis programs against them. */
import { afterAll, afterEach, beforeAll, beforeEach, expect } from "bun:test";
import type { ConnectionOptions } from "node:tls";
import { Credentials } from "../support/processes/credentials.ts";
import { freePort } from "../support/processes/free-port.ts";
import { type GroupNode, runKvnode, stopAll } from "../support/processes/kvnode-process.ts";
import { type Env, Nodes, PATIENT } from "../support/processes/nodes.ts";
import { startRedisServer } from "../support/processes/redis-server.ts";
import { hasReference, REFERENCES, type Reference } from "../support/processes/references.ts";
import { has } from "../support/runner/needs.ts";
import { FAST_ROOT, temporaryDirectories } from "../support/runner/temporary-directory.ts";
import { OK, Wire } from "./wire.ts";

class RedisNodes extends Nodes {
  readonly #references = new Map<Reference, Promise<number>>();
  readonly #directory: () => string;
  readonly #nodes: GroupNode[] = [];

  constructor(directory: () => string) {
    super(new Credentials(directory()));
    this.#directory = directory;
  }

  override start(env: Env, command?: readonly string[]): GroupNode {
    const node = super.start({ REDIS_PORT: String(freePort()), ...env }, command);
    this.#nodes.push(node);
    return node;
  }

  /**
   * Kills the nodes that a test, or the enclosing `describe` block, has started when it ends. Idle
   * nodes are not free: a cluster takes a quarter of a core. Call this before `beforeAll`.
   */
  endWith(scope: "each test" | "this block"): void {
    const [before, after] = scope === "each test" ? [beforeEach, afterEach] : [beforeAll, afterAll];
    let earlier = 0;
    before(() => {
      earlier = this.#nodes.length;
    });
    after(() => stopAll(this.#nodes.splice(earlier), "SIGKILL"));
  }

  async alone(env: Env = {}): Promise<GroupNode> {
    const node = this.start({ WRITE_QUORUM: "0", ...env });
    await this.ready(node);
    return node;
  }

  /** A leader and a follower, without FAILOVER_TIMEOUT. */
  async pair(env: Env = {}) {
    const follower = this.start({ ...PATIENT, ...env, ROLE: "follower" });
    const leader = this.start({ ...PATIENT, ...env, FOLLOWERS: follower.url });
    await this.ready(leader, follower);
    return { leader, follower };
  }

  /** A controller and its only worker, w1. Resolves when all partitions are placed. */
  async loneWorker(partitions: number, env: Env = {}) {
    const shape = { PARTITIONS: `${partitions}`, REPLICAS: "1", HEARTBEAT_INTERVAL: "100ms" };
    const PORT = String(freePort());
    const own = { ROLE: "controller", DATA_DIR: this.#directory(), WORKERS: `127.0.0.1:${PORT}` };
    const controller = this.start({ ...shape, ...own });
    const worker = this.start({
      ...shape,
      NODE_ID: "w1",
      PORT,
      CONTROLLER: controller.url,
      ...env,
    });
    await this.ready(worker);
    await this.placed(controller);
    return { controller, worker };
  }

  /** A real Redis that keeps its files in `cwd`, for comparing replies. */
  async redisServer(port: number, cwd: string, reference: Reference = "Redis 7.4"): Promise<void> {
    const { program } = REFERENCES[reference];
    this.add(`redis:${port}`, await startRedisServer({ program, port, directory: cwd }));
  }

  /** The port of the server that the file's tests share. The first call starts it. */
  reference(reference: Reference = "Redis 7.4"): Promise<number> {
    let started = this.#references.get(reference);
    if (started === undefined) {
      const port = freePort();
      started = this.redisServer(port, this.#directory(), reference).then(() => port);
      this.#references.set(reference, started);
    }
    return started;
  }
}

/** Nodes that stop when the test file ends. Call this once, outside any test. */
export function redisNodes() {
  afterAll(() => nodes[Symbol.asyncDispose]());
  const directory = temporaryDirectories(FAST_ROOT);
  const nodes = new RedisNodes(directory);
  return { nodes, directory };
}

export function portOf({ env }: GroupNode): number {
  return Number(env.REDIS_PORT);
}

export function dial(node: GroupNode, tls?: ConnectionOptions): Wire {
  return new Wire(portOf(node), tls);
}

/** Returns the connection once AUTH has accepted the token, or the user and password. */
export async function loggedIn(wire: Wire, credentials: string): Promise<Wire> {
  expect(await wire.ask(`AUTH ${credentials}`)).toBe(OK);
  return wire;
}

/** Whether the Redis whose replies kvnode copies is installed. */
export function hasRedis(): boolean {
  return has("redis-server") && hasReference("Redis 7.4");
}

/** Runs a redis-cli or redis-benchmark command line against this node. */
export function runAt(node: GroupNode, line: string, stdin = "") {
  const [program = "", ...words] = line.split(" ");
  const command = [program, "-h", "127.0.0.1", "-p", String(portOf(node))];
  return runKvnode(words, { command, stdin });
}
