/** Real nodes with TLS, tokens or a peer secret, and requests to them with a chosen token. */
import { type Answer, answerOf } from "../http/call.ts";
import { untilReplicated } from "../http/until-replicated.ts";
import { waitUntil } from "../runner/wait-until.ts";
import type { Credentials, Holder } from "./credentials.ts";
import { freePorts } from "./free-port.ts";
import {
  type GroupNode,
  KVNODE_COMMAND,
  type KvnodeProcess,
  startNode,
  stopAll,
} from "./kvnode-process.ts";

type Texts = Readonly<Record<string, string>>;

/**
 * The default of 2 s would make every test depend on the speed of the machine. A test of the
 * timeout sets its own.
 */
export const PATIENT = { REPLICATION_TIMEOUT: "20s" };

/** By default, a status includes the node's data, which is too expensive to poll. */
const STATUS = "GET /status?data=false";

export interface Asking {
  readonly as?: Holder | undefined;
  readonly body?: unknown;
  readonly headers?: Texts;
}

/** Kills its nodes when it is disposed of. */
export class GuardedNodes implements AsyncDisposable {
  readonly credentials: Credentials;
  /** The program that its nodes run. */
  command = KVNODE_COMMAND;
  protected readonly started: KvnodeProcess[] = [];

  constructor(credentials: Credentials) {
    this.credentials = credentials;
  }

  /** One node with these settings and no other credentials. */
  start(env: Texts): GroupNode {
    const node = startNode(
      { HOST: "127.0.0.1", PORT: String(freePorts(1)[0]), ...env },
      this.command,
    );
    this.started.push(node);
    return "TLS_CERT" in env ? { ...node, url: node.url.replace("http", "https") } : node;
  }

  /** Three nodes with automatic failover, the first leader first. Resolves when all are ready. */
  async group(env: Texts | ((index: number) => Texts) = this.credentials.env) {
    const ports = freePorts(3);
    const MEMBERS = ports.map((port) => `127.0.0.1:${port}`).join();
    const nodes = ports.map((port, index) => {
      const own = typeof env === "function" ? env(index) : env;
      const place = { PORT: String(port), MEMBERS };
      return this.start({ ...place, ...PATIENT, FAILOVER_TIMEOUT: "5s", ...own });
    });
    await this.ready(...nodes);
    return nodes as [GroupNode, GroupNode, GroupNode];
  }

  /** A controller that keeps its data in `directory`, and the workers w1 to w3. */
  async cluster(directory: string, env = this.credentials.env, ofWorker = (): Texts => ({})) {
    const ports = freePorts(3);
    const shape = { PARTITIONS: "6", REPLICAS: "2", HEARTBEAT_INTERVAL: "250ms" };
    const shared = { ...shape, ...PATIENT, ...env };
    const WORKERS = ports.map((port) => `127.0.0.1:${port}`).join();
    const controller = this.start({ ...shared, ROLE: "controller", DATA_DIR: directory, WORKERS });
    const workers = ports.map((port, index) => {
      const own = { NODE_ID: `w${index + 1}`, PORT: String(port), CONTROLLER: controller.url };
      return this.start({ ...shared, ...own, ...ofWorker() });
    }) as [GroupNode, GroupNode, GroupNode];
    await this.ready(...workers);
    const isPlaced = async () => {
      const { body } = await this.ask(controller, "GET /map", { as: "read" });
      return body.partitions.every(({ state }: { state: string }) => state === "ok");
    };
    await waitUntil(isPlaced, { what: "all partitions to be placed" });
    return { controller, workers };
  }

  async ready(...nodes: readonly GroupNode[]): Promise<void> {
    for (const node of nodes) {
      const isReady = async () => {
        const { status, text } = await this.ask(node, "GET /ready");
        if (status === 200) return true;
        throw new Error(text);
      };
      await node.until(isReady, { what: `${node.url} to be ready` });
    }
  }

  /** `untilReplicated` with these nodes' credentials. */
  replicated(...nodes: readonly GroupNode[]): Promise<void> {
    return untilReplicated(nodes, (node, path) => this.ask(node, `GET ${path}`, { as: "read" }));
  }

  /** Waits until each of these nodes knows that all others support its features. */
  async upgraded(...nodes: readonly GroupNode[]): Promise<void> {
    for (const node of nodes) {
      const isUpgraded = async () => (await this.ask(node, STATUS)).body.upgraded;
      await waitUntil(isUpgraded, { what: "the upgrade marker" });
    }
  }

  /** Waits until one of these nodes is the leader, and returns it. */
  leaderAmong(nodes: readonly GroupNode[]): Promise<GroupNode> {
    const find = async () => {
      const answers = await Promise.all(nodes.map((node) => this.ask(node, STATUS)));
      return nodes[answers.findIndex(({ body }) => body.role === "leader")];
    };
    return waitUntil(find, { what: "a leader" });
  }

  /** `call` is a method and a path: `GET /status`. */
  async ask(node: GroupNode, call: string, asking: Asking = {}): Promise<Answer> {
    return answerOf(await this.open(node, call, asking));
  }

  /** Like `ask`, for a streaming response. */
  open({ url }: GroupNode, call: string, { as, body, headers }: Asking = {}): Promise<Response> {
    const [method = "", path] = call.split(" ");
    return fetch(url + path, {
      method,
      headers: { ...(as && this.credentials.as(as)), ...headers },
      body: body === undefined ? null : JSON.stringify(body),
      tls: { ca: this.credentials.authority.cert },
    });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await stopAll(this.started, "SIGKILL");
  }
}

/** The lines of a node's log that name this event, so far. */
export function logged(node: GroupNode, event: string): Record<string, unknown>[] {
  const lines = node.stdout().split("\n").slice(0, -1);
  return lines.map((line) => JSON.parse(line)).filter(({ msg }) => msg === event);
}
