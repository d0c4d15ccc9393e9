/** Nodes at fixed addresses, each of which can be restarted with another release of kvnode. */
import { expect } from "bun:test";
import { readdirSync } from "node:fs";
import type { FollowerStatus } from "#core/contracts/api/status.ts";
import { untilSettled } from "../process/etcd/etcd-cluster.ts";
import { times } from "../redis/wire.ts";
import { call } from "../support/http/call.ts";
import { untilBody } from "../support/http/until-answer.ts";
import { asRedisServer } from "../support/processes/as-redis-server.ts";
import {
  type Finished,
  type KvnodeProcess,
  startKvnode,
  stopAll,
} from "../support/processes/kvnode-process.ts";
import { type Env, Nodes } from "../support/processes/nodes.ts";
import { waitUntil } from "../support/runner/wait-until.ts";

export interface Place {
  readonly id: string;
  readonly url: string;
  readonly redisPort: number;
  readonly env: Env;
  /** With these, the node runs under `kvnode redis-server`. */
  readonly redisFlags?: readonly string[];
}

type Command = readonly string[];

export class Fleet {
  readonly places: readonly Place[];
  readonly #nodes: Nodes;

  constructor(places: readonly Place[], nodes = new Nodes()) {
    this.places = places;
    this.#nodes = nodes;
  }

  /** The nodes that hold keys. */
  get replicas(): readonly Place[] {
    return this.places.filter(({ id }) => id !== "controller");
  }

  get isPartitioned(): boolean {
    return this.replicas.length < this.places.length;
  }

  /** Only such a node saves Redis's files. */
  get isSingleRedisServer(): boolean {
    return this.places.length === 1 && this.places[0]?.redisFlags !== undefined;
  }

  /** The nodes that accept HTTP writes, unless a follower was promoted. */
  get writable(): readonly Place[] {
    return this.replicas.filter(({ env }) => env.ROLE !== "follower");
  }

