/** One rolling upgrade under load, with a downgrade on the way and another that comes too late. */
import { expect } from "bun:test";
import { FEATURE_LEVEL_MAX } from "#core/contracts/protocol.ts";
import { OK, Wire } from "../redis/wire.ts";
import { call } from "../support/call.ts";
import { KVNODE_COMMAND } from "../support/kvnode-process.ts";
import { untilStatus } from "../support/until-answer.ts";
import { waitUntil } from "../support/wait-until.ts";
import { PARTITIONS, type Release } from "./deployments.ts";
import { type Fleet, isUpgraded, type Place } from "./fleet.ts";
import { type Endpoint, SAMPLES, type Sample } from "./samples.ts";
import { httpWrite, redisWrite, scriptWrite, Writer } from "./writer.ts";

/** `leader` stands for the controller in a partitioned cluster. */
export type Order = "leader first" | "leader last";

/** The hang guard for `run`. Seven graceful restarts of a cluster can take over a minute. */
export const UPGRADE_MS = 300_000;

export class RollingUpgrade {
  readonly #fleet: Fleet;
  readonly #release: Release;
  /** The nodes that hold keys. */
  readonly #nodes: readonly Place[];
  readonly #upgraded = new Set<Place>();
  readonly #samples = new Map<string, Sample>();
  #writers: Writer[] = [];
  /** The script that was loaded before the upgrade. */
  #sha: string | undefined;
  /** The node that is being restarted, which gets no requests. */
  #away: Place | undefined;

  constructor(fleet: Fleet, release: Release) {
    this.#fleet = fleet;
    this.#release = release;
    this.#nodes = fleet.places.filter(({ id }) => id !== "controller");
  }

  /** `whileMixed` is called when the first node has been upgraded. */
  async run(order: Order, whileMixed = async (_upgraded: Place) => {}): Promise<void> {
    const oldLevel = this.#release.featureLevel;
    const raisesLevel = oldLevel < FEATURE_LEVEL_MAX;
    await this.#fleet.startAll(this.#release.command);
    if (oldLevel > 0) await this.#fleet.untilUpgraded();
    const leader = await this.#fleet.leader();
    const others = this.#fleet.places.filter((place) => place !== leader);
    const places = order === "leader first" ? [leader, ...others] : [...others, leader];
    const [first, last] = [places[0], places.at(-1)] as [Place, Place];
    this.#startWriters();
    await this.#useEveryNode();
    for (const place of places.slice(0, -1)) {
      await this.#restart(place, "new");
      if (place === first) await this.#excuse(() => whileMixed(first));
      await this.#useEveryNode();
    }
    for (const { url } of this.#upgraded) {
      const { body } = await call("GET", `${url}/status`);
      expect(body).toMatchObject({ featureLevel: oldLevel, upgraded: !raisesLevel });
    }
    await this.#tryNewCommands(oldLevel > 0 ? /^:\d/ : /^-ERR .*upgrade/);
    await this.#restart(first, "old");
    await this.#useEveryNode();
    await this.#restart(first, "new");
    await this.#restart(last, "new");
    await this.#fleet.untilUpgraded();
    await this.#useEveryNode();
    await this.#tryNewCommands(/^:\d/);
    // Without a new feature level, it is never too late to go back.
    if (!raisesLevel) await this.#restart(others[0] as Place, "old");
    for (const writer of this.#writers) await writer.stop();
    if (raisesLevel) await this.#downgradeTooLate(others[0] as Place);
    await this.#checkEverything();
  }

  #startWriters(): void {
    let count = 0;
    const next = (places: readonly Place[]) => {
      const running = places.filter((place) => place !== this.#away);
      return running[count++ % running.length] ?? (places[0] as Place);
    };
    this.#writers = [new Writer(httpWrite(() => next(this.#fleet.writable).url))];
    const { version, featureLevel } = this.#release;
    const port = () => next(this.#nodes).redisPort;
    if (version !== "0.1") this.#writers.push(new Writer(redisWrite(port), "redis"));
    if (featureLevel > 0) this.#writers.push(new Writer(scriptWrite(port), "script"));
  }

  /** In a partitioned cluster, and when a follower restarts, no write may fail. */
  async #restart(place: Place, release: "old" | "new"): Promise<void> {
    const command = release === "old" ? this.#release.command : KVNODE_COMMAND;
    const leads = place.id !== "controller" && place === (await this.#fleet.leader());
    await this.#pause(async () => {
      this.#away = place;
    });
    const restart = () => this.#fleet.restart(place.id, command);
    await (leads ? this.#excuse(restart) : restart());
    this.#away = undefined;
    if (release === "new") this.#upgraded.add(place);
    else this.#upgraded.delete(place);
  }

  /** Stores a sample through each node, reads it at the next, and compares the replicas. */
  async #useEveryNode(): Promise<void> {
    const isComplete = this.#upgraded.size === this.#fleet.places.length;
    const sample = SAMPLES[isComplete ? "0.5" : this.#release.version];
    const round = this.#samples.size;
    await Promise.all(
      this.#nodes.map(async (place, index) => {
        const name = `${place.id}-${round}`;
        this.#samples.set(name, sample);
        await sample.store(this.#writerAt(place), name);
        const next = this.#nodes[(index + 1) % this.#nodes.length] as Place;
        await sample.check(this.#readerAt(next), name, this.#writerAt(next));
      }),
    );
    if (this.#release.featureLevel > 0) await this.#useScript();
    await Promise.all(this.#writers.map((writer) => writer.more(50)));
    await this.#pause(() => this.#untilEqual());
  }

  /** Nodes keep scripts only in memory, so one that has restarted must get it from the others. */
  async #useScript(): Promise<void> {
    for (const { redisPort } of this.#nodes) {
      using wire = new Wire(redisPort);
      this.#sha ??= (await wire.ask(["SCRIPT", "LOAD", "return 7"])).split("\r\n")[1];
      expect(await wire.ask(`EVALSHA ${this.#sha} 1 key`)).toBe(":7\r\n");
    }
  }

  /** Sends to each upgraded node what releases before 0.3 could not store or deliver. */
  async #tryNewCommands(expected: RegExp): Promise<void> {
    const inScript = ["EVAL", "return redis.call('lpush', KEYS[1], 1)", "1", "new-list"];
    const lines = ["HSET new-hash a 1", inScript, "PUBLISH news 1", "SELECT 1", "INCR new-counter"];
    for (const { redisPort } of this.#nodes.filter((place) => this.#upgraded.has(place))) {
      using wire = new Wire(redisPort);
      const replies = (await wire.oneByOne(lines)).filter((reply) => reply !== OK);
      expect(replies).toEqual(lines.slice(1).map(() => expect.stringMatching(expected)));
    }
  }

  /** A directory is refused at the start. A node without one is rejected by the others. */
  async #downgradeTooLate(place: Place): Promise<void> {
    const fleet = this.#fleet;
    const { command } = this.#release;
    if (place.env.DATA_DIR === undefined) {
      await fleet.startRejected(place.id, command, /older kvnode.*upgrade/);
      await fleet.restart(place.id, KVNODE_COMMAND, { waits: false });
      return;
    }
    await fleet.killAll();
    for (const { id } of fleet.places) {
      const { code, stderr } = await fleet.startRefused(id, command);
      expect([code, stderr]).toEqual([2, expect.stringContaining("was written by a newer kvnode")]);
    }
    await fleet.startAll(KVNODE_COMMAND);
  }

