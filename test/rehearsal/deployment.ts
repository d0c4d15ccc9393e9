/** Real nodes on disk, with TLS and tokens, and what an operator can do to them. */
import assert from "node:assert/strict";
import { appendFileSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { DATA_FOLDER } from "#base/process/data-names.ts";
import type { ControllerStatus } from "#core/contracts/api/status.ts";
import { partitionSeed, scoreOf, workerSeed } from "#core/contracts/protocol/placement.ts";
import { Credentials } from "../support/processes/credentials.ts";
import { freePort } from "../support/processes/free-port.ts";
import {
  type Finished,
  type GroupNode,
  type KvnodeProcess,
  startKvnode,
} from "../support/processes/kvnode-process.ts";
import { type Env, Nodes } from "../support/processes/nodes.ts";
import { FAST_ROOT } from "../support/runner/temporary-directory.ts";
import { waitUntil } from "../support/runner/wait-until.ts";
import { eventually } from "./eventually.ts";
import { type MachineId, WideNetwork } from "./network.ts";
import { HANG_MS, type Kind, type Size, settingsOf } from "./size.ts";

/** A place for a node. It keeps its addresses and its directory when the process is replaced. */
export interface Machine {
  readonly id: MachineId;
  /** For other nodes and the operator's commands. */
  readonly url: string;
  /** For the application, which runs beside the nodes. */
  readonly localUrl: string;
  readonly redisPort: number;
  readonly directory: string;
}

export interface Plan {
  readonly kind: Kind;
  readonly size: Size;
  /** Whether the machines are on a `WideNetwork`, instead of the loopback address. */
  readonly isWide?: boolean;
  readonly env?: Env;
}

export class Deployment implements AsyncDisposable {
  readonly kind: Kind;
  readonly size: Size;
  readonly directory: string;
  readonly credentials: Credentials;
  readonly network: WideNetwork | undefined;
  /** The members of the group, or the workers. This is also the clients' list of nodes. */
  machines: readonly Machine[];
  readonly controller: Machine | undefined;
  /** Every process that was started, with those that have ended. */
  readonly history: GroupNode[] = [];
  readonly #nodes: Nodes;
  readonly #env: Env;
  readonly #startMs = performance.now();

  constructor({ kind, size, isWide, env }: Plan) {
    this.kind = kind;
    this.size = size;
    this.directory = mkdtempSync(join(size.isSmall ? FAST_ROOT : tmpdir(), "kvnode-rehearsal-"));
    this.credentials = new Credentials(this.directory);
    this.network = isWide ? new WideNetwork(this.directory, this.credentials) : undefined;
    this.#nodes = new Nodes(this.credentials);
    this.#env = { ...settingsOf(kind, size), ...this.network?.names.env, ...env };
    this.machines = (["db1", "db2", "db3"] as const).map((id) => this.newMachine(id));
    this.controller = kind === "cluster" ? this.newMachine("ctl") : undefined;
  }

  get all(): readonly Machine[] {
    return this.controller ? [...this.machines, this.controller] : this.machines;
  }

  newMachine(id: MachineId): Machine {
    const port = freePort();
    const localUrl = `https://127.0.0.1:${port}`;
    const url = this.network?.connect(id, port) ?? localUrl;
    return { id, url, localUrl, redisPort: freePort(), directory: join(this.directory, id) };
  }

  /** Like `systemctl start`: it does not wait until the node is ready. */
  start(machine: Machine): void {
    const address = this.network && { ADDRESS: machine.url };
    const place = { NODE_ID: machine.id, PORT: new URL(machine.localUrl).port, ...address };
    const env = { ...this.credentials.env, ...this.#env, ...place, DATA_DIR: machine.directory };
    this.history.push(this.#nodes.start({ ...env, ...this.#roleOf(machine) }));
  }

  async startAll(): Promise<void> {
    for (const machine of this.all) this.start(machine);
    for (const machine of this.all) await this.until(machine, "/ready");
    for (const machine of this.machines) {
      await eventually("the feature level", async () =>
        assert((await this.status(machine)).upgraded),
      );
    }
    await this.untilBalanced();
  }

  processOf({ id }: Machine): KvnodeProcess {
    return this.#nodes.processOf(id);
  }

  /** Where the node keeps its own files. */
  dataDirectoryOf({ directory }: Machine): string {
    return this.#env.TEST_REDIS_SERVER ? join(directory, DATA_FOLDER) : directory;
  }

  async kill(...machines: readonly Machine[]): Promise<void> {
    const ends = await Promise.all(machines.map((each) => this.processOf(each).stop("SIGKILL")));
    for (const { code, stderr } of ends) assert.equal(code, 137, `It had exited: ${stderr}`);
  }

  wipe(...machines: readonly Machine[]): void {
    for (const { directory } of machines) rmSync(directory, { recursive: true });
  }

  /** Waits until the probe succeeds. Fails at once if the node exits. */
  async until(machine: Machine, probe: "/health" | "/ready"): Promise<void> {
    const node = { ...this.processOf(machine), url: machine.localUrl };
    await this.#nodes.untilOk(node, probe, { timeoutMs: HANG_MS });
  }

  /** The leader of a group. Every worker leads some partitions. */
  async leader(): Promise<Machine> {
    const find = async () => {
      const all = await Promise.all(this.machines.map((machine) => this.status(machine)));
      return this.machines[all.findIndex(({ role }) => /leader|worker/.test(role))];
    };
    return waitUntil(find, { what: "a leader", timeoutMs: HANG_MS });
  }

  /** Waits until each partition of a cluster is back at its intended primary. */
  async untilBalanced(): Promise<void> {
    const { controller } = this;
    if (!controller) return;
    await eventually("the partitions to be balanced", async () => {
      const { partitions }: ControllerStatus = await this.status(controller);
      for (const { partition, state, primary } of partitions) {
        const score = ({ id }: Machine) => scoreOf(partitionSeed(partition), workerSeed(id));
        const [first] = this.machines.toSorted((one, other) => score(other) - score(one));
        assert.deepEqual([partition, state, primary], [partition, "ok", first?.id]);
      }
    });
  }

  async status(machine: Machine, { data = false } = {}) {
    const call = `GET /status?data=${data}`;
    const answer = await this.#nodes.ask({ url: machine.localUrl }, call, { as: "read" });
    assert.equal(answer.status, 200, answer.text);
    return answer.body;
  }

  /** Starts a command line as an administrator. */
  begin(line: string): KvnodeProcess {
    const { tokens, tls } = this.credentials;
    const env = { KVNODE_TOKEN: tokens.admin, KVNODE_CA: tls.TLS_CA, ...this.network?.names.env };
    this.announce(`kvnode ${line}`);
    return startKvnode(line.split(" "), { env, cwd: this.directory });
  }

  /** Runs a command line as an administrator, and checks its exit code. */
  async kvnode(line: string, expectedCode = 0): Promise<Finished> {
    const end = await this.begin(line).finished;
    const output = `kvnode ${line} exited with ${end.code}:\n${end.stdout}${end.stderr}`;
    assert.equal(end.code, expectedCode, output);
    return end;
  }

  /** Shows the progress of a large rehearsal, which takes most of an hour. */
  announce(text: string): void {
    const seconds = Math.round((performance.now() - this.#startMs) / 1000);
    if (!this.size.isSmall) process.stderr.write(`${this.kind}, ${seconds} s: ${text}\n`);
  }

  /** Returns a directory that outlasts the deployment. */
  saveLogs(): string {
    const directory = mkdtempSync(join(tmpdir(), "kvnode-logs-"));
    for (const node of this.history) {
      appendFileSync(join(directory, `${node.id}.log`), node.stdout() + node.stderr());
    }
    return directory;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#nodes[Symbol.asyncDispose]();
    this.network?.[Symbol.dispose]();
    rmSync(this.directory, { recursive: true });
  }

  #roleOf(machine: Machine): Env {
    const members = this.machines.map(({ url }) => url).join();
    if (machine === this.controller) return { ROLE: "controller", WORKERS: members };
    const group = this.controller ? { CONTROLLER: this.controller.url } : { MEMBERS: members };
    return { ...group, REDIS_PORT: String(machine.redisPort) };
  }
}
