/**
 * The one way to run several real processes in a test or a benchmark. It chooses their ports and
 * directories, starts, freezes, stops and restarts them, waits for them, and cleans up.
 */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type Answer, answerOf } from "../http/call.ts";
import { findLeader } from "../http/find-leader.ts";
import { untilReplicated } from "../http/until-replicated.ts";
import { type WaitOptions, waitUntil } from "../runner/wait-until.ts";
import type { Credentials, Holder } from "./credentials.ts";
import { freePort, freePorts, HOST } from "./free-port.ts";
import {
  type Finished,
  type GroupNode,
  KVNODE_COMMAND,
  type KvnodeProcess,
  startNode,
  stopAll,
} from "./kvnode-process.ts";

export type Env = Readonly<Record<string, string>>;
export type Three = [GroupNode, GroupNode, GroupNode];

/**
 * The default of 2 s would make every test depend on the speed of the machine. A test of the
 * timeout sets its own.
 */
export const PATIENT = { REPLICATION_TIMEOUT: "20s" };

/** By default, a status includes the node's data, which is too expensive to poll. */
const STATUS = "/status?data=false";

export interface Asking {
  readonly as?: Holder | undefined;
  readonly body?: unknown;
  readonly headers?: Env;
}

type Addressed = Pick<GroupNode, "url">;

/** Disposal kills its processes and removes its directories. It can then be used again. */
export class Nodes implements AsyncDisposable {
  /** The program that its nodes run. */
  command = KVNODE_COMMAND;
  readonly #credentials: Credentials | undefined;
  /** The newest process of each name, in start order, and whether `end` was called for it. */
  readonly #named = new Map<string, { readonly process: KvnodeProcess; isEnded: boolean }>();
  /** All that have not exited, including those whose name a newer process has taken. */
  readonly #alive = new Set<KvnodeProcess>();
  /** Starts each node again as it was last started. */
  readonly #starters = new Map<string, () => GroupNode>();
  readonly #directories: string[] = [];

  /** Requests use the credentials. A node has only those that are among its settings. */
  constructor(credentials?: Credentials) {
    this.#credentials = credentials;
  }

