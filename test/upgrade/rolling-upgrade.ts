/** One rolling upgrade under load, with a downgrade on the way and another that comes too late. */
import { expect } from "bun:test";
import { FEATURE_LEVEL_MAX } from "#core/contracts/protocol/protocol.ts";
import type { Version } from "../../bench/guard/releases.ts";
import { bulk, OK, Wire } from "../redis/wire.ts";
import { sealed } from "../support/data/dump-payloads.ts";
import { call } from "../support/http/call.ts";
import { untilStatus } from "../support/http/until-answer.ts";
import { KVNODE_COMMAND } from "../support/processes/kvnode-process.ts";
import { byTier, LONG_SUITE } from "../support/runner/tier.ts";
import type { Fleet, Place } from "./fleet.ts";
import { commandOf, LEVELS } from "./releases.ts";
import { type Endpoint, SAMPLES } from "./samples.ts";
import { httpWrite, largeWrite, redisWrite, scriptWrite, Writer } from "./writer.ts";

/** `leader` stands for the controller in a partitioned cluster. */
export type Order = "leader first" | "leader last";

/** The hang guard for `run`. Seven graceful restarts of a cluster can take over a minute. */
export const UPGRADE_MS = 300_000;

/** Each writer gets this many acknowledgments between two restarts, besides those during them. */
const WRITES_PER_STEP = byTier({ all: 10, long: 50 });

export class RollingUpgrade {
  readonly #fleet: Fleet;
  /** The old release. */
  readonly #from: Version;
  /** The nodes that hold keys. */
  readonly #nodes: readonly Place[];
  readonly #upgraded = new Set<Place>();
  /** The names of the samples that have been stored. */
  readonly #samples: string[] = [];
  #writers: Writer[] = [];
  /** The script that was loaded before the upgrade. */
  #sha: string | undefined;
  /** The node that is being restarted, which gets no requests. */
  #away: Place | undefined;

  constructor(fleet: Fleet, from: Version) {
    this.#fleet = fleet;
    this.#from = from;
    this.#nodes = fleet.replicas;
  }

