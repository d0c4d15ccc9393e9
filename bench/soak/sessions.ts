/**
 * Web sessions over the Redis protocol, and a model of which of them must exist. Sessions start in
 * cohorts, which share their pipelines. A cohort is used once, and then expires, is renewed and
 * expires, or logs out. Each step goes to a random node.
 */
import { Redis } from "ioredis";
import type { Target } from "../load/load-spec.ts";
import { valueFor } from "../load/workload.ts";
import { SESSION_PREFIX } from "./keys.ts";
import type { WorkloadHost } from "./workload-host.ts";

export const COHORT = 20;
const VALUE_BYTES = 100;
const TTL_HOURS = 8;
const LOGOUT_HOURS = 24;
/** A session that logs out never expires during the run, so it stays if its delete is lost. */
const LOGOUT_TTL_MS = 30 * 86_400_000;
/** A key may expire a second late, and each election may add to that. */
const LATE_MS_MAX = 3_000;
const TIMEOUT_MS = 3_000;
const RETRY_MS = 50;
/** The reply to PTTL for a key that does not exist. */
const ABSENT = -2;

type Command = readonly [name: string, ...args: (string | number)[]];

export class Sessions {
  /** The number of sessions that were acknowledged. */
  started = 0;
  readonly #traffic: WorkloadHost;
  readonly #clients: readonly Redis[];
  /**
   * By cohort, the time until which its sessions must exist. A cohort is removed once they must not
   * exist. One with an unanswered write stays, because that write may still arrive.
   */
  readonly #liveUntilMs = new Map<number, number>();
  #next = 0;

  constructor(traffic: WorkloadHost, targets: readonly Target[]) {
    this.#traffic = traffic;
    this.#clients = targets.map(({ hostname: host, port }) =>
      new Redis({
        host,
        port,
        commandTimeout: TIMEOUT_MS,
        retryStrategy: () => RETRY_MS,
        enableOfflineQueue: false,
        enableReadyCheck: false,
        maxRetriesPerRequest: 0,
        autoResendUnfulfilledCommands: false,
      }).on("error", () => {}),
    );
  }

  /** Runs one cohort from start to end. */
  async live(): Promise<void> {
    const cohort = this.#next++;
    const kind = (["expires", "renews", "logs out"] as const)[cohort % 3];
    const { hourMs } = this.#traffic;
    const ttlMs = kind === "logs out" ? LOGOUT_TTL_MS : Math.ceil(TTL_HOURS * hourMs);
    const value = valueFor(cohort, VALUE_BYTES);
    this.#liveUntilMs.set(cohort, 0);
    let sentMs = performance.now();
    let certain = (await this.#send(cohort, ["set", value, "PX", ttlMs])) !== undefined;
    let goneMs = performance.now() + ttlMs + LATE_MS_MAX;
    if (certain) {
      this.started += COHORT;
      this.#liveUntilMs.set(cohort, sentMs + ttlMs);
      this.#traffic.acknowledged(sentMs);
      await Bun.sleep((kind === "logs out" ? LOGOUT_HOURS : TTL_HOURS / 2) * hourMs);
      await this.#use(cohort, value);
    }
    if (kind === "logs out") {
      this.#liveUntilMs.set(cohort, 0);
      await this.#insist(cohort, ["del"]);
      goneMs = 0;
    } else if (kind === "renews" && certain) {
      sentMs = performance.now();
      const replies = await this.#send(cohort, ["pexpire", ttlMs]);
      if (replies?.every((reply) => reply === 1)) this.#liveUntilMs.set(cohort, sentMs + ttlMs);
      goneMs = performance.now() + ttlMs + LATE_MS_MAX;
      certain = replies !== undefined;
    }
    if (!certain) return;
    await Bun.sleep(Math.max(0, goneMs - performance.now()));
    const left = await this.#insist(cohort, ["pttl"]);
    if (left?.some((reply) => reply !== ABSENT)) {
      const what = kind === "logs out" ? "A deleted" : "An expired";
      this.#traffic.violated(`${what} session came back`, keyOf(cohort, 0));
    }
    this.#liveUntilMs.delete(cohort);
  }

  /** Checks a replica. `list` must return its session keys as of a moment after this call. */
  async audit(node: string, list: () => Promise<readonly string[]>): Promise<void> {
    const [before, next] = [new Map(this.#liveUntilMs), this.#next];
    const listed = Map.groupBy(await list(), (key) => Number(key.split(":")[1]));
    for (const [cohort, [key = ""]] of listed) {
      if (cohort >= next || before.has(cohort)) continue;
      this.#traffic.violated(`${node} has a session that had ended`, key);
    }
    for (const [cohort, untilMs] of before) {
      if (untilMs === 0 || !this.#mustExist(cohort)) continue;
      if (listed.get(cohort)?.length === COHORT) continue;
      this.#traffic.violated(`${node} lacks an acknowledged session`, keyOf(cohort, 0));
    }
  }

  close(): void {
    for (const client of this.#clients) client.disconnect();
  }

  /** A GET may be stale while there is no leader, so only PTTL decides whether a key exists. */
  async #use(cohort: number, value: string): Promise<void> {
    if ((await this.#send(cohort, ["get"]))?.some((reply) => reply !== null && reply !== value)) {
      this.#traffic.violated("A session has a wrong value", keyOf(cohort, 0));
    }
    if ((await this.#send(cohort, ["pttl"]))?.includes(ABSENT) && this.#mustExist(cohort)) {
      this.#traffic.violated("An acknowledged session was lost", keyOf(cohort, 0));
    }
  }

  #mustExist(cohort: number): boolean {
    return performance.now() < (this.#liveUntilMs.get(cohort) ?? 0);
  }

  async #insist(cohort: number, command: Command): Promise<unknown[] | undefined> {
    while (!this.#traffic.closed) {
      const replies = await this.#send(cohort, command);
      if (replies !== undefined) return replies;
      await this.#traffic.recovered();
    }
    return undefined;
  }

  /** Sends a command for each session of the cohort. Returns undefined if any of them fails. */
  async #send(cohort: number, [name, ...args]: Command): Promise<unknown[] | undefined> {
    const commands = Array.from({ length: COHORT }, (_, at) => [name, keyOf(cohort, at), ...args]);
    const replies = await this.#traffic.pick(this.#clients)?.pipeline(commands).exec();
    return replies?.every(([error]) => !error) ? replies.map(([, reply]) => reply) : undefined;
  }
}

function keyOf(cohort: number, index: number): string {
  return `${SESSION_PREFIX}${cohort}:${index}`;
}