  /** The same running nodes, except these. */
  without(...places: Place[]): Fleet {
    const others = this.places.filter((place) => !places.includes(place));
    return new Fleet(others, this.#nodes);
  }

  with(place: Place): Fleet {
    return new Fleet([...this.places, place], this.#nodes);
  }

  /** Resolves to the controller, or to the leader once all the other places are synced with it. */
  leader(): Promise<Place> {
    const isSynced = ({ connected, synced }: FollowerStatus) => connected && synced;
    const find = async () => {
      for (const place of this.places) {
        const { role, followers } = (await call("GET", `${place.url}/status?data=false`)).body;
        if (role === "controller") return place;
        const synced = role === "leader" ? followers.filter(isSynced).length : -1;
        if (synced >= this.places.length - 1) return place;
      }
      return undefined;
    };
    return waitUntil(find, { what: "a leader whose followers are synced" });
  }

  /** Resolves to the leader or a worker, once every partition has all of its replicas. */
  async entry(): Promise<Place> {
    const leader = await this.leader();
    if (leader.id !== "controller") return leader;
    await untilSettled(leader, (worker) => this.places.every(({ id }) => id !== worker));
    return this.replicas[0] as Place;
  }

  /** Resolves when every node has this feature level. Releases before 0.4 do not show a number. */
  async untilLevel(level: number): Promise<void> {
    for (const { url } of this.places) {
      const has = ({ featureLevel, upgraded = false }: Record<string, unknown>) =>
        (featureLevel ?? Number(upgraded)) === level;
      await untilBody(`${url}/status?data=false`, has);
    }
  }

  /** Resolves when every node has the highest level that it supports. */
  async untilUpgraded(): Promise<void> {
    for (const { url } of this.places) {
      await untilBody(`${url}/status?data=false`, (it) => it.featureLevel === it.featureLevelMax);
    }
  }

  /** Resolves when the replicas of the group, or those of each partition, have equal digests. */
  async untilEqual(): Promise<void> {
    const { replicas, isPartitioned } = this;
    const partitions = Number(replicas[0]?.env.PARTITIONS);
    const queries = isPartitioned ? times(partitions, (number) => `?partition=${number}`) : [""];
    for (const query of queries) {
      const areEqual = async () => {
        const asked = replicas.map(({ url }) => call("GET", `${url}/digest${query}`));
        const answers = (await Promise.all(asked)).filter(({ status }) => status === 200);
        const digests = answers.map(({ body }) => `${body.keys} ${body.digest}`);
        expect(digests).toEqual(Array(isPartitioned ? 3 : replicas.length).fill(digests[0]));
        return true;
      };
      await waitUntil(areEqual, { what: `equal digests${query}` });
    }
  }

  /** Runs the step, and checks that the controller has kept the cluster's identity and history. */
  async keepingCluster(step: () => Promise<void>): Promise<void> {
    const before = await untilSettled(this.place("controller"));
    await step();
    const after = await untilSettled(this.place("controller"));
    expect(after.cluster).toMatchObject(before.cluster);
    expect(after.events.slice(0, before.events.length)).toMatchObject(before.events);
    const placesOf = ({ id, address }: Record<string, string>) => `${id} ${address}`;
    expect(after.workers.map(placesOf).sort()).toEqual(before.workers.map(placesOf).sort());
  }

  place(id: string): Place {
    const place = this.places.find((one) => one.id === id);
    if (place === undefined) throw new Error(`there is no node ${id}`);
    return place;
  }

  /** Returns at once. The place must not be running. */
  start({ id, env: own, redisFlags }: Place, command: Command, extra: Env = {}): KvnodeProcess {
    const settings = { ...own, ...extra };
    const { args, env } = redisFlags ? asRedisServer(settings) : { args: ["serve"], env: settings };
    return this.#nodes.add(id, startKvnode([...args, ...(redisFlags ?? [])], { env, command }));
  }

  async startAll(command: Command | ((place: Place) => Command), extra: Env = {}): Promise<void> {
    for (const place of this.places) {
      this.start(place, typeof command === "function" ? command(place) : command, extra);
    }
    await this.untilReady();
  }

  /** Starts all nodes on their directories, and resolves when the feature level has risen. */
  async open(command: Command): Promise<void> {
    await this.startAll(command);
    await this.untilUpgraded();
    for (const place of this.places) {
      expect(filesSetAsideAt(place), this.processOf(place).stdout()).toEqual([]);
    }
  }

  /** Fails at once if a node exits. */
  async untilReady(places = this.places): Promise<void> {
    const untilReady = (place: Place) =>
      this.#nodes.untilOk({ ...this.processOf(place), url: place.url }, "/ready");
    await Promise.all(places.map(untilReady));
  }

  /** Stops the node with SIGTERM and starts another executable. Resolves when that is ready. */
  async restart(place: Place, command: Command, { waits = true, env = {} } = {}): Promise<void> {
    // A leader is ready with a bare quorum, which stopping the next node would take away.
    if (waits) await this.leader();
    await this.end(place);
    this.start(place, command, env);
    await this.untilReady([place]);
    await this.leader();
  }

  /** Stops the node and starts an executable that is expected to exit. */
  async startRefused(place: Place, command: Command): Promise<Finished> {
    await this.end(place);
    const node = this.start(place, command);
    const hasExited = () => {
      if (!node.ended()) throw new Error(node.stdout());
      return node.ended();
    };
    return await waitUntil(hasExited, { what: `${place.id} to exit` });
  }

  processOf({ id }: Place): KvnodeProcess {
    return this.#nodes.processOf(id);
  }

  /** Resolves when a line in the log of one of the places matches. */
  async untilLogged(pattern: RegExp): Promise<void> {
    const isLogged = () => this.places.some((one) => pattern.test(this.processOf(one).stdout()));
    await waitUntil(isLogged, { what: `${pattern} in a log` });
  }

  async end({ id }: Pick<Place, "id">, signal: NodeJS.Signals = "SIGTERM"): Promise<void> {
    await this.#nodes.end([id], signal);
  }

  /** Ends all nodes at once. After any signal but SIGKILL, each must exit with 0. */
  async stopAll(signal: NodeJS.Signals): Promise<void> {
    if (signal === "SIGKILL") return await this.killAll();
    const ends = await stopAll(this.places.map((place) => this.processOf(place)));
    for (const { code, stderr } of ends) expect(code, stderr).toBe(0);
  }

  /** Includes the nodes that `with` has added, and those that `without` has left out. */
  async killAll(): Promise<void> {
    await this.#nodes[Symbol.asyncDispose]();
  }
}

/** A node keeps such copies if it takes its database or Redis's files for another program's. */
function filesSetAsideAt({ env }: Place): string[] {
  const names = readdirSync(String(env.DATA_DIR), { recursive: true, encoding: "utf8" });
  return names.filter((name) => /^kvnode-(data-|originals-)|\.stray$/.test(name));
}
