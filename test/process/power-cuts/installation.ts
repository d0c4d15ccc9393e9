/** The life of one installation: rounds of writes, each ended by a cut and followed by a check. */
import type { Random } from "#base/random.ts";
import { createSeededRandom } from "#playground/simulation/seeded-random.ts";
import { OK, Wire } from "../../redis/wire.ts";
import { between, chance, logUniform, pick, shuffled } from "../../simulation/draw.ts";
import { stopAll } from "../../support/processes/kvnode-process.ts";
import { startRedisServer } from "../../support/processes/redis-server.ts";
import { type DriveOptions, Drives } from "./drives.ts";
import { History } from "./history.ts";
import { checkLog, launcherOf, type Mode, type Server, untilServing } from "./servers.ts";

/** What precedes a cut. */
export const MOMENTS = ["writes", "pause", "WAITAOF", "SAVE", "stop", "kill", "full"] as const;
type Moment = (typeof MOMENTS)[number];

/** A second more than deferred syncs may take. */
const PAUSE_MS = 3_000;
/** Far more transactions than a churn needs to reach checkpoints into block files. */
const ADDED_MAX = 5_000;

export interface Scenario extends Omit<DriveOptions, "count"> {
  readonly mode: Mode;
  /** Leaves the nodes only this much room, which they fill before each cut. */
  readonly freeBytes?: number;
  /** A load on this many small keys. Each cut then waits for checkpoints into block files. */
  readonly churnedKeys?: number;
  /** A low limit shortens the spans of the log. */
  readonly maxMemory?: string;
  /** By default, all of them. */
  readonly moments?: readonly Moment[];
}

export interface Run {
  readonly seed: number;
  readonly rounds: number;
  /** For the Redis that serves as the model. */
  readonly directory: string;
}

/** Rejects at the first violation. Resolves to a summary. */
export async function play(scenario: Scenario, { seed, rounds, directory }: Run): Promise<string> {
  const { mode, freeBytes, churnedKeys, moments = MOMENTS } = scenario;
  const random = createSeededRandom(seed);
  await using model = await startRedisServer({ directory });
  using drives = await Drives.create({ ...scenario, count: mode.nodes });
  if (freeBytes) drives.shrinkTo(freeBytes);
  const data = createSeededRandom(seed + 1);
  const history = new History({ random: data, modelPort: model.port, mode, churnedKeys });
  await using installation = new Installation({ scenario, drives, history, random });
  const order = shuffled(random, moments);
  let step = "the first start";
  try {
    await installation.cutDuringStart();
    await installation.startAndCheck();
    for (let round = 0; round < rounds; round++) {
      const moment = order[round % order.length] as Moment;
      step = `round ${round + 1} (${moment})`;
      await installation.writeAndCut(moment);
      // After `full`, this start finds no room.
      if (moment === "full" || chance(random, 0.3)) await installation.cutDuringStart();
      if (moment === "full") drives.empty();
      await installation.startAndCheck();
    }
  } catch (error) {
    throw new Error(`In ${step}: ${(error as Error).message}\n${installation.logs}`);
  }
  const { cuts, sent, refused, lost, withFile, withTwoFiles } = installation.counts;
  if (churnedKeys && withFile === 0) throw new Error("No cut has left a block file.");
  return (
    `${cuts} cuts, ${sent} transactions, ${refused} refused, ${lost} lost before their sync; ` +
    `${withFile} cuts left a block file, and ${withTwoFiles} of them a second one`
  );
}

interface Parts {
  readonly scenario: Scenario;
  readonly drives: Drives;
  readonly history: History;
  readonly random: Random;
}

class Installation implements AsyncDisposable {
  readonly counts = { cuts: 0, sent: 0, refused: 0, lost: 0, withFile: 0, withTwoFiles: 0 };
  readonly #parts: Parts;
  readonly #launch: () => Server[];
  #servers: Server[] = [];
  /** How long the last start took, or a guess. */
  #startMs = 500;

  constructor(parts: Parts) {
    this.#parts = parts;
    this.#launch = launcherOf(parts.scenario.mode, parts.drives, parts.scenario.maxMemory);
  }

  get logs(): string {
    return this.#servers.map((it) => (it.stdout() + it.stderr()).slice(-3_000)).join("\n");
  }

