/**
 * The `weeks` part of `bench:soak` at one size: load the keys, run the weeks, restart the whole
 * group, and kill leaders. The clients run throughout (traffic.ts).
 *
 * The nodes' clocks are real. Time is simulated by scaling: TTLs, absences and TOMBSTONE_MAX_AGE
 * are given in days of `--day-ms` each. During the weeks, a node that is away is frozen and not
 * restarted, because a restart would hide what it has leaked.
 */
import { max } from "simple-statistics";
import type { Group } from "../cluster/group.ts";
import { Metrics } from "../cluster/metrics.ts";
import { residentBytes } from "../cluster/process-use.ts";
import { BenchError } from "../runner/bench-error.ts";
import type { Session } from "../runner/session.ts";
import { count } from "../runner/words.ts";
import { type KvnodeDeployment, startKvnode } from "../systems/kvnode.ts";
import { listKeys, OWN_PREFIX } from "./keys.ts";
import { diskBytesOf, Monitor } from "./monitor.ts";
import type { SoakOptions } from "./options.ts";
import { Traffic } from "./traffic.ts";
import { RECOVERY, type RunRecord, type Timed, weekName } from "./weeks-report.ts";

type RunOptions = Omit<SoakOptions, "keys"> & { readonly keys: number };

const SLOTS = [0, 1, 2];
/** The driver encodes the requests for this many keys in advance. */
const KEYS_PER_FILL = 250_000;
const KEYS_PER_PIPELINE = 100;
/** The loaded keys have a TTL, like sessions, but it outlasts the run. */
const LOADED_TTL_SECONDS = 365 * 86_400;
const SHORT_ABSENCE_HOURS = 6;
const LONG_ABSENCE_DAYS = 3;
const OUTAGE_DAYS = 3;
/** How late the leader may purge tombstones. */
const PURGE_MS_MAX = 15_000;
/** The leader counts as purging once it keeps fewer than this share of the tombstones. */
const KEPT_SHARE = 0.75;
/** The lower limit of TOMBSTONE_MAX_AGE, per key. */
const AGE_MS_PER_KEY = 0.008;
/** A rebuild that has begun this often is not going to finish. */
const REBUILD_ATTEMPTS_MAX = 4;

export class LongRun {
  readonly #session: Session;
  readonly #options: RunOptions;
  readonly #group: Group;
  readonly #traffic: Traffic;
  readonly #monitor: Monitor;
  readonly #record: RunRecord;

  private constructor(parts: {
    readonly session: Session;
    readonly options: RunOptions;
    readonly group: Group;
    readonly traffic: Traffic;
    readonly monitor: Monitor;
    readonly record: RunRecord;
  }) {
    this.#session = parts.session;
    this.#options = parts.options;
    this.#group = parts.group;
    this.#traffic = parts.traffic;
    this.#monitor = parts.monitor;
    this.#record = parts.record;
  }

  /** Adds its record as soon as it begins, so that a failure loses no measurement. */
  static async run(session: Session, options: RunOptions, records: RunRecord[]): Promise<void> {
    const name = `${count(options.keys)} keys`;
    const onDisk = options.storage === "disk";
    const settings: Record<string, string> = { TOMBSTONE_MAX_AGE: `${tombstoneAgeMs(options)}ms` };
    await using deployment = await session.deploy(name, (at) =>
      startKvnode({
        ...at,
        followers: 2,
        quorum: 1,
        resp: true,
        onDisk,
        numbered: true,
        failoverTimeout: `${options.failoverMs}ms`,
        settingsOf: () => ({ ...settings, LOG_LEVEL: "info" }),
      }),
    );
    const { group } = deployment;
    const sizes = await load(session, deployment, options);
    using monitor = new Monitor(group, options.dayMs);
    using traffic = new Traffic(deployment, options);
    session.signal.addEventListener("abort", () => traffic[Symbol.dispose]());
    const { samples, stallsMs } = monitor;
    const record: RunRecord = { ...sizes, samples, stallsMs, times: [], work: {} };
    records.push(record);
    const run = new LongRun({ session, options, group, traffic, monitor, record });
    const failures: string[] = [];
    try {
      for (let week = 1; week <= options.weeks; week++) await run.#week(week);
      monitor.phase = RECOVERY;
      // A restart takes real time. With the scaled age, it would end in a rebuild at large sizes.
      delete settings.TOMBSTONE_MAX_AGE;
      if (onDisk) await run.#outage();
      for (let left = options.kills; left > 0; left--) await run.#killLeader(!onDisk || left === 1);
      await run.#compare();
    } catch (error) {
      if (!(error instanceof BenchError)) throw error;
      failures.push(error.message);
    }
    record.work.sessions = traffic.sessions.started;
    record.work.increments = traffic.counter.count;
    record.work.locks = traffic.lock.count;
    for (const text of [...traffic.violations, ...failures]) {
      session.results.errors.push(`${name}: ${text}`);
    }
  }

