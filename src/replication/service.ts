/**
 * Implements KvService for a node with one group. It checks the role and delegates to the group.
 */

import type {
  KvService,
  LabConfig,
  ListPage,
  NodeCounters,
  Readiness,
  ReadLevel,
  RemoveAnswer,
  WriteAnswer,
} from "../api/service.ts";
import type { FollowerStatus, NodeStatus } from "../api/status.ts";
import type {
  InDoubtRequest,
  Settled,
  Transaction,
  TransactionAnswer,
} from "../api/transaction.ts";
import type { Watch, WatchOptions } from "../api/watch.ts";
import type { WriteTrace } from "../api/write-trace.ts";
import { KvError } from "../base/errors.ts";
import { isSamePlace } from "../base/loopback.ts";
import { generationOf } from "../entries/epoch.ts";
import type { ExpiryStats } from "../entries/expiry-totals.ts";
import type { ValueBytes } from "../entries/packed-entry.ts";
import type { ListOptions } from "../entries/replica.ts";
import type { ReadEntry } from "../entries/sealed-value.ts";
import { formatVersion, type Version } from "../entries/version.ts";
import { whyLeaderless } from "./follower/leaderless.ts";
import type { Group } from "./group.ts";
import type { GroupLeader } from "./leader/group-leader.ts";
import type { Node } from "./node.ts";
import { cutOffError } from "./watching/contact.ts";

/** The longest simulated delay. A larger value is probably a mistake in the unit. */
export const DELAY_MS_MAX = 60_000;

export class NodeService implements KvService {
  readonly nodeId: string;
  readonly #node: Node;
  readonly #group: Group;

  constructor(node: Node) {
    this.#node = node;
    this.#group = node.group;
    this.nodeId = node.settings.nodeId;
  }

  write(key: string, value: string): Promise<WriteAnswer> {
    return this.#writableLeader().write(key, value);
  }

  transact(transaction: Transaction): Promise<TransactionAnswer> {
    return this.#writableLeader().transact(transaction);
  }

