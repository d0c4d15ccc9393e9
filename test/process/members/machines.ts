/** Numbered machines that run `kvnode redis-server`, each with fixed ports and a volume. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import type { StatusAnswer } from "#core/contracts/api/status.ts";
import { toRdb } from "../../support/data/rdb-files.ts";
import { launch, type Server } from "../../support/processes/beside-files.ts";
import { freePorts, HOST } from "../../support/processes/free-port.ts";
import { type Finished, runKvnode, stopAll } from "../../support/processes/kvnode-process.ts";
import type { Env } from "../../support/processes/nodes.ts";
import { waitUntil } from "../../support/runner/wait-until.ts";

const COUNT = 5;

export class Machines implements AsyncDisposable {
  /** The last process of each machine that was not stopped. It may have refused to start. */
  readonly servers = new Map<number, Server>();
  readonly #ports = freePorts(COUNT);
  readonly #volumes: string[];

  constructor(newDirectory: () => string) {
    this.#volumes = this.#ports.map(() => newDirectory());
  }

  address(machine: number): string {
    return `http://${HOST}:${this.#ports[machine]}`;
  }

  volume(machine: number): string {
    return this.#volumes[machine] as string;
  }

  /** Leaves an RDB file with this key on the volume, and returns its path. */
  saveAsRedis(machine: number, key: string, value: string): string {
    const path = join(this.volume(machine), "dump.rdb");
    writeFileSync(path, toRdb([{ kind: "string", db: 0, key, value, expiresAtMs: undefined }]));
    return path;
  }

  /** Without `members`, it is a single node. Resolves when its port is open, or it has exited. */
  async restart(machine: number, members?: readonly number[], env: Env = {}): Promise<Server> {
    await this.stop(machine);
    const asMember = members && {
      KVNODE_PORT: String(this.#ports[machine]),
      KVNODE_ADDRESS: this.address(machine),
      KVNODE_MEMBERS: members.map((member) => this.address(member)).join(),
      KVNODE_NODE_ID: `db${machine}`,
      KVNODE_FAILOVER_TIMEOUT: "2s",
    };
    const server = launch(this.volume(machine), [], { env: { ...asMember, ...env } });
    this.servers.set(machine, server);
    const hasStarted = () => server.ended() ?? server.stdout().includes("Ready to accept");
    await waitUntil(hasStarted, { what: `machine ${machine} to start or to exit` });
    return server;
  }

  async stop(machine: number): Promise<void> {
    await this.servers.get(machine)?.stop();
    this.servers.delete(machine);
  }

  async status(machine: number): Promise<StatusAnswer> {
    const response = await fetch(`${this.address(machine)}/status?data=false`);
    return (await response.json()) as StatusAnswer;
  }

  async untilReady(...machines: number[]): Promise<void> {
    for (const machine of machines) {
      const isReady = async () => (await this.status(machine)).ready;
      await (this.servers.get(machine) as Server).until(isReady);
    }
  }

  /** Runs `kvnode` against this machine. Numbers among the words stand for addresses. */
  command(at: number, ...words: (string | number)[]): Promise<Finished> {
    const args = words.map((word) => (typeof word === "number" ? this.address(word) : word));
    return runKvnode([...args, "--node", this.address(at)]);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await stopAll([...this.servers.values()], "SIGKILL");
  }
}