  /** Each node is away for some hours, and one of them for days. */
  async #week(week: number): Promise<void> {
    const { dayMs } = this.#options;
    this.#monitor.phase = weekName(week);
    await this.#sleep((7 - LONG_ABSENCE_DAYS - SLOTS.length) * dayMs);
    const { slot: leader } = await this.#group.findLeader();
    const rebuilds = this.#record.times.filter(({ what }) => what === "rebuild");
    // At large sizes, one rebuild takes longer than all the weeks.
    if (rebuilds.some(({ seconds }) => 1_000 * seconds > 7 * dayMs)) {
      await this.#sleep(LONG_ABSENCE_DAYS * dayMs);
    } else {
      await this.#longAbsence((leader + week) % SLOTS.length);
    }
    for (const slot of SLOTS) {
      const dayEndsMs = performance.now() + dayMs;
      await this.#whileAway(slot, () => this.#sleep(SHORT_ABSENCE_HOURS * this.#traffic.hourMs));
      await this.#traffic.audit(slot);
      await this.#sleep(dayEndsMs - performance.now());
    }
  }

  async #longAbsence(slot: number): Promise<void> {
    const group = this.#group;
    const snapshots = async () =>
      (await Metrics.of(group.addressOf(slot))).sum("kvnode_events_total", '"follower.stale"');
    const before = await snapshots();
    await this.#whileAway(slot, () => this.#untilPurged());
    const caughtUp = this.#time("rebuild", () => this.#traffic.caughtUp(slot));
    let attempts = 0;
    for (let done = false; !done; attempts = (await snapshots()) - before) {
      if (attempts >= REBUILD_ATTEMPTS_MAX) {
        throw new BenchError(`The rebuild of node${slot} keeps starting again; raise --day-ms.`);
      }
      done = await Promise.race([caughtUp.then(() => true), Bun.sleep(1_000).then(() => false)]);
    }
    // Its socket buffers may have held all that it missed.
    if (attempts === 0) this.#record.times.pop();
    await this.#traffic.audit(slot);
  }

  async #whileAway(slot: number, wait: () => Promise<void>): Promise<void> {
    this.#group.pause(slot);
    await wait();
    this.#monitor.excuse(slot);
    this.#group.resume(slot);
  }

  /** Waits for days, and until the leader has dropped tombstones that the absent node lacks. */
  async #untilPurged(): Promise<void> {
    const { sessions } = this.#traffic;
    const before = sessions.started;
    const { dayMs, failoverMs } = this.#options;
    // Until its link is closed, a frozen node still receives deletes.
    const staleMs = failoverMs + tombstoneAgeMs(this.#options) + 1_000;
    await this.#sleep(Math.max(LONG_ABSENCE_DAYS * dayMs, staleMs));
    const deadlineMs =
      performance.now() + tombstoneAgeMs(this.#options) / KEPT_SHARE + PURGE_MS_MAX;
    for (; ; await this.#sleep(100)) {
      const tombstones = (await this.#group.findLeader()).tombstones ?? Number.NaN;
      const ended = sessions.started - before;
      if (tombstones < KEPT_SHARE * ended) return;
      if (performance.now() < deadlineMs && !Number.isNaN(tombstones)) continue;
      const found = Number.isNaN(tombstones) ? "an unreported number" : count(tombstones);
      const detail = `${found} after ${count(ended)} sessions`;
      return this.#traffic.violated("Tombstones accumulate while a node is away", detail);
    }
  }

  /** All nodes lose power, and sessions expire before it returns. */
  async #outage(): Promise<void> {
    await this.#group.kill(SLOTS);
    await this.#sleep(OUTAGE_DAYS * this.#options.dayMs);
    await this.#time("outage", async () => {
      this.#group.launch(SLOTS);
      await Promise.all(SLOTS.map((slot) => this.#traffic.caughtUp(slot)));
    });
    for (const slot of SLOTS) await this.#traffic.audit(slot);
  }

  async #killLeader(losesData: boolean): Promise<void> {
    const group = this.#group;
    await group.synced();
    const { slot } = await group.findLeader();
    await this.#time("failover", async () => {
      // The signal is sent synchronously, so this node acknowledges no write that is sent later.
      const killed = group.kill([slot]);
      let recovered = false;
      void this.#traffic.recovered().then(() => (recovered = true));
      await group.until("a write after the kill", async () => recovered, { intervalMs: 2 });
      await killed;
    });
    await this.#sleep(SHORT_ABSENCE_HOURS * this.#traffic.hourMs);
    if (losesData) await group.removeDisks([slot]);
    await this.#time(losesData ? "empty" : "restart", () => {
      group.launch([slot]);
      return this.#traffic.caughtUp(slot);
    });
    await this.#traffic.audit(slot);
  }

  async #compare(): Promise<void> {
    const traffic = this.#traffic;
    await traffic.finish();
    for (const slot of SLOTS) await traffic.audit(slot);
    await this.#group.equal();
    const { keys, slot } = await this.#group.findLeader();
    const others = (await listKeys(this.#group.addressOf(slot), OWN_PREFIX)).length;
    if (keys - others !== this.#record.keys) {
      traffic.violated("The number of loaded keys has changed", `${count(keys - others)} are left`);
    }
  }

  async #time(what: Timed, work: () => Promise<void>): Promise<void> {
    const startedMs = performance.now();
    await work();
    this.#session.signal.throwIfAborted();
    if (this.#traffic.closed) return;
    const seconds = (performance.now() - startedMs) / 1_000;
    this.#record.times.push({ what, seconds });
    const where = `${count(this.#options.keys)} keys, ${this.#monitor.phase}`;
    console.error(`${where}: ${what} ${seconds.toFixed(2)} s`);
  }

  async #sleep(ms: number): Promise<void> {
    this.#session.signal.throwIfAborted();
    await Bun.sleep(Math.max(0, ms));
  }
}

