/**
 * One leader and its followers, each a process of the executable: they can be killed or stopped,
 * their disks can be removed, and they can come back.
 */
import { rm } from "node:fs/promises";
import { join } from "node:path";
import type { FollowerStatus, NodeStatus } from "../../src/api/status.ts";
import { toTarget } from "../load/load.ts";
import type { LoadProcess } from "../load/load-process.ts";
import type { LoadResult, LoadSpec } from "../load/load-spec.ts";
import type { LoadWatch } from "../load/run-load.ts";
import { BenchError } from "../runner/bench-error.ts";
import { freePorts, HOST, startNode } from "./node-process.ts";
import { Processes } from "./processes.ts";
import { fetchOptions, type Security } from "./security.ts";

const READY_MS_MAX = 120_000;
const CALL_MS_MAX = 1_000;
const DIGEST_MS_MAX = 60_000;

export interface GroupOptions {
  readonly followers: number;
  readonly writeQuorum: number;
  /** Of the simulated network; default: none. */
  readonly minDelayMs?: number;
  readonly maxDelayMs?: number;
  /** Where each node's log goes, a file a node. */
  readonly logDirectory: string;
  /** Names them node0, node1, …: for groups whose leader changes. */
  readonly numbered?: boolean;
  /** Each node's disk is a directory of its name in here; none: in memory. */
  readonly dataDirectory?: string | undefined;
  /** What the nodes run; default: as `nodeCommand` says. */
  readonly executable?: string;
  /** Default: plain HTTP, open to all. */
  readonly security?: Security | undefined;
  /** Further settings for the node in a slot. */
  readonly settingsOf?: (slot: number) => Readonly<Record<string, string>>;
  /** Further settings for the first leader alone; they override the others. */
  readonly leaderSettings?: Readonly<Record<string, string>>;
}

/** Nodes are known by their slot; slot 0 leads first. */
export class Group {
  /** URLs, by slot. */
  readonly addresses: readonly string[];
  readonly #options: GroupOptions;
  readonly #ports: readonly number[];
  readonly #processes: Processes;
  readonly [Symbol.asyncDispose] = () => this.stop();

  private constructor(options: GroupOptions) {
    this.#options = options;
    this.#ports = freePorts(options.followers + 1);
    this.#processes = new Processes(options.logDirectory);
    const scheme = options.security === undefined ? "http" : "https";
    this.addresses = this.#ports.map((port) => `${scheme}://${HOST}:${port}`);
  }

  /** Resolves when the leader is ready and every follower is synced. */
  static async start(options: GroupOptions): Promise<Group> {
    await using failed = new AsyncDisposableStack();
    const group = failed.use(new Group(options));
    await group.run(group.addresses.map((_, slot) => slot).reverse());
    await group.ready(0);
    await group.synced();
    failed.move();
    return group;
  }

  /** URL of the first leader. */
  get leader(): string {
    return this.addressOf(0);
  }

  get security(): Security | undefined {
    return this.#options.security;
  }

  get followers(): readonly string[] {
    return this.addresses.slice(1);
  }

  addressOf(slot: number): string {
    return this.addresses[slot] ?? "";
  }

