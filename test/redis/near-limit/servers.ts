/** The nodes under test, and the Redis that gets the same commands and never stops. */
import { expect } from "bun:test";
import { rmSync } from "node:fs";
import { peakResidentBytes } from "../../../bench/cluster/process-use.ts";
import { runCommands } from "../../support/data/redis-dataset.ts";
import { NO_LAG } from "../../support/faults/lagging-follower.ts";
import type { MovableClock } from "../../support/faults/movable-clock.ts";
import { PrivateVolume } from "../../support/faults/private-volume.ts";
import { untilReplicated } from "../../support/http/until-replicated.ts";
import { type Server, start } from "../../support/processes/beside-files.ts";
import type { Finished } from "../../support/processes/kvnode-process.ts";
import { REFERENCES } from "../../support/processes/references.ts";
import { waitUntil } from "../../support/runner/wait-until.ts";
import {
  failoverGroupOf,
  newDirectory,
  singleOf,
  underRedisServer,
} from "../../upgrade/deployments.ts";
import type { Fleet, Place } from "../../upgrade/fleet.ts";
import { type Line, Wire } from "../wire.ts";
import { Clocks } from "./clocks.ts";
import { MIB, PERSISTENCE, type Setup, VOLUME_BYTES } from "./setup.ts";

/** How much of a command or a reply the report of a failure shows. */
const SHOWN = 300;
/** Few enough that another program can take them all. */
const INODES = 200;

/** With these flags, Redis notices a timeout within 2 ms, and has `DEBUG DIGEST`. */
export function startRedis(
  directory: string,
  { flags = [], clock }: { flags?: readonly string[]; clock: MovableClock | undefined },
): Promise<Server> {
  const { program } = REFERENCES["Redis 7.4"];
  const own = ["--save", "", "--hz", "500", "--enable-debug-command", "yes"];
  return start(directory, [...own, ...flags], { program, env: clock?.env ?? {} });
}

export async function infoAt(port: number, section: string, field: string): Promise<string> {
  using wire = new Wire(port);
  const info = await wire.ask(`INFO ${section}`);
  const [, value] = new RegExp(`^${field}:(\\S+)`, "m").exec(info) ?? [];
  if (value === undefined) throw new Error(`INFO has no ${field}: ${info}`);
  return value;
}

const evictedAt = async (port: number) => Number(await infoAt(port, "stats", "evicted_keys"));

/** Unlike kvnode, Redis also counts its own memory, its requests, its replies and Lua's garbage. */
const limitOfRedis = (maxmemory: number) => `${2 * maxmemory + 16 * MIB}`;

export class Servers implements AsyncDisposable {
  readonly setup: Setup;
  readonly redis: Server;
  readonly clocks: Clocks | undefined;
  /** Runs the kvnode under test, with the nodes' wall clock. */
  readonly command: readonly string[];
  readonly #fleet: Fleet;
  readonly #volumes = new Map<Place, PrivateVolume>();
  #nodes: readonly Place[] = [];
  #maxmemory: number;
  /** The keys that each node has evicted while the data did not fit. */
  readonly #evicted = new Map<Place, number>();

  private constructor(parts: Pick<Servers, "setup" | "redis" | "clocks" | "command">) {
    const { isGroup, maxmemory, policy, persistence, processBytes } = parts.setup;
    // The tombstones that a lagging follower lacks would count toward the limit.
    const fleet = isGroup
      ? failoverGroupOf("on disk", { FAILOVER_TIMEOUT: "2s", ...NO_LAG })
      : singleOf({ MAX_MEMORY: `${processBytes}` });
    const flags = ["--maxmemory-policy", policy, ...PERSISTENCE[persistence]];
    this.#fleet = underRedisServer(fleet, "yes", flags);
    this.#maxmemory = maxmemory;
    this.setup = parts.setup;
    this.redis = parts.redis;
    this.clocks = parts.clocks;
    this.command = parts.clocks?.wall.enter(parts.command) ?? parts.command;
  }

  static async start(setup: Setup, command: readonly string[]): Promise<Servers> {
    const { maxmemory, policy, hasVolume } = setup;
    const clocks = setup.hasClock ? new Clocks(setup.isGroup) : undefined;
    const limit = ["--maxmemory", limitOfRedis(maxmemory), "--maxmemory-policy", policy];
    // By default, it reserves 4 KiB for even the smallest stream.
    const flags = [...limit, "--stream-node-max-bytes", "128"];
    const redis = await startRedis(newDirectory(), { flags, clock: clocks?.redis });
    const servers = new Servers({ setup, redis, clocks, command });
    const { places } = servers.#fleet;
    if (hasVolume) {
      const limits = { bytes: VOLUME_BYTES, inodes: INODES };
      for (const place of places) servers.#volumes.set(place, await PrivateVolume.mount(limits));
    }
    await servers.startAgain(places);
    return servers;
  }

  volumeOf(node: Place): PrivateVolume {
    return this.#volumes.get(node)!;
  }

  /** Where this process finds the node's files. */
  directoryOf(node: Place): string {
    return this.#volumes.get(node)?.outsidePath ?? node.env.DATA_DIR!;
  }

  /** The running nodes. The leader is the first. */
  get nodes(): readonly Place[] {
    return this.#nodes;
  }

