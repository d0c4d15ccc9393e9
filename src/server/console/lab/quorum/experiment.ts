/** Sends writes to the leader, at one quorum or at all of them, and records their latency. */
import { meanOfKth } from "#base/numbers/order-statistic.ts";
import type { ConfigAnswer } from "../../../contracts/config.ts";
import { type Ask, failureNote, type Note, type Reply } from "../../net/requests.ts";
import { addSample, type Sample } from "./latency-chart.ts";
import { LEADER, type LeaderSettings, network, toMs } from "./leader-settings.ts";
import { progressNote, ROUNDS, turnsOf, verdictOn, WARM_UP, WRITES_PER_TURN } from "./sweep.ts";

/** Enough writes for a median, but few enough to finish quickly. */
export const WRITES_PER_RUN = ROUNDS * WRITES_PER_TURN;

export const LATENCY_KEY = "lab/latency";

export class Experiment {
  readonly #ask: Ask;
  readonly #settings: LeaderSettings;
  samples: readonly Sample[] = [];
  running: "burst" | "sweep" | undefined;
  /** How many voting followers are connected. The view keeps it current. */
  followers = 0;
  /** Why the last run ended early. */
  failure: Note | undefined;
  /** The progress of a sweep, and then what its samples show. */
  report: Note | undefined;
  /** Called when the samples, the run, the failure or the report change. */
  onChange = () => {};
  #stopAsked = false;
  #clock: WriteClock | undefined;
  /** Readings must not overtake each other, or writes would be counted twice. */
  #reading = Promise.resolve();

  constructor(ask: Ask, settings: LeaderSettings) {
    this.#ask = ask;
    this.#settings = settings;
  }

  /** Records all writes since the last call, including those of other clients. */
  observe({ writeQuorum, minDelay, maxDelay }: ConfigAnswer): Promise<void> {
    const delays = { count: this.followers, from: toMs(minDelay), to: toMs(maxDelay) };
    const theoryMs = writeQuorum <= delays.count ? meanOfKth(delays, writeQuorum) : undefined;
    const conditions = { required: writeQuorum, network: network(minDelay, maxDelay), theoryMs };
    this.#reading = this.#reading.then(async () => {
      const clock = await readWriteClock(this.#ask);
      const between = writesBetween(this.#clock, clock);
      this.#clock = clock;
      if (between === undefined) return;
      const { writes, meanMs: ms } = between;
      const sample = { ...conditions, ms, writes };
      // The quorums of a sweep take turns, but the chart and the table show a whole run for each.
      this.samples =
        this.running === "sweep"
          ? [...this.samples, sample].toSorted((one, other) => one.required - other.required)
          : addSample(this.samples, sample);
      this.onChange();
    });
    return this.#reading;
  }

  /** Ignores the writes since the last reading, because another node leads or nobody watched. */
  skip(): void {
    this.#clock = undefined;
  }

  clear(): void {
    this.samples = [];
    this.failure = undefined;
    this.report = undefined;
    this.onChange();
  }

  stop(): void {
    this.#stopAsked = true;
  }

  burst(): Promise<void> {
    return this.#run("burst", (config) => this.#measure(config, WRITES_PER_RUN));
  }

  /** Measures each quorum from 1 to `followers`, then returns to the present one. */
  sweep(followers: number): Promise<void> {
    return this.#run("sweep", async (before) => {
      const set = (writeQuorum: number) =>
        this.#settings.change({ writeQuorum }, { temporary: true });
      const isOwn = this.#settings.renews;
      this.clear();
      for (const { round, quorum } of turnsOf(followers)) {
        if (!this.#goesOn) break;
        this.report = progressNote(round);
        this.onChange();
        const config = this.#configIn(await set(quorum));
        if (config === undefined) break;
        if (round === WARM_UP) await this.#write(WRITES_PER_TURN);
        else await this.#measure(config, WRITES_PER_TURN);
      }
      const rangeMs = toMs(before.maxDelay) - toMs(before.minDelay);
      this.report = this.#goesOn ? verdictOn(this.samples, rangeMs) : undefined;
      // If this page had a temporary change before the run through all quorums, keep renewing it.
      const back =
        before.revert && isOwn ? set(before.writeQuorum) : this.#settings.handBack(before);
      this.#configIn(await back);
    });
  }

  get #goesOn(): boolean {
    return !this.#stopAsked && this.failure === undefined;
  }

  async #measure(config: ConfigAnswer, writes: number): Promise<void> {
    this.skip();
    await this.observe(config);
    await this.#write(writes, () => this.observe(config));
  }

  async #write(writes: number, afterEach?: () => Promise<void>): Promise<void> {
    const path = `${LEADER}/kv/${encodeURIComponent(LATENCY_KEY)}`;
    for (let number = 1; number <= writes && this.#goesOn; number++) {
      const reply = await this.#ask({ method: "PUT", path, body: `{"value":${number}}` });
      if (reply.ok) await afterEach?.();
      else this.failure = failureNote(reply, { isWrite: true });
    }
  }

  #configIn(reply: Reply): ConfigAnswer | undefined {
    if (reply.ok) return reply.body as unknown as ConfigAnswer;
    this.failure ??= failureNote(reply);
    return undefined;
  }

  async #run(name: "burst" | "sweep", work: (config: ConfigAnswer) => Promise<void>) {
    if (this.running !== undefined) return;
    this.running = name;
    this.#stopAsked = false;
    this.failure = undefined;
    this.report = undefined;
    this.onChange();
    const config = this.#configIn(await this.#ask({ path: `${LEADER}/config` }));
    if (config !== undefined) await work(config);
    // Otherwise the view's next reading would record the writes of a warm-up that ended early.
    this.skip();
    this.running = undefined;
    this.onChange();
  }
}

/** Totals over all acknowledged and indeterminate writes since the node started. */
interface WriteClock {
  readonly writes: number;
  readonly totalMs: number;
}

/** Reads the leader's metrics, because timing in the browser would add its own overhead. */
async function readWriteClock(ask: Ask): Promise<WriteClock | undefined> {
  const reply = await ask({ path: `${LEADER}/metrics` });
  const metric = (name: string) =>
    new RegExp(`^kvnode_write_duration_seconds_${name} (\\S+)$`, "m").exec(reply.text)?.[1];
  const seconds = metric("sum");
  const writes = metric("count");
  if (seconds === undefined || writes === undefined) return undefined;
  return { writes: Number(writes), totalMs: Number(seconds) * 1_000 };
}

/** The writes between two readings. Undefined if there were none or the node restarted. */
export function writesBetween(
  before: WriteClock | undefined,
  after: WriteClock | undefined,
): { readonly writes: number; readonly meanMs: number } | undefined {
  if (before === undefined || after === undefined) return undefined;
  const writes = after.writes - before.writes;
  if (writes <= 0) return undefined;
  return { writes, meanMs: Math.max(0, after.totalMs - before.totalMs) / writes };
}
