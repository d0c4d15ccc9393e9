/** A leader and its followers as real processes, which can be killed, paused and restarted. */
import { rm } from "node:fs/promises";
import { join } from "node:path";
import type { FollowerStatus, NodeStatus } from "#core/contracts/api/status.ts";
import { blockFilesIn } from "#core/storage/database/data-directory.ts";
import { findLeader } from "../../test/support/http/find-leader.ts";
import { freePorts, HOST } from "../../test/support/processes/free-port.ts";
import type { WaitOptions } from "../../test/support/runner/wait-until.ts";
import { BenchError } from "../runner/bench-error.ts";
import type { DelayingProxy } from "./delaying-proxy.ts";
import { Processes } from "./processes.ts";
import { fetchOptions, type Security } from "./security.ts";

const READY_MS_MAX = 120_000;
const CALL_MS_MAX = 1_000;
const DIGEST_MS_MAX = 60_000;

export interface GroupOptions {
  readonly followers: number;
  readonly writeQuorum: number;
  /** The simulated network delay; default: none. */
  readonly minDelayMs?: number;
  readonly maxDelayMs?: number;
  readonly logDirectory: string;
  /** Names the nodes node0, node1, and so on, which suits groups whose leader changes. */
  readonly numbered?: boolean;
  /** Starts equal members with this FAILOVER_TIMEOUT, so any of them may be the first leader. */
  readonly failoverTimeout?: string;
  /** Carries the traffic between the nodes; by default, they connect directly. */
  readonly proxy?: DelayingProxy | undefined;
  /** The parent of the nodes' data directories; undefined for in-memory nodes. */
  readonly dataDirectory?: string | undefined;
  /** Default: the result of `nodeCommand`. */
  readonly executable?: string;
  readonly security?: Security | undefined;
  /** Additional settings for the node in a slot. */
  readonly settingsOf?: (slot: number) => Readonly<Record<string, string>>;
  /** Additional settings for the first leader, which override all others. */
  readonly leaderSettings?: Readonly<Record<string, string>>;
}

/** Nodes are identified by slot. Without `failoverTimeout`, slot 0 is the first leader. */
export class Group {
  /** URLs, by slot. */
  readonly addresses: readonly string[];
  readonly #options: GroupOptions;
  readonly #ports: readonly number[];
  /** The URLs at which the nodes reach each other. */
  readonly #members: readonly string[];
  readonly #processes: Processes;
  readonly [Symbol.asyncDispose] = () => this.stop();