  /** Slots whose process runs. */
  get running(): readonly number[] {
    const names = this.#processes.names;
    return this.addresses.flatMap((_, slot) => (names.includes(this.#nameOf(slot)) ? slot : []));
  }

  /** Of those that run, the first leader's first. */
  get processIds(): readonly number[] {
    return this.running.map((slot) => this.#processes.idOf(this.#nameOf(slot)));
  }

  /** Resolves when the node is fit to serve. */
  async ready(slot: number): Promise<void> {
    await this.#until("a node is ready", async () => {
      return (await this.#ask(this.addressOf(slot), "/ready")) !== undefined;
    });
  }

  /** Resolves when slot 0 leads and every other node is synced with it. */
  async synced(): Promise<void> {
    await this.#untilFollowers("are synced", ({ connected, synced }) => connected && synced);
  }

  /** Resolves when all nodes hold the same; nothing may be written meanwhile. */
  async equal(): Promise<void> {
    // A digest walks over every key and blocks the node meanwhile, so each node is asked once, when
    // nothing is under way any more.
    await this.#untilFollowers("are up to date", ({ connected, lagEntries }) => {
      return connected && lagEntries === 0;
    });
    const digests = new Set<string>();
    for (const node of this.addresses) {
      digests.add(JSON.stringify(await this.#ask(node, "/digest", DIGEST_MS_MAX)));
    }
    if (digests.size > 1) throw new BenchError(`The nodes differ: ${[...digests].join(" ")}`);
  }

  /** Throws BenchError with a node's own sentence where one has ended. */
  check(): Promise<void> {
    return this.#processes.check();
  }

  /** Loads the leader; throws BenchError where a node has ended. */
  async load(
    driver: LoadProcess,
    load: Omit<LoadSpec, "protocol" | "targets">,
    watch?: LoadWatch,
  ): Promise<LoadResult> {
    const targets = [toTarget(this.leader)];
    const seen = await driver.run({ protocol: { name: "kvnode" }, targets, ...load }, watch);
    await this.check();
    return seen;
  }

  /** kill -9, all at once; resolves when they have ended. */
  kill(slots: readonly number[]): Promise<void> {
    return this.#processes.kill(slots.map((slot) => this.#nameOf(slot)));
  }

  /** SIGTERM, and waits for their ends. */
  end(slots: readonly number[]): Promise<void> {
    return this.#processes.end(slots.map((slot) => this.#nameOf(slot)));
  }

  /** SIGSTOP: the node keeps its connections and does nothing. */
  pause(slot: number): void {
    this.#processes.signal(this.#nameOf(slot), "SIGSTOP");
  }

  /** SIGCONT. */
  resume(slot: number): void {
    this.#processes.signal(this.#nameOf(slot), "SIGCONT");
  }

  /** Removes what these nodes, which do not run, had on disk. */
  async removeDisks(slots: readonly number[]): Promise<void> {
    const { dataDirectory } = this.#options;
    if (dataDirectory === undefined) return;
    for (const slot of slots) {
      await rm(join(dataDirectory, this.#nameOf(slot)), { recursive: true, force: true });
    }
  }

  /** Starts these nodes and resolves when each of them answers. */
  async run(slots: readonly number[]): Promise<void> {
    await this.launch(slots);
    await this.#until("all nodes answer", async () => {
      const answers = await Promise.all(
        slots.map((slot) => this.#ask(this.addressOf(slot), "/health")),
      );
      return answers.every((answer) => answer !== undefined);
    });
  }

  /** Starts these nodes' processes. */
  async launch(slots: readonly number[]): Promise<void> {
    const { logDirectory, executable } = this.#options;
    for (const slot of slots) {
      const settings = this.#settings(slot);
      this.#processes.add(await startNode(this.#nameOf(slot), settings, logDirectory, executable));
    }
  }

  /** Ends every process. */
  stop(): Promise<void> {
    return this.#processes.stop();
  }

  #nameOf(slot: number): string {
    if (this.#options.numbered) return `node${slot}`;
    return slot === 0 ? "leader" : `follower${slot}`;
  }

  #settings(slot: number): Record<string, string> {
    const { writeQuorum, minDelayMs = 0, maxDelayMs = 0, dataDirectory } = this.#options;
    const leads = { ROLE: "leader", FOLLOWERS: this.followers.join(",") };
    return {
      ...this.security?.settings,
      PORT: String(this.#ports[slot]),
      WRITE_QUORUM: String(writeQuorum),
      MIN_DELAY: `${minDelayMs}ms`,
      MAX_DELAY: `${maxDelayMs}ms`,
      ...(dataDirectory === undefined ? {} : { DATA_DIR: join(dataDirectory, this.#nameOf(slot)) }),
      ...this.#options.settingsOf?.(slot),
      ...(slot === 0 ? { ...leads, ...this.#options.leaderSettings } : { ROLE: "follower" }),
    };
  }

  /** Resolves when this is so of every follower, as slot 0 sees them. */
  #untilFollowers(what: string, so: (follower: FollowerStatus) => boolean): Promise<void> {
    return this.#until(`the followers ${what}`, async () => {
      const status = await this.#ask(this.leader, "/status?data=false");
      const { followers = [] } = (status ?? {}) as Partial<NodeStatus>;
      return followers.filter(so).length === this.#options.followers;
    });
  }

  #until(what: string, so: () => Promise<boolean>): Promise<void> {
    return this.#processes.until(what, so, { msMax: READY_MS_MAX });
  }

  /** The JSON that a node answers with status 200; undefined for everything else. */
  async #ask(address: string, path: string, timeoutMs = CALL_MS_MAX): Promise<unknown> {
    try {
      const signal = AbortSignal.timeout(timeoutMs);
      const response = await fetch(address + path, { ...fetchOptions(this.security), signal });
      return response.ok ? await response.json() : undefined;
    } catch {
      return undefined;
    }
  }
}