  async stop(places: readonly Place[], signal: NodeJS.Signals): Promise<void> {
    await this.checkMemory();
    await Promise.all(places.map((place) => this.#fleet.end(place, signal)));
    for (const place of places) this.#evicted.delete(place);
    this.#nodes = this.#nodes.filter((place) => !places.includes(place));
  }

  #launch(places: readonly Place[]): void {
    if (this.#nodes.length === 0) this.clocks?.countDowntime();
    for (const place of places) {
      const volume = this.#volumes.get(place);
      const redisFlags = [...place.redisFlags!, "--maxmemory", `${this.#maxmemory}`];
      const command = volume?.enter(this.command) ?? this.command;
      this.#fleet.start({ ...place, redisFlags }, command, volume && { DATA_DIR: volume.path });
    }
  }

  async startAgain(places: readonly Place[]): Promise<void> {
    this.#launch(places);
    await this.untilReady();
  }

  /** Waits until each of the nodes answers or has exited. Resolves to the exits. */
  async tryToStart(places: readonly Place[]): Promise<Map<Place, Finished>> {
    this.#launch(places);
    const exits = new Map<Place, Finished>();
    for (const place of places) {
      const node = this.#fleet.processOf(place);
      const hasLoaded = async () =>
        (await infoAt(place.redisPort, "persistence", "loading")) === "0";
      await waitUntil(async () => node.ended() ?? (await hasLoaded()), {
        what: `${place.id} to answer or exit`,
      });
      const exit = node.ended();
      if (exit === undefined) this.#nodes = [...this.#nodes, place];
      else exits.set(place, exit);
    }
    return exits;
  }

  /** A member reads its limit only at its start, so a group restarts. */
  async setMaxmemory(bytes: number): Promise<void> {
    const { places } = this.#fleet;
    this.#maxmemory = bytes;
    await this.redis.ask(`CONFIG SET maxmemory ${limitOfRedis(bytes)}`);
    if (this.setup.isGroup) {
      await this.stop(places, "SIGTERM");
      await this.startAgain(places);
    } else await runCommands(places[0]!.redisPort, [["CONFIG", "SET", "maxmemory", bytes]]);
  }

  /** All nodes must be running. It also finds the leader. */
  async untilReady(): Promise<void> {
    await this.#fleet.untilReady();
    await this.#fleet.untilUpgraded();
    const leader = await this.#fleet.leader();
    this.#nodes = [leader, ...this.#fleet.without(leader).places];
  }

  /** As in Redis, a move of the clock can trigger a save rule, whose save must end first. */
  async save({ redisPort }: Place, command: "SAVE" | "BGSAVE SCHEDULE"): Promise<void> {
    const { persistence, hasClock } = this.setup;
    const mayBeSaving = persistence === "save rules" && hasClock;
    using wire = new Wire(redisPort);
    const tryToSave = async () => {
      const reply = await wire.ask(command);
      return mayBeSaving && reply.includes("save already in progress") ? undefined : reply;
    };
    expect(await waitUntil(tryToSave, { what: "the rule's save to end" })).toStartWith("+");
  }

  /** A watch, a local read and `INFO` show only what their own node has received. */
  async untilReplicated(): Promise<void> {
    if (this.setup.isGroup) await untilReplicated(this.#nodes);
  }

  /** Sends each batch as a pipeline to both servers, and resolves to both servers' replies. */
  send(node: Place, batches: readonly (readonly Line[])[]) {
    const repliesAt = async (port: number) => {
      using wire = new Wire(port);
      const replies = [];
      for (const batch of batches) replies.push(await wire.pipelined(batch));
      return replies.flat();
    };
    return Promise.all([repliesAt(node.redisPort), repliesAt(this.redis.port)]);
  }

  async expectSameReplies(node: Place, batches: readonly (readonly Line[])[]): Promise<void> {
    const [replies, expected] = await this.send(node, batches);
    const at = expected.findIndex((reply, index) => reply !== replies[index]);
    if (at < 0) return;
    // An eviction would be the cause of most other differences.
    await this.checkMemory();
    const line = [batches.flat()[at]].flat().join(" ").slice(0, SHOWN);
    const shown = (all: string[]) => JSON.stringify(all[at]?.slice(0, SHOWN));
    throw new Error(`kvnode replies ${shown(replies)}, and Redis ${shown(expected)}, to ${line}`);
  }

  /** No server has evicted a key, and no node has outgrown its container. */
  async checkMemory(): Promise<void> {
    expect(await evictedAt(this.redis.port), "the keys that Redis has evicted").toBe(0);
    for (const node of this.#nodes) {
      const count = (await evictedAt(node.redisPort)) - (this.#evicted.get(node) ?? 0);
      if (count > 0)
        throw new Error(`${node.id} has evicted ${count} keys, although the data fits`);
      const peakMib = peakResidentBytes(this.#fleet.processOf(node).pid) / MIB;
      const what = `the peak resident memory of ${node.id}, in MiB`;
      expect(peakMib, what).toBeLessThanOrEqual(this.setup.containerBytes / MIB);
    }
  }

  /** Accepts the evictions so far, because the data has exceeded the limit. */
  async excuseEvictions(): Promise<void> {
    await this.redis.ask("CONFIG RESETSTAT");
    for (const node of this.#nodes) {
      this.#evicted.set(node, await evictedAt(node.redisPort));
    }
  }

  /** The last warnings and errors of the running nodes. */
  complaints(): string[] {
    return this.#nodes.flatMap((node) => {
      const { stdout, stderr } = this.#fleet.processOf(node);
      const logged = stdout().match(/^.*"severity":"(warn|error).*/gm) ?? [];
      return [...logged.slice(-3), stderr()].filter(Boolean).map((it) => `${node.id}: ${it}`);
    });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([this.#fleet.killAll(), this.redis[Symbol.asyncDispose]()]);
    for (const { env } of this.#fleet.places) rmSync(env.DATA_DIR!, { recursive: true });
    for (const volume of this.#volumes.values()) volume[Symbol.dispose]();
    this.clocks?.[Symbol.dispose]();
  }
}