  private constructor(options: GroupOptions) {
    this.#options = options;
    this.#ports = freePorts(options.followers + 1);
    this.#processes = new Processes(options.logDirectory);
    const scheme = options.security === undefined ? "http" : "https";
    const urlOf = (port: number) => `${scheme}://${HOST}:${port}`;
    this.addresses = this.#ports.map(urlOf);
    this.#members = this.#ports.map((port) => urlOf(options.proxy?.open(port) ?? port));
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

  get followers(): readonly string[] {
    return this.addresses.slice(1);
  }

  addressOf(slot: number): string {
    return this.addresses[slot] ?? "";
  }

  /** The slots whose process is running. */
  get running(): readonly number[] {
    const names = this.#processes.names;
    return this.addresses.flatMap((_, slot) => (names.includes(this.#nameOf(slot)) ? slot : []));
  }

  /** URLs of the nodes that are running and not paused. */
  get active(): readonly string[] {
    return this.#awake.map((slot) => this.addressOf(slot));
  }

  get #awake(): readonly number[] {
    return this.running.filter((slot) => !this.#processes.processOf(this.#nameOf(slot)).isFrozen());
  }

  /** The IDs of the running processes, in slot order. */
  get processIds(): readonly number[] {
    return this.running.map((slot) => this.processIdOf(slot));
  }

  processIdOf(slot: number): number {
    return this.#processes.processOf(this.#nameOf(slot)).pid;
  }

  /** Undefined for in-memory nodes. */
  directoryOf(slot: number): string | undefined {
    const { dataDirectory } = this.#options;
    return dataDirectory === undefined ? undefined : join(dataDirectory, this.#nameOf(slot));
  }

  /** Undefined if the node does not respond. */
  async statusOf(slot: number): Promise<NodeStatus | undefined> {
    return (await this.#get(this.addressOf(slot), "/status?data=false")) as NodeStatus | undefined;
  }

  /** Waits until the node responds. */
  async countKeys(slot: number): Promise<number> {
    return (await this.until("a node's status", () => this.statusOf(slot))).keys;
  }

  /** Waits until an active node leads, and returns the one with the highest epoch. */
  findLeader(): Promise<NodeStatus & { readonly slot: number }> {
    return this.until("a leader", async () => {
      const found = await findLeader(this.#awake, (slot) => this.statusOf(slot));
      return found && { ...found.status, slot: found.node };
    });
  }

  /** Polls until the condition holds; throws BenchError on timeout or if a node exits. */
  until<Found>(what: string, condition: () => Promise<Found>, options?: WaitOptions) {
    return this.#processes.until(what, condition, { timeoutMs: READY_MS_MAX, ...options });
  }

  /** Waits until a node on disk has replaced its block file with rows. */
  async rowsWritten(slot: number): Promise<void> {
    const isGone = async () => blockFilesIn(this.directoryOf(slot) as string).length === 0;
    await this.until("the rows to be written", isGone);
  }

  async ready(slot: number): Promise<void> {
    await this.until("a node to be ready", async () => {
      return (await this.#get(this.addressOf(slot), "/ready")) !== undefined;
    });
  }

  /** Resolves when every follower is synced with the leader. */
  async synced(): Promise<void> {
    await this.#untilFollowers("to be synced", ({ connected, synced }) => connected && synced);
  }

  async upgraded(): Promise<void> {
    for (const slot of this.running) {
      const isUpgraded = async () => (await this.statusOf(slot))?.upgraded === true;
      await this.until("the group to enable its new features", isUpgraded);
    }
  }

  /** Waits for replication and throws BenchError if the nodes differ. Stop all writes first. */
  async equal(): Promise<void> {
    // A digest scans every key and blocks the node, so request it only once, after replication has
    // finished.
    await this.#untilFollowers("to catch up", ({ connected, lagEntries }) => {
      return connected && lagEntries === 0;
    });
    const digests = new Set<string>();
    for (const node of this.addresses) {
      digests.add(JSON.stringify(await this.#get(node, "/digest", DIGEST_MS_MAX)));
    }
    if (digests.size > 1) throw new BenchError(`The nodes differ: ${[...digests].join(" ")}`);
  }

  /** Throws BenchError if a node has exited. */
  check(): void {
    this.#processes.check();
  }

  /** Sends SIGKILL and waits for the nodes to exit. */
  kill(slots: readonly number[]): Promise<void> {
    return this.#processes.kill(slots.map((slot) => this.#nameOf(slot)));
  }

  /** Sends SIGTERM and waits for the nodes to exit. */
  async end(slots: readonly number[]): Promise<void> {
    await this.#processes.end(slots.map((slot) => this.#nameOf(slot)));
  }

  /** Sends SIGSTOP: the node keeps its connections open but does nothing. */
  pause(slot: number): void {
    this.#processes.freeze(this.#nameOf(slot));
  }

  resume(slot: number): void {
    this.#processes.thaw(this.#nameOf(slot));
  }

  /** Removes the data directories of these nodes, which must not be running. */
  async removeDisks(slots: readonly number[]): Promise<void> {
    for (const directory of slots.flatMap((slot) => this.directoryOf(slot) ?? [])) {
      await rm(directory, { recursive: true, force: true });
    }
  }

  /** Starts these nodes and resolves when all of them respond. */
  async run(slots: readonly number[]): Promise<void> {
    this.launch(slots);
    await this.until("all nodes to respond", async () => {
      const answers = await Promise.all(
        slots.map((slot) => this.#get(this.addressOf(slot), "/health")),
      );
      return answers.every((answer) => answer !== undefined);
    });
  }

  launch(slots: readonly number[]): void {
    for (const slot of slots) {
      this.#processes.startNode(this.#nameOf(slot), this.#settings(slot), this.#options.executable);
    }
  }

  stop(): Promise<void> {
    return this.#processes[Symbol.asyncDispose]();
  }

  #nameOf(slot: number): string {
    if (this.#options.numbered) return `node${slot}`;
    return slot === 0 ? "leader" : `follower${slot}`;
  }

  #settings(slot: number): Record<string, string> {
    const { writeQuorum, minDelayMs = 0, maxDelayMs = 0, failoverTimeout } = this.#options;
    const leads = { ROLE: "leader", FOLLOWERS: this.#members.slice(1).join(",") };
    const role = slot === 0 ? { ...leads, ...this.#options.leaderSettings } : { ROLE: "follower" };
    const directory = this.directoryOf(slot);
    return {
      ...this.#options.security?.settings,
      PORT: String(this.#ports[slot]),
      WRITE_QUORUM: String(writeQuorum),
      MIN_DELAY: `${minDelayMs}ms`,
      MAX_DELAY: `${maxDelayMs}ms`,
      ...(directory === undefined ? {} : { DATA_DIR: directory }),
      ...this.#options.settingsOf?.(slot),
      ...(failoverTimeout === undefined
        ? role
        : { FAILOVER_TIMEOUT: failoverTimeout, MEMBERS: this.#members.join(",") }),
      ...(this.#options.proxy && { ADDRESS: this.#members[slot] ?? "" }),
    };
  }

  async #untilFollowers(
    what: string,
    condition: (follower: FollowerStatus) => boolean,
  ): Promise<void> {
    await this.until(`the followers ${what}`, async () => {
      const elected = this.#options.failoverTimeout !== undefined;
      const { followers = [] } = (await (elected ? this.findLeader() : this.statusOf(0))) ?? {};
      return followers.filter(condition).length === this.#options.followers;
    });
  }

  /** Returns the JSON of a successful response, and otherwise undefined. */
  async #get(address: string, path: string, timeoutMs = CALL_MS_MAX): Promise<unknown> {
    try {
      const signal = AbortSignal.timeout(timeoutMs);
      const response = await fetch(address + path, {
        ...fetchOptions(this.#options.security),
        signal,
      });
      return response.ok ? await response.json() : undefined;
    } catch {
      return undefined;
    }
  }
}
