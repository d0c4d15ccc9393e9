/** A group of real nodes on disk, whose members a test changes with `kvnode member`. */
import { expect, onTestFinished } from "bun:test";
import type { MemberList } from "#core/contracts/api/members.ts";
import type { Answer } from "../../support/http/call.ts";
import type { Credentials } from "../../support/processes/credentials.ts";
import { freePort, freePorts } from "../../support/processes/free-port.ts";
import {
  type Finished,
  type GroupNode,
  runKvnode,
} from "../../support/processes/kvnode-process.ts";
import { type Env, Nodes } from "../../support/processes/nodes.ts";
import { FAST_ROOT } from "../../support/runner/temporary-directory.ts";
import { waitUntil } from "../../support/runner/wait-until.ts";

/** With `automatic`, nodes have FAILOVER_TIMEOUT and MEMBERS. Otherwise the first has FOLLOWERS. */
export type Failover = "automatic" | "manual";

export interface GroupOptions {
  readonly failover: Failover;
  /** Enables TLS, tokens and the peer secret. */
  readonly credentials?: Credentials | undefined;
  /** Further settings of every node. */
  readonly env?: Env;
}

const REPORTED_LINES = 15;
const STATUS_MS_MAX = 3_000;

/** Create it inside a test. Its nodes are killed after that test. */
export class ChangingGroup {
  /** The newest process of each node, including those that are not members, by name. */
  readonly #started = new Map<string, GroupNode>();
  /** The newest process of each node that is expected to be a member, by name. */
  readonly #members = new Map<string, GroupNode>();
  readonly #nodes: Nodes;
  readonly options: GroupOptions;
  #named = 0;

