/** Nodes at fixed addresses, each of which can be restarted with another version of kvnode. */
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

  place(id: string): Place {
    const place = this.places.find((one) => one.id === id);
    if (place === undefined) throw new Error(`there is no node ${id}`);
    return place;
  }

  async startAll(command: Command): Promise<void> {
    for (const place of this.places) this.#start(place, command);
    await Promise.all(this.places.map((place) => this.#ready(place)));
  }

  /** Stops the node with SIGTERM and starts another executable. Resolves when that is ready. */
  async restart(id: string, command: Command): Promise<void> {
    await this.#followersSynced();
    await this.#end(id, "SIGTERM");
    const place = this.place(id);
    this.#start(place, command);
    await this.#ready(place);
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

  /** A leader is ready with a bare quorum, which stopping the next node would take away. */
  async #followersSynced(): Promise<void> {
    const leader = this.places.find(({ id }) => id === "leader");
    if (leader === undefined) return;
    await waitUntil(
      async () => {
        const { body } = await call("GET", `${leader.url}/status`);
        const followers: { connected: boolean; synced: boolean }[] = body.followers;
        return followers.every(({ connected, synced }) => connected && synced);
      },
      { what: "all followers to be synced" },
    );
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
      timeoutMs: 30_000,
    });
  }
}
