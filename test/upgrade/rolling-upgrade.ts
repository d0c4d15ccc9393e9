/** One rolling upgrade under load, with a downgrade on the way and another that comes too late. */
import { expect } from "bun:test";
import { FEATURE_LEVEL_MAX } from "#core/contracts/protocol/protocol.ts";
import { Wire } from "../redis/wire.ts";
import { untilStatus } from "../support/http/until-answer.ts";
import { byTier, LONG_SUITE } from "../support/runner/tier.ts";
import { newDirectory } from "./deployments.ts";
import type { Fleet, Place } from "./fleet.ts";
import { commandOf, LEVELS, PREVIOUS, type Release } from "./releases.ts";
import { type Endpoint, SAMPLES } from "./samples.ts";
import { httpWrite, Journal, largeWrite, redisWrite, scriptWrite, Writer } from "./writer.ts";

/** `leader` stands for the controller in a partitioned cluster. */
export type Order = "leader first" | "leader last";

/** Each writer gets this many acknowledgments between two restarts, besides those during them. */
const WRITES_PER_STEP = byTier({ all: 10, long: 50 });

const SAMPLE = SAMPLES[PREVIOUS];

export class RollingUpgrade {
  readonly #fleet: Fleet;
  /** The nodes that hold keys. */
  readonly #nodes: readonly Place[];
  readonly #hasFailover: boolean;
  /** The names of the samples that have been stored. */
  readonly #samples: string[] = [];
  readonly #journal = new Journal("journal");
  #writers: Writer[] = [];
  /** The script that was loaded before the upgrade. */
  #sha: string | undefined;
  /** The node that is being restarted or deposed, which gets no requests. */
  #away: Place | undefined;

  constructor(fleet: Fleet) {
    this.#fleet = fleet;
    this.#nodes = fleet.replicas;
    this.#hasFailover = fleet.places.every(({ env }) => "FAILOVER_TIMEOUT" in env);
  }

  async run(order: Order): Promise<void> {
    await this.#fleet.startAll(commandOf(PREVIOUS));
    await this.#fleet.untilLevel(LEVELS[PREVIOUS]);
    const leader = await this.#fleet.leader();
    const others = this.#fleet.without(leader).places;
    const places = order === "leader first" ? [leader, ...others] : [...others, leader];
    const [first, last] = [places[0], places.at(-1)] as [Place, Place];
    this.#startWriters();
    await this.#useEveryNode(first);
    for (const place of places.slice(0, -1)) {
      await this.#restart(place, "this build");
      // The leader runs the commands, so each release must lead to show what it writes and reads.
      if (order === "leader first") await this.#lead(place);
      await this.#useEveryNode(place);
    }
    await this.#lead(last);
    await this.#fleet.untilLevel(LEVELS[PREVIOUS]);
    // An empty designated leader would wait for an operator.
    const returning = first.env.ROLE === "leader" ? (others[0] as Place) : first;
    await this.#restart(returning, PREVIOUS);
    await this.#useEveryNode(returning);
    await this.#restart(returning, "this build");
    await this.#restart(last, "this build");
    await this.#fleet.untilLevel(FEATURE_LEVEL_MAX);
    await this.#useEveryNode(last);
    await this.#goBackTooLate();
    for (const writer of this.#writers) await writer.stop();
    await this.#checkEverything();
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
      new Writer(this.#journal.writeAt(port), "{journal}"),
    ];
  }

  #hurryWriters(): void {
    for (const writer of this.#writers) writer.hurry(WRITES_PER_STEP);
  }

  /** No write may fail, unless the node leads a group that has no failover. */
  async #restart(place: Place, release: Release): Promise<void> {
    const stopsWrites = place.env.ROLE === "leader";
    // A leader is ready with a bare quorum, which stopping the next node would take away.
    await this.#fleet.entry();
    await this.#takeAway(place);
    const restart = () => this.#fleet.restart(place, commandOf(release), { waits: false });
    await (stopsWrites ? this.#excuse(restart) : restart());
    this.#away = undefined;
  }

  async #takeAway(place: Place): Promise<void> {
    await this.#pause(async () => {
      this.#away = place;
    });
    // The handover is brief, so a slow writer could miss it.
    this.#hurryWriters();
  }

  async #lead(place: Place): Promise<void> {
    if (!this.#hasFailover) return;
    // A promotion is no handover: the deposed leader can't tell its own clients their outcomes.
    await this.#takeAway(await this.#fleet.leader());
    await promote(place);
    expect(await this.#fleet.leader()).toBe(place);
    this.#away = undefined;
  }

  /**
   * Stores a sample through each node, reads it at the next, and compares the replicas. On each
   * push, only the node that has changed stores one.
   */
  async #useEveryNode(changed: Place): Promise<void> {
    this.#hurryWriters();
    const round = this.#samples.length;
    await Promise.all(
      this.#nodes.map(async (place, index) => {
        const name = `${place.id}-${round}`;
        if (!LONG_SUITE && place !== changed) return;
        this.#samples.push(name);
        await SAMPLE.store(this.#writerAt(place), name);
        const next = this.#nodes[(index + 1) % this.#nodes.length] as Place;
        await SAMPLE.check(next, name, this.#writerAt(next));
      }),
    );
    await this.#useScript();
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

  /** The others refuse even an empty node, and say why. way-back.test.ts tries its directory. */
  async #goBackTooLate(): Promise<void> {
    const fleet = this.#fleet;
    const place = fleet.without(await fleet.leader()).places[0] as Place;
    await fleet.entry();
    await this.#takeAway(place);
    await fleet.end(place);
    fleet.start(place, commandOf(PREVIOUS), place.env.DATA_DIR ? { DATA_DIR: newDirectory() } : {});
    const advice = `${place.id} runs an earlier release.*upgrade ${place.id} to`;
    await fleet.untilLogged(new RegExp(advice));
    expect((await fetch(`${place.url}/ready`).catch(() => undefined))?.ok).not.toBe(true);
    await fleet.restart(place, commandOf("this build"), { waits: false });
    this.#away = undefined;
  }

  async #checkEverything(): Promise<void> {
    await this.#fleet.untilLevel(FEATURE_LEVEL_MAX);
    for (const writer of this.#writers) await writer.verify(this.#nodes.map(({ url }) => url));
    await this.#journal.checkAt((await this.#fleet.entry()).redisPort);
    await Promise.all(
      this.#nodes.map(async (place, index, { length }) => {
        // The digests show that the replicas are equal, so the nodes can share the reading.
        const isItsShare = (_: string, at: number) => LONG_SUITE || (at + 2) % length === index;
        for (const name of this.#samples.filter(isItsShare)) {
          await SAMPLE.check(place, name, this.#writerAt(place));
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