/** A day, or more for many keys, so that the stalls of a large node do not make it stale. */
function tombstoneAgeMs({ dayMs, keys }: RunOptions): number {
  return Math.ceil(Math.max(dayMs, keys * AGE_MS_PER_KEY));
}

/** Writes the keys, and returns their number and what they cost on the largest node. */
async function load(session: Session, deployment: KvnodeDeployment, options: RunOptions) {
  const { group } = deployment;
  const emptyBytes = max(group.processIds.map(residentBytes));
  const { slot } = await group.findLeader();
  const connect: typeof deployment.connect = async (point) => ({
    ...(await deployment.connect(point)),
    targets: deployment.targets.slice(slot, slot + 1),
  });
  console.error(`${count(options.keys)} keys: loading`);
  for (let firstKey = 0; firstKey < options.keys; firstKey += KEYS_PER_FILL) {
    const point = {
      workload: "session-writes",
      connections: 1,
      ttlSeconds: LOADED_TTL_SECONDS,
      firstKey,
      keys: Math.min(KEYS_PER_FILL, options.keys - firstKey),
      valueBytes: options.valueBytes,
      pipeline: KEYS_PER_PIPELINE,
      json: false,
    } as const;
    await session.fill({ system: "kvnode", deployment: { ...deployment, connect }, point });
  }
  await group.synced();
  return {
    keys: options.keys,
    usedBytes: (await group.findLeader()).memory?.usedBytes ?? Number.NaN,
    addedBytes: max(group.processIds.map(residentBytes)) - emptyBytes,
    diskBytes: max(SLOTS.map((each) => diskBytesOf(group.directoryOf(each)))),
  };
}
