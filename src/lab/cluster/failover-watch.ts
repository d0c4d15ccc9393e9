/** Watches a local group, and reports each new leader and how long writes were unavailable. */
import { colors, printLine } from "../../cli/output.ts";
import type { ChildNode } from "./child-node.ts";
import { PROBE_EVERY_MS, type Probed, probeWrites } from "./failover-probe.ts";

const POLL_MS = 100;

/** One observation of the group's leadership. */
export interface Leadership {
  /** The ID of the leader, if it accepts writes. */
  readonly leader: string | undefined;
  /** The ID of the designated leader, even if it is not ready yet. */
  readonly named: string | undefined;
  readonly generation: number | undefined;
  /** If the known leader is unresponsive, a phrase for when that started. */
  readonly silentSince: string | undefined;
  /** A phrase that explains why the known leader was replaced. */
  readonly why: string;
}

/** Observes the leadership. `known` is the last leader's ID. Undefined if nothing responded. */
export type LeaderFinder = (known: string | undefined) => Promise<Leadership | undefined>;

export interface FailoverWatchOptions {
  readonly findLeader: LeaderFinder;
  /** The current process of each node that can become leader. */
  readonly nodes: () => readonly ChildNode[];
  readonly stopped: () => boolean;
}

export class FailoverWatch {
  readonly #options: FailoverWatchOptions;
  /** The ID of the last known leader. */
  #leader: string | undefined;
  #probing = false;
  /** The processes that are being watched for an exit. */
  readonly #watched = new Set<ChildNode>();

  constructor(options: FailoverWatchOptions) {
    this.#options = options;
  }

  /** The ID of the last known leader. */
  get leader(): string | undefined {
    return this.#leader;
  }

  /** Resolves with the ID of the first leader, and keeps watching in the background. */
  async start(): Promise<string | undefined> {
    while (this.#leader === undefined && !this.#options.stopped()) {
      this.#leader = (await this.#look())?.leader;
      await Bun.sleep(POLL_MS);
    }
    void this.#watchStatus();
    return this.#leader;
  }

  async #watchStatus(): Promise<void> {
    for (; !this.#options.stopped(); await Bun.sleep(POLL_MS)) {
      const now = await this.#look();
      if (this.#probing || now === undefined || this.#leader === undefined) continue;
      const { leader = this.#leader, silentSince, why } = now;
      if (leader !== this.#leader) {
        printLine(
          `${colors.green(leader)} is now the leader${this.#describeLeader(leader, now)}: ${why}.`,
        );
        this.#leader = leader;
      } else if (silentSince !== undefined) {
        await this.#measure(this.#leader, silentSince);
      }
    }
  }

  /** A process exit is visible here at once, long before the other nodes detect it. */
  async #watchEnd(node: ChildNode): Promise<void> {
    await node.ended;
    this.#watched.delete(node);
    const { id } = node.plan;
    if (this.#options.stopped() || id !== this.#leader || this.#probing) return;
    await this.#measure(id, `the exit of ${id}`);
  }

  /** Measures the outage from now on and prints the result. */
  async #measure(before: string, since: string): Promise<void> {
    this.#probing = true;
    const probed = await probeWrites(() => this.#otherNode(before), this.#options.stopped);
    if (!this.#options.stopped()) await this.#announce(before, since, probed);
    this.#probing = false;
  }

  async #announce(before: string, since: string, { ms, tries, through }: Probed): Promise<void> {
    let now: Leadership | undefined;
    while (now === undefined && !this.#options.stopped()) now = await this.#look();
    // A write was acknowledged, so the designated node leads even if the status lags behind.
    const leader = now?.named;
    // The leader was only briefly unresponsive, or restarted before a failover.
    if (leader === undefined || leader === before) return;
    this.#leader = leader;
    printLine(
      `${colors.green(leader)} is now the leader${this.#describeLeader(leader, now)}: ` +
        `${colors.bold(`${(ms / 1000).toFixed(2)} s without writes`)}, from ${since} until ` +
        `${through} acknowledged a write (${tries} attempts, one every ${PROBE_EVERY_MS} ms).`,
    );
  }

  /** Formats the leader's process ID and generation, if they are known. */
  #describeLeader(leader: string, now: Leadership | undefined): string {
    const child = this.#options.nodes().find(({ plan }) => plan.id === leader);
    const parts = [
      ...(child?.running ? [`process ${child.pid}`] : []),
      ...(now?.generation === undefined ? [] : [`generation ${now.generation}`]),
    ];
    return parts.length === 0 ? "" : ` (${parts.join(", ")})`;
  }

  #otherNode(leader: string): { id: string; address: string } | undefined {
    const others = this.#options.nodes().filter(({ plan }) => plan.id !== leader);
    return others.find(({ running, frozen }) => running && !frozen)?.plan;
  }

  /** Also starts watching any process that was restarted since the last call. */
  #look(): Promise<Leadership | undefined> {
    for (const node of this.#options.nodes()) {
      if (this.#watched.has(node) || !node.running) continue;
      this.#watched.add(node);
      void this.#watchEnd(node);
    }
    return this.#options.findLeader(this.#leader);
  }
}