  async cutDuringStart(): Promise<void> {
    this.#servers = this.#launch();
    // The runtime needs the first part of a start for itself.
    await Bun.sleep((this.#startMs * between(this.#parts.random, 40, 110)) / 100);
    await this.#cut();
  }

  async startAndCheck(): Promise<void> {
    const { history, random } = this.#parts;
    const launchedAtMs = performance.now();
    this.#servers = this.#launch();
    await Promise.all(this.#servers.map(untilServing));
    this.#startMs = performance.now() - launchedAtMs;
    this.counts.sent += history.sent.length;
    this.counts.refused += history.sent.filter((it) => it.refusal).length;
    this.counts.lost += await history.check(pick(random, this.#servers).port);
  }

  async writeAndCut(moment: Moment): Promise<void> {
    const { scenario, history, random } = this.#parts;
    const usesFiles = this.#watchFiles();
    const server = pick(random, this.#servers);
    using wire = new Wire(server.port);
    const writer = new AbortController();
    const writing = history.write(wire, writer.signal);
    const count = between(random, 20, 300);
    const added = () => history.sent.filter((it) => it.adds && it.acknowledgedAtMs).length;
    const refusal = () => history.sent.findLast((it) => it.refusal)?.refusal;
    const isEnough = () =>
      scenario.freeBytes ? added() > 0 && refusal() : usesFiles() && added() >= count;
    // Each wait demands progress, so that a slow machine may take its time to fill a volume.
    while (!isEnough()) {
      const before = added();
      if (before > ADDED_MAX && !usesFiles()) throw new Error("No span goes into a block file.");
      const what = `a write that adds data (last refusal: ${refusal()})`;
      await server.until(() => added() > before || isEnough(), { what });
    }
    if (moment === "pause" || moment === "WAITAOF" || moment === "SAVE") {
      writer.abort();
      await writing;
    }
    const confirming = this.#begin(moment, wire);
    // The cut interrupts what has begun, or follows right after its confirmation.
    const delayMs = moment === "pause" ? PAUSE_MS : logUniform(random, 10, PAUSE_MS);
    const due = Bun.sleep(delayMs);
    await Promise.race([due, confirming ?? due]);
    await this.#cut();
    await Promise.all([writing, confirming]);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await stopAll(this.#servers, "SIGKILL");
  }

  /** Returns a function that tells whether each node has begun two block files since now. */
  #watchFiles(): () => boolean {
    const { scenario, drives } = this.#parts;
    if (!scenario.churnedKeys) return () => true;
    const before = drives.blockFiles();
    const seen = before.map((names) => new Set(names));
    return () => {
      for (const [at, names] of drives.blockFiles().entries()) {
        for (const name of names) seen[at]?.add(name);
      }
      return before.every(({ length }, at) => (seen[at]?.size ?? 0) >= length + 2);
    };
  }

  /** Returns a promise if the server is asked to confirm that the transactions are durable. */
  #begin(moment: Moment, wire: Wire): Promise<void> | undefined {
    const { drives, history } = this.#parts;
    const beganAtMs = performance.now();
    const promiseIf = (isConfirmed: boolean) => {
      if (isConfirmed) history.promiseUntil(beganAtMs);
    };
    switch (moment) {
      case "writes":
        return undefined;
      case "pause":
        history.promiseUntil(beganAtMs);
        return undefined;
      case "WAITAOF":
        return wire.ask("WAITAOF 1 0 0").then((reply) => promiseIf(reply.startsWith("*2\r\n:1")));
      case "SAVE":
        return wire.ask("SAVE").then((reply) => promiseIf(reply === OK));
      case "stop":
        return stopAll(this.#servers).then((ends) => promiseIf(ends.every((it) => it.code === 0)));
      case "kill":
        for (const each of this.#servers) each.kill("SIGKILL");
        return undefined;
      case "full":
        drives.fill();
        return undefined;
    }
  }

  async #cut(): Promise<void> {
    const { drives, random } = this.#parts;
    // The number of pages depends on timing, and must not shift the draws of later rounds.
    const pages = createSeededRandom(between(random, 0, 2 ** 30));
    if (chance(random, 0.5)) drives.writeBackSome(pages);
    drives.cutPower();
    await stopAll(this.#servers, "SIGKILL");
    for (const server of this.#servers) checkLog(server);
    await drives.restorePower();
    this.counts.cuts++;
    const files = Math.max(...drives.blockFiles().map(({ length }) => length));
    if (files > 0) this.counts.withFile++;
    if (files > 1) this.counts.withTwoFiles++;
  }
}
