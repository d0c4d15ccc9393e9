/** Watches the lab's one group: says who leads, and how long nobody could write. */
import { colors, printLine } from "../../cli/output.ts";
import type { ChildNode } from "./child-node.ts";
import { PROBE_EVERY_MS, type Probed, probeWrites } from "./failover-probe.ts";

const POLL_MS = 100;

/** Who leads, as far as it can be seen. */
export interface Sight {
  /** The id of who leads and takes writes. */
  readonly leader: string | undefined;
  /** The id of who is to lead, ready or not. */
  readonly named: string | undefined;
  readonly generation: number | undefined;
  /** Of the known leader: since when it has not been heard as it should, in words. */
  readonly silentSince: string | undefined;
  /** Why the known leader leads no more, in words. */
  readonly why: string;
}

/** Looks who leads; `known` is the last leader's id. Undefined where nobody could say. */
export type Scout = (known: string | undefined) => Promise<Sight | undefined>;

export interface FailoverWatchOptions {
  readonly scout: Scout;
  /** The newest process of each node that may lead. */
  readonly nodes: () => readonly ChildNode[];
  readonly stopped: () => boolean;
}

export class FailoverWatch {
  readonly #options: FailoverWatchOptions;
  /** The id of the last leader. */
  #leader: string | undefined;
  #probing = false;
  /** Processes whose end it waits for. */
  readonly #watched = new Set<ChildNode>();

  constructor(options: FailoverWatchOptions) {
    this.#options = options;
  }

  /** The id of who led last, as far as this has seen. */
  get leader(): string | undefined {
    return this.#leader;
  }

  /** Resolves with the id of whoever leads first, and goes on watching. */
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
        printLine(`${colors.green(leader)} leads now${this.#whereabouts(leader, now)}: ${why}.`);
        this.#leader = leader;
      } else if (silentSince !== undefined) {
        await this.#measure(this.#leader, silentSince);
      }
    }
  }

  /** The end of a process is seen at once, long before anybody misses it. */
  async #watchEnd(node: ChildNode): Promise<void> {
    await node.ended;
    this.#watched.delete(node);
    const { id } = node.plan;
    if (this.#options.stopped() || id !== this.#leader || this.#probing) return;
    await this.#measure(id, `the end of ${id}'s process`);
  }

  /** Measures from now on, and says what came of it. */
  async #measure(before: string, since: string): Promise<void> {
    this.#probing = true;
    const probed = await probeWrites(() => this.#someoneElse(before), this.#options.stopped);
    if (!this.#options.stopped()) await this.#announce(before, since, probed);
    this.#probing = false;
  }

  async #announce(before: string, since: string, { ms, tries, through }: Probed): Promise<void> {
    let now: Sight | undefined;
    while (now === undefined && !this.#options.stopped()) now = await this.#look();
    // Who has acknowledged leads by now, even if that was not heard yet.
    const leader = now?.named;
    // It had only been silent for a while, or was started again before it was missed.
    if (leader === undefined || leader === before) return;
    this.#leader = leader;
    printLine(
      `${colors.green(leader)} leads now${this.#whereabouts(leader, now)}: ` +
        `${colors.bold(`${(ms / 1000).toFixed(2)} s without writes`)}, from ${since} until ` +
        `${through} had a write acknowledged; one was tried every ${PROBE_EVERY_MS} ms, ` +
        `${tries} in all.`,
    );
  }

  /** Process and generation, as far as they are known. */
  #whereabouts(leader: string, now: Sight | undefined): string {
    const child = this.#options.nodes().find(({ plan }) => plan.id === leader);
    const parts = [
      ...(child?.running ? [`process ${child.pid}`] : []),
      ...(now?.generation === undefined ? [] : [`generation ${now.generation}`]),
    ];
    return parts.length === 0 ? "" : ` (${parts.join(", ")})`;
  }

  #someoneElse(leader: string): { id: string; address: string } | undefined {
    const others = this.#options.nodes().filter(({ plan }) => plan.id !== leader);
    return others.find(({ running, frozen }) => running && !frozen)?.plan;
  }

  /** Nodes may have been started again since the last look. */
  #look(): Promise<Sight | undefined> {
    for (const node of this.#options.nodes()) {
      if (this.#watched.has(node) || !node.running) continue;
      this.#watched.add(node);
      void this.#watchEnd(node);
    }
    return this.#options.scout(this.#leader);
  }
}