  async #checkEverything(): Promise<void> {
    for (const { url } of this.#fleet.places) expect(await isUpgraded(url)).toBe(true);
    for (const writer of this.#writers) await writer.verify(this.#nodes.map(({ url }) => url));
    await Promise.all(
      this.#nodes.map(async (place) => {
        for (const [name, sample] of this.#samples) {
          await sample.check(this.#readerAt(place), name, this.#writerAt(place));
        }
      }),
    );
    await this.#untilEqual();
  }

  #readerAt(place: Place): Endpoint {
    const hasRedis = this.#release.version !== "0.1" || this.#upgraded.has(place);
    return { url: place.url, redisPort: hasRedis ? place.redisPort : undefined };
  }

  /** Without automatic failover, a follower forwards only Redis writes. */
  #writerAt(place: Place): Endpoint {
    const { writable } = this.#fleet;
    const { url } = writable.includes(place) ? place : (writable[0] as Place);
    return { ...this.#readerAt(place), url };
  }

  async #untilEqual(): Promise<void> {
    const isPartitioned = this.#nodes.length < this.#fleet.places.length;
    const queries = Array.from({ length: PARTITIONS }, (_, number) => `?partition=${number}`);
    for (const query of isPartitioned ? queries : [""]) {
      const areEqual = async () => {
        const asked = this.#nodes.map(({ url }) => call("GET", `${url}/digest${query}`));
        const replicas = (await Promise.all(asked)).filter(({ status }) => status === 200);
        const digests = replicas.map(({ body }) => `${body.keys} ${body.digest}`);
        expect(digests).toEqual(Array(3).fill(digests[0]));
        return true;
      };
      await waitUntil(areEqual, { what: `three equal digests${query}` });
    }
  }

  #excuse(step: () => Promise<void>): Promise<void> {
    return this.#writers.reduce((inner, writer) => () => writer.excuse(inner), step)();
  }

  #pause(step: () => Promise<void>): Promise<void> {
    return this.#writers.reduce((inner, writer) => () => writer.pause(inner), step)();
  }
}

/** The old leader has handed over to an old node. This makes old nodes forward to a new one. */
export async function promote({ url }: Place): Promise<void> {
  await untilStatus(200, "POST", `${url}/admin/promote`);
}