  /** `whileMixed` is called when the first node has been upgraded. */
  async run(order: Order, whileMixed = async (_upgraded: Place) => {}): Promise<void> {
    const oldLevel = LEVELS[this.#from];
    const raisesLevel = oldLevel < FEATURE_LEVEL_MAX;
    await this.#fleet.startAll(commandOf(this.#from));
    await this.#fleet.untilLevel(oldLevel);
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
    await this.#restart(first, "old");
    await this.#useEveryNode();
    await this.#restart(first, "new");
    await this.#restart(last, "new");
    await this.#fleet.untilLevel(FEATURE_LEVEL_MAX);
    await this.#useEveryNode();
    // Without a new feature level, it is never too late to go back.
    if (!raisesLevel) await this.#restart(others[0] as Place, "old");
    for (const writer of this.#writers) await writer.stop();
    if (raisesLevel) await this.#downgradeTooLate(others[0] as Place);
    await this.#checkEverything();
  }

  get #hasLevel7(): boolean {
    return LEVELS[this.#from] >= 7 || this.#upgraded.size === this.#fleet.places.length;
  }

  #startWriters(): void {
    let count = 0;
    const next = (places: readonly Place[]) => {
      const running = places.filter((place) => place !== this.#away);
      return running[count++ % running.length] ?? (places[0] as Place);
    };
    const port = () => next(this.#nodes).redisPort;
    this.#writers = [
      new Writer(httpWrite(() => next(this.#fleet.writable).url)),
      new Writer(redisWrite(port), "redis"),
      new Writer(scriptWrite(port), "script"),
      new Writer(largeWrite(port), "beside-large"),
    ];
  }

  #hurryWriters(): void {
    for (const writer of this.#writers) writer.hurry(WRITES_PER_STEP);
  }

  /** In a partitioned cluster, and when a follower restarts, no write may fail. */
  async #restart(place: Place, release: "old" | "new"): Promise<void> {
    const command = release === "old" ? commandOf(this.#from) : KVNODE_COMMAND;
    const leads = place.id !== "controller" && place === (await this.#fleet.leader());
    await this.#pause(async () => {
      this.#away = place;
    });
    // The handover is brief, so a slow writer could miss it.
    this.#hurryWriters();
    const restart = () => this.#fleet.restart(place, command);
    await (leads ? this.#excuse(restart) : restart());
    this.#away = undefined;
    if (release === "new") this.#upgraded.add(place);
    else this.#upgraded.delete(place);
  }

  /** Stores a sample through each node, reads it at the next, and compares the replicas. */
  async #useEveryNode(): Promise<void> {
    this.#hurryWriters();
    const round = this.#samples.length;
    await Promise.all(
      this.#nodes.map(async (place, index) => {
        const name = `${place.id}-${round}`;
        this.#samples.push(name);
        await SAMPLES[this.#from].store(this.#writerAt(place), name);
        const next = this.#nodes[(index + 1) % this.#nodes.length] as Place;
        await SAMPLES[this.#from].check(next, name, this.#writerAt(next));
      }),
    );
    await this.#useScript();
    await this.#useDumps();
    await this.#useServerCommands();
    await Promise.all(this.#writers.map((writer) => writer.untilCaughtUp()));
    await this.#pause(() => this.#fleet.untilEqual());
  }

  /** Nodes keep scripts only in memory, so one that has restarted must get it from the others. */
  async #useScript(): Promise<void> {
    for (const { redisPort } of this.#nodes) {
      using wire = new Wire(redisPort);
      this.#sha ??= (await wire.ask(["SCRIPT", "LOAD", "return 7"])).split("\r\n")[1];
      expect(await wire.ask(`EVALSHA ${this.#sha} 1 key`)).toBe(":7\r\n");
    }
  }

  /** Beside a node of 0.8, every node refuses them as unknown, and their MULTI applies nothing. */
  async #useDumps(): Promise<void> {
    const payload = sealed("\x00\x01v", 6);
    for (const { id, redisPort } of this.#nodes) {
      using wire = new Wire(redisPort);
      const key = `restored-${id}`;
      const restore = ["RESTORE", key, "0", payload, "REPLACE"];
      if (this.#hasLevel7) {
        expect(await wire.ask(restore)).toBe(OK);
        expect(await wire.ask(`DUMP ${key}`)).toBe(bulk(payload));
        continue;
      }
      for (const line of [restore, ["DUMP", key]]) {
        expect(await wire.ask(line)).toStartWith(`-ERR unknown command '${line[0]}'`);
        const replies = await wire.pipelined(["MULTI", `SET ${key} 1`, line, "EXEC"]);
        expect(replies.at(-1)).toStartWith("-EXECABORT");
        const script = ["EVAL", "return redis.call(unpack(ARGV))", "1", key, ...line];
        expect(await wire.ask(script)).toMatch(/^-ERR unknown (Redis )?command/i);
      }
      expect(await wire.ask(`EXISTS ${key}`)).toBe(":0\r\n");
    }
  }

  /** A node of 0.8 would close the link on which a follower asked it for an RDB file. */
  async #useServerCommands(): Promise<void> {
    const lines = ["REPLCONF", "SYNC", "REPLICAOF NO ONE", "LATENCY LATEST", "MEMORY PURGE"];
    for (const { redisPort } of this.#nodes) {
      using wire = new Wire(redisPort);
      const replies = await wire.oneByOne(lines);
      const unknown = lines.filter((_, at) => replies[at]?.startsWith("-ERR unknown "));
      expect(unknown).toEqual(this.#hasLevel7 ? [] : lines);
    }
  }

  /** A directory is refused at the start. A node without one is rejected by the others. */
  async #downgradeTooLate(place: Place): Promise<void> {
    const fleet = this.#fleet;
    const command = commandOf(this.#from);
    if (place.env.DATA_DIR === undefined) {
      await fleet.end(place);
      fleet.start(place, command);
      await fleet.untilLogged(/older kvnode.*upgrade/);
      expect((await fetch(`${place.url}/ready`).catch(() => undefined))?.ok).not.toBe(true);
      await fleet.restart(place, KVNODE_COMMAND, { waits: false });
      return;
    }
    await fleet.killAll();
    for (const each of fleet.places) {
      const { code, stderr } = await fleet.startRefused(each, command);
      expect([code, stderr]).toEqual([2, expect.stringContaining("newer kvnode")]);
    }
    await fleet.startAll(KVNODE_COMMAND);
  }

  async #checkEverything(): Promise<void> {
    await this.#fleet.untilLevel(FEATURE_LEVEL_MAX);
    for (const writer of this.#writers) await writer.verify(this.#nodes.map(({ url }) => url));
    await Promise.all(
      this.#nodes.map(async (place, index, { length }) => {
        // The digests show that the replicas are equal, so the nodes can share the reading.
        const isItsShare = (_: string, at: number) => LONG_SUITE || (at + 2) % length === index;
        for (const name of this.#samples.filter(isItsShare)) {
          await SAMPLES[this.#from].check(place, name, this.#writerAt(place));
        }
      }),
    );
    await this.#fleet.untilEqual();
  }

  /** Without automatic failover, a follower forwards only Redis writes. */
  #writerAt(place: Place): Endpoint {
    const { writable } = this.#fleet;
    const { url } = writable.includes(place) ? place : (writable[0] as Place);
    return { ...place, url };
  }

  #excuse(step: () => Promise<void>): Promise<void> {
    return this.#writers.reduce((inner, writer) => () => writer.excuse(inner), step)();
  }

  #pause(step: () => Promise<void>): Promise<void> {
    return this.#writers.reduce((inner, writer) => () => writer.pause(inner), step)();
  }
}

export async function promote({ url }: Place): Promise<void> {
  await untilStatus(200, "POST", `${url}/admin/promote`);
}