  constructor(options: GroupOptions) {
    this.#nodes = new Nodes(options.credentials);
    this.options = options;
    onTestFinished(() => this.#nodes[Symbol.asyncDispose]());
  }

  get members(): GroupNode[] {
    return [...this.#members.values()];
  }

  /** The options of a TLS connection to a node, if the group uses TLS. */
  get tls(): { readonly ca: string } | undefined {
    const { credentials } = this.options;
    return credentials && { ca: credentials.authority.cert };
  }

  /** Creates the group, and resolves when all of its nodes are up. */
  async create(size: number): Promise<this> {
    const ports = freePorts(size);
    const urls = ports.map((port) => this.#urlOf(port));
    const leads: Env = size > 1 ? { FOLLOWERS: urls.slice(1).join() } : {};
    for (const [index, port] of ports.entries()) {
      const isFirstLeader = index === 0 && this.options.failover === "manual";
      this.expectMember(this.#startNew(port, isFirstLeader ? leads : this.#roleAmong(urls)));
    }
    await this.settled();
    return this;
  }

  /** Starts an empty node that is not a member yet, and resolves when it listens. */
  async startEmpty(): Promise<GroupNode> {
    const port = freePort();
    const urls = [...this.members.map(({ url }) => url), this.#urlOf(port)];
    const node = this.#startNew(port, this.#roleAmong(urls));
    await waitUntil(() => this.ask(node, "GET", "/health"), { what: `${node.id} to listen` });
    return node;
  }

  /** Starts a process with this node's settings, except for `env`. */
  start(node: Pick<GroupNode, "env">, env: Env = {}): GroupNode {
    const started = this.#nodes.start({ LOG_FORMAT: "json", ...node.env, ...env });
    this.#started.set(started.id, started);
    if (this.#members.has(started.id)) this.expectMember(started);
    return started;
  }

  /** Kills the node and starts it on another port. Only its own MEMBERS gets the new address. */
  async move(node: GroupNode, env: Env = {}): Promise<GroupNode> {
    await node.stop("SIGKILL");
    const port = freePort();
    const MEMBERS = node.env.MEMBERS?.replace(node.url, this.#urlOf(port));
    return this.start(node, { PORT: String(port), ...(MEMBERS && { MEMBERS }), ...env });
  }

  expectMember(node: GroupNode): void {
    this.#members.set(node.id, node);
  }

  expectGone(node: GroupNode): void {
    this.#members.delete(node.id);
  }

  /** Starts an empty node and adds it. */
  async add(...flags: string[]): Promise<GroupNode> {
    const node = await this.startEmpty();
    await this.complete(["member", "add", node.url, ...flags]);
    this.expectMember(node);
    return node;
  }

  /** Removes the node, which keeps running. */
  async remove(node: GroupNode): Promise<void> {
    this.expectGone(node);
    await this.complete(["member", "remove", node.id]);
  }

  /** Repeats a command until it succeeds, because a stalled node can make any of them fail. */
  async complete(args: readonly string[], at?: GroupNode): Promise<void> {
    const succeeds = async () => {
      const { code, stderr } = await this.run(args, at);
      expect(code, stderr).toBe(0);
      return true;
    };
    await waitUntil(succeeds, { what: `kvnode ${args.join(" ")} to succeed`, intervalMs: 200 });
  }

  /** Runs a command, by default against the newest member. */
  run(args: readonly string[], at = this.members.at(-1)): Promise<Finished> {
    const { credentials } = this.options;
    const access = credentials && {
      KVNODE_CA: credentials.tls.TLS_CA,
      KVNODE_TOKEN: credentials.tokens.admin,
    };
    return runKvnode(args, { env: { KVNODE_URL: at?.url ?? "", ...access } });
  }

  ask(node: Pick<GroupNode, "url">, method: string, path: string, body?: object): Promise<Answer> {
    const as = this.options.credentials && "admin";
    return this.#nodes.ask(node, `${method} ${path}`, { as, body });
  }

  /** Waits until one of these nodes leads. */
  leader(among = this.members): Promise<GroupNode> {
    return this.#nodes.leaderAmong(among);
  }

  /** Waits until the leader lists exactly the expected members, and all of them are ready. */
  settled(): Promise<MemberList> {
    const check = async () => {
      const list: MemberList = (await this.ask(await this.leader(), "GET", "/members")).body;
      const listed = list.members.map(({ name, address, state }) => `${name} ${address} ${state}`);
      expect(listed.sort()).toEqual(this.members.map(({ id, url }) => `${id} ${url} up`).sort());
      expect(list.changing).toBeNull();
      for (const node of this.members) {
        const { status, text } = await this.ask(node, "GET", "/ready");
        expect(status, text).toBe(200);
        expect((await this.ask(node, "GET", "/status?data=false")).body.upgraded).toBe(true);
      }
      return list;
    };
    return waitUntil(check, { what: "all members to be up", intervalMs: 50 });
  }

  /** Waits until all members have the same data, and returns the number of keys. */
  async converged(): Promise<number> {
    const check = async () => {
      const answers = await Promise.all(this.members.map((at) => this.ask(at, "GET", "/digest")));
      const digests = answers.map(({ status, body }) => `${status} ${body.keys} ${body.digest}`);
      expect(digests).toEqual(digests.map(() => digests[0] as string));
      return answers[0];
    };
    return (await waitUntil(check, { what: "equal replicas" })).body.keys;
  }

  /** Describes every node by its status and its last log lines, to explain a failure. */
  async report(): Promise<string> {
    const describe = async (node: GroupNode) => {
      const asked = this.ask(node, "GET", "/status?data=false").then(({ text }) => text, String);
      const status = await Promise.race([asked, Bun.sleep(STATUS_MS_MAX).then(() => "no reply")]);
      const lines = `${node.stdout()}${node.stderr()}`.trimEnd().split("\n");
      return [`${node.id} (${node.url}): ${status}`, ...lines.slice(-REPORTED_LINES)].join("\n  ");
    };
    return (await Promise.all([...this.#started.values()].map(describe))).join("\n");
  }

  #roleAmong(urls: readonly string[]): Env {
    if (this.options.failover === "manual") return { ROLE: "follower" };
    return { MEMBERS: urls.join(), FAILOVER_TIMEOUT: "2s" };
  }

  #startNew(port: number, role: Env): GroupNode {
    const { credentials, env } = this.options;
    this.#named += 1;
    const place = { NODE_ID: `node${this.#named}`, PORT: String(port) };
    const own = { REDIS_PORT: String(freePort()), DATA_DIR: this.#nodes.newDirectory(FAST_ROOT) };
    return this.start({ env: { ...place, ...own, ...role, ...credentials?.env, ...env } });
  }

  #urlOf(port: number): string {
    return `${this.options.credentials ? "https" : "http"}://127.0.0.1:${port}`;
  }
}
