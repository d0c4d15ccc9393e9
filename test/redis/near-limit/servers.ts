/** The nodes under test, and the Redis that gets the same commands and never stops. */
import { expect } from "bun:test";
import { rmSync } from "node:fs";
import { peakResidentBytes } from "../../../bench/cluster/process-use.ts";
import { NO_LAG } from "../../support/faults/lagging-follower.ts";
import { untilReplicated } from "../../support/http/until-replicated.ts";
import { type Server, start } from "../../support/processes/beside-files.ts";
import { REFERENCES } from "../../support/processes/references.ts";
import {
  failoverGroupOf,
  newDirectory,
  singleOf,
  underRedisServer,
} from "../../upgrade/deployments.ts";
import type { Fleet, Place } from "../../upgrade/fleet.ts";
import { LEVELS, PREVIOUS } from "../../upgrade/releases.ts";
import { type Line, Wire } from "../wire.ts";
import { MIB, PERSISTENCE, type Setup } from "./setup.ts";

/** How much of a command or a reply the report of a failure shows. */
const SHOWN = 300;

/** With these flags, Redis notices a timeout within 2 ms, and has `DEBUG DIGEST`. */
export function startRedis(directory: string, flags: readonly string[] = []): Promise<Server> {
  const own = ["--save", "", "--hz", "500", "--enable-debug-command", "yes"];
  return start(directory, [...own, ...flags], { program: REFERENCES["Redis 7.4"].program });
}

export async function infoAt(port: number, section: string, field: string): Promise<string> {
  using wire = new Wire(port);
  const info = await wire.ask(`INFO ${section}`);
  const [, value] = new RegExp(`^${field}:(\\S+)`, "m").exec(info) ?? [];
  if (value === undefined) throw new Error(`INFO has no ${field}: ${info}`);
  return value;
}

const evictedAt = async (port: number) => Number(await infoAt(port, "stats", "evicted_keys"));

export class Servers implements AsyncDisposable {
  readonly redis: Server;
  readonly #setup: Setup;
  readonly #command: readonly string[];
  readonly #fleet: Fleet;
  #nodes: readonly Place[] = [];
  /** The keys that each node has evicted while the data did not fit. */
  readonly #evicted = new Map<Place, number>();

  private constructor(setup: Setup, command: readonly string[], redis: Server) {
    const { isGroup, maxmemory, policy, persistence, processBytes } = setup;
    // The tombstones that a lagging follower lacks would count toward the limit.
    const fleet = isGroup
      ? failoverGroupOf("on disk", { FAILOVER_TIMEOUT: "2s", ...NO_LAG })
      : singleOf({ MAX_MEMORY: `${processBytes}` });
    const limit = ["--maxmemory", `${maxmemory}`, "--maxmemory-policy", policy];
    this.#fleet = underRedisServer(fleet, "yes", [...limit, ...PERSISTENCE[persistence]]);
    this.#setup = setup;
    this.#command = command;
    this.redis = redis;
  }

  static async start(setup: Setup, command: readonly string[]): Promise<Servers> {
    // Unlike kvnode, Redis also counts its own memory, its requests, its replies and Lua's garbage.
    const limit = ["--maxmemory", `${2 * setup.maxmemory + 16 * MIB}`];
    // By default, it reserves 4 KiB for even the smallest stream.
    const flags = [...limit, "--maxmemory-policy", setup.policy, "--stream-node-max-bytes", "128"];
    const redis = await startRedis(newDirectory(), flags);
    const servers = new Servers(setup, command, redis);
    await servers.startAgain(servers.#fleet.places);
    return servers;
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

  async startAgain(places: readonly Place[]): Promise<void> {
    for (const place of places) this.#fleet.start(place, this.#command);
    await this.#fleet.untilReady();
    await this.#fleet.untilLevel(LEVELS[PREVIOUS]);
    const leader = await this.#fleet.leader();
    this.#nodes = [leader, ...this.#fleet.without(leader).places];
  }

  /** A watch, a local read and `INFO` show only what their own node has received. */
  async untilReplicated(): Promise<void> {
    if (this.#setup.isGroup) await untilReplicated(this.#nodes);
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
      expect(peakMib, what).toBeLessThanOrEqual(this.#setup.containerBytes / MIB);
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
  }
}