  async holds(_key: string, version: Version): Promise<void> {
    const { replicationTimeoutMs } = this.#node.settings;
    if (!(await this.#group.holds(version, replicationTimeoutMs))) {
      throw behind(version, replicationTimeoutMs);
    }
  }

  watch(options: WatchOptions): Watch {
    this.#checkReadable();
    if (options.requireLeader && this.#group.cutOff) {
      throw cutOffError();
    }
    return this.#group.watch(options);
  }

  async moment(): Promise<Watch> {
    // A leader that was deposed without noticing would lack the writes acknowledged since.
    await this.#leader().readLinearizable("");
    return this.watch({ prefix: "", after: undefined });
  }

  settle(request: InDoubtRequest): Promise<Settled> {
    return this.#writableLeader().settle(request);
  }

  async remove(key: string): Promise<RemoveAnswer> {
    for (;;) {
      const leader = this.#writableLeader();
      const current = leader.replica.get(key);
      if (current?.value !== undefined) {
        return leader.remove(key);
      }
      const entry = await leader.readLinearizable(key);
      if (entry?.value === undefined) {
        return { existed: false, entry, acks: 0, required: 0 };
      }
    }
  }

  readLocal(key: string): ReadEntry | undefined {
    this.#checkReadable();
    return this.#group.read(key);
  }

  peekLocal(key: string): ValueBytes | undefined {
    this.#checkReadable();
    return this.#group.peek(key);
  }

  readLinearizable(key: string): Promise<ReadEntry | undefined> {
    return this.#leader().readLinearizable(key);
  }

  list(options: ListOptions): ListPage | Promise<ListPage> {
    this.#checkReadable();
    const found = this.#group.list({ ...options, limit: options.limit + 1 });
    const page = found.slice(0, options.limit);
    const next = found.length > page.length ? (page[page.length - 1]?.key ?? null) : null;
    return { items: [...this.#group.readAll(page)], next };
  }

  entries(): Iterable<ReadEntry> {
    this.#checkReadable();
    return this.#group.readAll(this.#group.replica.live());
  }

  status(): NodeStatus {
    const { settings, lab, durable } = this.#node;
    const group = this.#group;
    const { leader, record } = group;
    const { core } = group.follower;
    return {
      node: settings.nodeId,
      role: group.role,
      leader: group.leaderAddress,
      epoch: generationOf(leader?.epoch ?? core.summary.synced),
      synced: leader !== undefined || core.synced,
      watermark: leader?.sequence ?? core.summary.watermark,
      commitWatermark: leader?.commitWatermark ?? core.commitWatermark,
      writeQuorum: this.#writeQuorum() ?? null,
      minDelayMs: lab.minDelayMs,
      maxDelayMs: lab.maxDelayMs,
      keys: group.replica.keys,
      followers: leader === undefined ? [] : this.#followers(leader),
      blank: group.blank,
      durable,
      promised: generationOf(record.promised),
      members: record.identity?.members ?? [],
      possibleLoss: group.possibleLoss,
      automaticFailover: settings.failoverMs !== undefined,
      storageFailed: this.#node.journal.failure !== undefined,
    };
  }

  expiryStats(): readonly ExpiryStats[] {
    return [this.#group.expiryStats];
  }

  get readLevel(): ReadLevel | undefined {
    return this.#node.settings.readLevel;
  }

  get warning(): string | undefined {
    return this.#node.warning;
  }

  counters(): NodeCounters {
    const { leader, elections, deposed, record, pendingLosses } = this.#group;
    return {
      elections,
      fenced: deposed,
      syncedEpoch: generationOf(record.synced),
      pendingWrites: leader?.pendingCount ?? 0,
      pendingBytes: leader?.pendingBytes ?? 0,
      pendingLosses,
    };
  }

  traceWrite(): WriteTrace | undefined {
    return this.#leader().traceWrite(this.nodeId);
  }

  config(): LabConfig {
    const writeQuorum = this.#writeQuorum() ?? this.#node.settings.writeQuorum;
    return { ...this.#node.lab, writeQuorum };
  }

  async configure(
    change: Partial<LabConfig>,
    { force }: { readonly force: boolean } = { force: false },
  ): Promise<LabConfig> {
    const { lab } = this.#node;
    const group = this.#group;
    const leader = this.#leader();
    const wanted = { ...this.config(), ...change };
    const followers = (group.record.identity?.members.length ?? 1) - 1;
    if (!isWhole(wanted.writeQuorum) || wanted.writeQuorum > followers) {
      throw invalid(
        "writeQuorum",
        `writeQuorum must be a whole number from 0 to ${followers}, the number of followers.`,
      );
    }
    checkDelays(wanted);
    if (change.writeQuorum !== undefined) {
      await leader.changeQuorum(wanted.writeQuorum, force);
    }
    lab.minDelayMs = wanted.minDelayMs;
    lab.maxDelayMs = wanted.maxDelayMs;
    return this.config();
  }

  async promote(options: { readonly force: boolean }): Promise<void> {
    if (this.#node.stopping) {
      throw stopping();
    }
    const { failure } = this.#node.journal;
    if (failure !== undefined) {
      throw new KvError({
        code: "storage_failed",
        message:
          `${failure.message} A node cannot become leader without a working disk; promote ` +
          "another one.",
        outcome: "refused",
      });
    }
    await this.#group.promote(options);
  }

  *digest(): Generator<undefined, { keys: number; digest: string }> {
    const digest = yield* this.#group.replica.digesting();
    return { keys: digest.keys, digest: digest.toHex() };
  }

  readiness(): Readiness {
    const { journal } = this.#node;
    const group = this.#group;
    if (this.#node.stopping) {
      return { ready: false, reason: "This node is stopping.", error: "stopping" };
    }
    if (journal.failure !== undefined) {
      return { ready: false, reason: journal.failure.message, error: "storage_failed" };
    }
    const { leader } = group;
    if (leader !== undefined) {
      const { refusal } = leader;
      return refusal === undefined
        ? { ready: true }
        : { ready: false, reason: refusal.message, error: refusal.code };
    }
    if (group.follower.leadership === undefined) {
      const reason =
        this.#node.notMember ?? group.waitsFor?.message ?? whyLeaderless(this.#node.asFollower());
      return { ready: false, reason, error: "recovering" };
    }
    if (group.follower.core.synced) {
      return { ready: true };
    }
    const reason =
      "This node is catching up with its leader; reads here may miss recent writes until it " +
      "is done.";
    return { ready: false, reason, error: "recovering" };
  }

  async replicateManually(item: { key: string; value: string; version?: number }): Promise<void> {
    const group = this.#group;
    if (group.role !== "follower") {
      throw new KvError({
        code: "not_follower",
        message: "This node is the leader; only followers accept manually inserted entries.",
        outcome: "refused",
      });
    }
    await group.putManually(item);
  }

  #followers(leader: GroupLeader): FollowerStatus[] {
    const peers = this.#group.links?.peers ?? [];
    return peers.map((peer, index) => ({
      node: peer.peer?.node ?? peer.address,
      address: peer.address,
      ...leader.followerView(index),
    }));
  }

  /** The quorum that a write needs right now, which may differ from the target during a change. */
  #writeQuorum(): number | undefined {
    return this.#group.quorum?.writes;
  }

  #leader(): GroupLeader {
    const { leader } = this.#group;
    if (leader === undefined) {
      throw this.#whyNotLeading();
    }
    return leader;
  }

  #whyNotLeading(): KvError {
    const { leaderAddress, waitsFor, follower } = this.#group;
    if (waitsFor !== undefined) {
      return waitsFor;
    }
    const { notMember } = this.#node;
    if (notMember !== undefined) {
      return new KvError({ code: "not_leader", message: notMember, outcome: "refused" });
    }
    const { address } = this.#node.settings;
    if (leaderAddress !== null && isSamePlace(leaderAddress, address)) {
      return new KvError({
        code: "not_leader",
        message:
          `The leader advertises ${address}, which is this follower's address; set ADDRESS ` +
          "on the leader.",
        outcome: "refused",
      });
    }
    const advice =
      follower.leadership === undefined
        ? ` and has lost contact with its leader ${leaderAddress}; try again when there is a ` +
          "leader."
        : `; send the request to the leader at ${leaderAddress}.`;
    return new KvError({
      code: "not_leader",
      message:
        leaderAddress === null
          ? "This node is a follower and does not know a leader yet; try again when there is one."
          : `This node is a follower${advice}`,
      outcome: "refused",
      details: leaderAddress === null ? {} : { leader: leaderAddress },
    });
  }

  #writableLeader(): GroupLeader {
    const leader = this.#leader();
    if (this.#node.stopping) {
      throw stopping();
    }
    return leader;
  }