  get credentials(): Credentials {
    if (this.#credentials === undefined) throw new Error("these nodes have no credentials");
    return this.#credentials;
  }

  newDirectory(root = tmpdir()): string {
    const directory = mkdtempSync(join(root, "kvnode-test-"));
    this.#directories.push(directory);
    return directory;
  }

  /** Starts a node, by default on a free port, and returns at once. Its name is its ID or URL. */
  start(env: Env, command = this.command): GroupNode {
    const plain = startNode({ HOST, PORT: env.PORT ?? String(freePort()), ...env }, command);
    const node = "TLS_CERT" in env ? { ...plain, url: plain.url.replace("http", "https") } : plain;
    const name = node.id || node.url;
    this.#starters.set(name, () => this.start(node.env, command));
    return this.add(name, node);
  }

  /** Starts a node that has exited, with the same settings. */
  restart(name: string): GroupNode {
    const start = this.#starters.get(name);
    if (start === undefined) throw new Error(`there is no node ${name}`);
    return start();
  }

  /** Takes charge of a process that was started in another way, such as a Redis server. */
  add<Process extends KvnodeProcess>(name: string, process: Process): Process {
    this.#named.delete(name);
    this.#named.set(name, { process, isEnded: false });
    this.#alive.add(process);
    void process.finished.then(() => this.#alive.delete(process));
    return process;
  }

  /** Those that should be running, in start order. This includes any that have crashed. */
  get names(): string[] {
    return [...this.#named].flatMap(([name, { isEnded }]) => (isEnded ? [] : name));
  }

  /** Throws unless the name is among `names`. */
  processOf(name: string): KvnodeProcess {
    const named = this.#named.get(name);
    if (named === undefined || named.isEnded) throw new Error(`${name} is not running`);
    return named.process;
  }

  /** The process of this name until it has exited, even if it is being stopped. */
  running(name: string): KvnodeProcess | undefined {
    const process = this.#named.get(name)?.process;
    return process?.ended() ? undefined : process;
  }

  /** The process keeps its connections open, but does nothing. */
  freeze(name: string): void {
    this.running(name)?.kill("SIGSTOP");
  }

  thaw(name: string): void {
    this.running(name)?.kill("SIGCONT");
  }

  /** Sends the signal to all of these at once, and waits until they have exited. */
  end(names: readonly string[], signal: NodeJS.Signals = "SIGTERM"): Promise<Finished[]> {
    const found = names.flatMap((name) => this.#named.get(name) ?? []);
    for (const named of found) named.isEnded = true;
    return Promise.all(found.map(({ process }) => process.stop(signal)));
  }

  async kill(names: readonly string[]): Promise<void> {
    await this.end(names, "SIGKILL");
  }

  /** Three nodes with automatic failover, the first leader first. Resolves when all are ready. */
  async group(env: Env | ((index: number) => Env) = this.credentials.env): Promise<Three> {
    const nodes = memberSettings(3).map((place, index) => {
      const own = typeof env === "function" ? env(index) : env;
      return this.start({ ...place, ...PATIENT, FAILOVER_TIMEOUT: "5s", ...own });
    });
    await this.ready(...nodes);
    return nodes as Three;
  }

  /** A controller that keeps its data in `directory`, and the workers w1 to w3. */
  async cluster(directory: string, env = this.credentials.env, ofWorker = (): Env => ({})) {
    const ports = freePorts(3);
    const shape = { PARTITIONS: "6", REPLICAS: "2", HEARTBEAT_INTERVAL: "250ms" };
    const shared = { ...shape, ...PATIENT, ...env };
    const WORKERS = addressesOf(ports);
    const controller = this.start({ ...shared, ROLE: "controller", DATA_DIR: directory, WORKERS });
    const workers = ports.map((port, index) => {
      const own = { NODE_ID: `w${index + 1}`, PORT: String(port), CONTROLLER: controller.url };
      return this.start({ ...shared, ...own, ...ofWorker() });
    }) as Three;
    await this.ready(...workers);
    await this.placed(controller);
    return { controller, workers };
  }

  /** Waits until a GET of this path succeeds. Fails at once if the node exits. */
  async untilOk(node: KvnodeProcess & Addressed, path: string, options?: WaitOptions) {
    const isOk = async () => {
      const { status, text } = await this.ask(node, `GET ${path}`);
      if (status === 200) return true;
      throw new Error(text);
    };
    await node.until(isOk, { what: `${node.url}${path} to succeed`, ...options });
  }

  async ready(...nodes: readonly GroupNode[]): Promise<void> {
    for (const node of nodes) await this.untilOk(node, "/ready");
  }

  /** `untilReplicated` with these nodes' credentials. */
  replicated(...nodes: readonly GroupNode[]): Promise<void> {
    return untilReplicated(nodes, (node, path) => this.#read(node, path));
  }

  /** Waits until every partition is ok. A worker is ready before it has any replicas. */
  async placed(controller: Addressed, options?: WaitOptions): Promise<void> {
    const isPlaced = async () => {
      const { mapVersion, partitions } = (await this.#read(controller, "/map")).body;
      return mapVersion > 0 && partitions.every(({ state }: { state: string }) => state === "ok");
    };
    await waitUntil(isPlaced, { what: "all partitions to be placed", ...options });
  }

  /** Waits until each of these nodes knows that all others support its features. */
  async upgraded(...nodes: readonly GroupNode[]): Promise<void> {
    for (const node of nodes) {
      const isUpgraded = async () => (await this.#read(node, STATUS)).body.upgraded;
      await waitUntil(isUpgraded, { what: "the feature level" });
    }
  }

  /** Waits until one of these nodes is the leader, and returns it. Frozen nodes are not asked. */
  leaderAmong(nodes: readonly GroupNode[]): Promise<GroupNode> {
    const statusOf = async (node: GroupNode) =>
      node.isFrozen() ? undefined : (await this.#read(node, STATUS)).body;
    return waitUntil(async () => (await findLeader(nodes, statusOf))?.node, { what: "a leader" });
  }

  /** `call` is a method and a path: `GET /status`. */
  async ask(node: Addressed, call: string, asking: Asking = {}): Promise<Answer> {
    return answerOf(await this.open(node, call, asking));
  }

  /** Like `ask`, for a streaming response. */
  open({ url }: Addressed, call: string, { as, body, headers }: Asking = {}): Promise<Response> {
    const [method = "", path] = call.split(" ");
    return fetch(url + path, {
      method,
      headers: { ...(as && this.credentials.as(as)), ...headers },
      body: body === undefined ? null : JSON.stringify(body),
      ...(this.#credentials && { tls: { ca: this.#credentials.authority.cert } }),
    });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([this.kill(this.names), stopAll([...this.#alive], "SIGKILL")]);
    for (const path of this.#directories.splice(0)) rmSync(path, { recursive: true, force: true });
  }

  #read(node: Addressed, path: string): Promise<Answer> {
    return this.ask(node, `GET ${path}`, { as: this.#credentials && "read" });
  }
}

/** A value for MEMBERS, FOLLOWERS or WORKERS. */
export function addressesOf(ports: readonly number[]): string {
  return ports.map((port) => `${HOST}:${port}`).join();
}

/** PORT and MEMBERS for each node of a new group. The first one founds the group. */
export function memberSettings(count: number): Env[] {
  const ports = freePorts(count);
  return ports.map((port) => ({ PORT: String(port), MEMBERS: addressesOf(ports) }));
}

/** The lines of a node's log that name this event, so far. */
export function logged(node: KvnodeProcess, event: string): Record<string, unknown>[] {
  const lines = node.stdout().split("\n").slice(0, -1);
  return lines.map((line) => JSON.parse(line)).filter(({ msg }) => msg === event);
}
