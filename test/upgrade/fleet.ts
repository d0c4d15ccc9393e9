/** Nodes at fixed addresses, each of which can be restarted with another version of kvnode. */
import type { FollowerStatus } from "#core/contracts/status.ts";
import { call } from "../support/call.ts";
import {
  type Finished,
  type KvnodeProcess,
  runKvnode,
  startKvnode,
} from "../support/kvnode-process.ts";
import { waitUntil } from "../support/wait-until.ts";

export interface Place {
  readonly id: string;
  readonly url: string;
  readonly redisPort: number;
  readonly env: Readonly<Record<string, string>>;
}

type Command = readonly string[];

export class Fleet {
  readonly places: readonly Place[];
  readonly #running = new Map<string, KvnodeProcess>();

  constructor(places: readonly Place[]) {
    this.places = places;
  }

  get urls(): readonly string[] {
    return this.places.map(({ url }) => url);
  }

  /** The nodes that accept HTTP writes. */
  get writable(): readonly Place[] {
    return this.places.filter(({ env }) => env.ROLE !== "follower" && env.ROLE !== "controller");
  }

  /** Resolves to the controller, or to the leader once all its followers are synced. */
  leader(): Promise<Place> {
    const find = async () => {
      for (const place of this.places) {
        const { role, followers } = (await call("GET", `${place.url}/status`)).body;
        const isSynced = ({ connected, synced }: FollowerStatus) => connected && synced;
        if (role === "controller" || (role === "leader" && followers.every(isSynced))) return place;
      }
      return undefined;
    };
    return waitUntil(find, { what: "a leader whose followers are synced" });
  }

  /** Resolves when every node has the highest feature level that it supports. */
  async untilUpgraded(): Promise<void> {
    for (const { id, url } of this.places) {
      await waitUntil(() => isUpgraded(url), { what: `${id} to complete the upgrade` });
    }
  }

  place(id: string): Place {
    const place = this.places.find((one) => one.id === id);
    if (place === undefined) throw new Error(`there is no node ${id}`);
    return place;
  }

  async startAll(command: Command | ((id: string) => Command)): Promise<void> {
    for (const place of this.places) {
      this.#start(place, typeof command === "function" ? command(place.id) : command);
    }
    await Promise.all(this.places.map((place) => this.#ready(place)));
  }

  /** Stops the node with SIGTERM and starts another executable. Resolves when that is ready. */
  async restart(id: string, command: Command, { waits = true, env = {} } = {}): Promise<void> {
    // A leader is ready with a bare quorum, which stopping the next node would take away.
    if (waits) await this.leader();
    await this.#end(id, "SIGTERM");
    const place = this.place(id);
    this.#start({ ...place, env: { ...place.env, ...env } }, command);
    await this.#ready(place);
    await this.leader();
  }

  /** Restarts the node with an executable that the others are expected to reject with this text. */
  async startRejected(id: string, command: Command, reason: RegExp): Promise<void> {
    await this.#end(id, "SIGTERM");
    this.#start(this.place(id), command);
    const logs = () => [...this.#running.values()].map((node) => node.stdout() + node.stderr());
    await waitUntil(() => logs().some((log) => reason.test(log)), { what: `${id} to be rejected` });
    if ((await fetch(`${this.place(id).url}/ready`).catch(() => undefined))?.ok) {
      throw new Error(`${id} is ready although it was rejected`);
    }
  }

  /** Stops the node and starts an executable that is expected to refuse to start. */
  async startRefused(id: string, command: Command): Promise<Finished> {
    await this.#end(id, "SIGTERM");
    return await runKvnode(["serve"], { env: this.place(id).env, command });
  }

  async killAll(): Promise<void> {
    await Promise.all(this.places.map(({ id }) => this.#end(id, "SIGKILL")));
  }

  async stop(): Promise<void> {
    await Promise.all(this.places.map(({ id }) => this.#end(id, "SIGTERM")));
  }

  async #end(id: string, signal: NodeJS.Signals): Promise<void> {
    const node = this.#running.get(id);
    this.#running.delete(id);
    node?.kill(signal);
    await node?.finished;
  }

  #start({ id, env }: Place, command: Command): void {
    this.#running.set(id, startKvnode(["serve"], { env, command }));
  }

  async #ready({ id, url }: Place): Promise<void> {
    const node = this.#running.get(id);
    await waitUntil(async () => (await fetch(`${url}/ready`)).ok, {
      what: `${id} to be ready (${node?.stderr()}${node?.stdout().slice(-500)})`,
    });
  }
}

export async function isUpgraded(url: string): Promise<boolean> {
  return (await call("GET", `${url}/status`)).body.upgraded;
}