  #checkReadable(): void {
    const { journal } = this.#node;
    if (journal.failure !== undefined) {
      // Memory may be ahead of the disk, and a crash would lose entries that clients have read.
      throw new KvError({
        code: "storage_failed",
        message: `${journal.failure.message} Read from another node until that is fixed.`,
      });
    }
    const { leader, blank, replica, showsHalf } = this.#group;
    if (leader === undefined && blank && replica.keys === 0) {
      throw new KvError({
        code: "recovering",
        message:
          this.#node.notMember ??
          "This node has no data yet; read from another node, or try again when it has " +
            "caught up.",
      });
    }
    if (showsHalf) {
      throw new KvError({
        code: "recovering",
        message:
          "This node was restarted during catch-up and may hold half of a batch; read from " +
          "another node, or try again when it has caught up.",
      });
    }
  }
}

/** The error for a read that requires a newer version than this node has. */
export function behind(version: Version, timeoutMs: number): KvError {
  return new KvError({
    code: "recovering",
    message:
      `This node did not reach version ${formatVersion(version)} within ${timeoutMs} ms; ` +
      "read from another node, or try again soon.",
  });
}

/** The error of a node that has stopped accepting writes. */
export function stopping(): KvError {
  return new KvError({
    code: "stopping",
    message: "This node is stopping and accepts no more writes; try again when it is back.",
    outcome: "refused",
  });
}

/** Throws `invalid_request` for a delay that cannot be simulated. */
export function checkDelays(wanted: LabConfig): void {
  for (const field of ["minDelayMs", "maxDelayMs"] as const) {
    if (!(wanted[field] >= 0 && wanted[field] <= DELAY_MS_MAX)) {
      const name = field.slice(0, -2);
      throw invalid(name, `${name} must be a delay from 0ms to ${DELAY_MS_MAX / 1000}s.`);
    }
  }
  if (wanted.minDelayMs > wanted.maxDelayMs) {
    throw invalid("minDelay", "minDelay must not be greater than maxDelay.");
  }
}

function isWhole(value: unknown): boolean {
  return typeof value === "number" && Number.isInteger(value) && value >= 0;
}

/** Returns an `invalid_request` error that names the field. */
export function invalid(field: string, message: string): KvError {
  return new KvError({ code: "invalid_request", message, outcome: "refused", details: { field } });
}
