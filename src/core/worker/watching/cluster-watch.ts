/**
 * Watches a whole cluster, or some of its partitions, as if it were one group.
 *
 * Each partition is streamed in order from a worker with a replica. Events are passed on as they
 * arrive, each with a token that holds the position in every partition. If one partition can't
 * resume (it restarted empty, or the watcher was away too long), the whole watch resets. That is
 * rare, and clients know nothing about partitions.
 *
 * The watch is in a gap while any partition lags. If a gap makes no progress, this worker may be
 * the one that is cut off, so the watch ends and its client tries another worker.
 */
import {
  ALL,
  NOW,
  type ReplicaEvent,
  type ReplicaStart,
  type Watch,
  type WatchEvent,
  type WatchOptions,
} from "../../contracts/requests/watch.ts";
import { EventWaiter } from "../../watching/event-waiter.ts";
import { checkOf, formatClusterToken, NOWHERE, readClusterToken } from "./cluster-token.ts";
import { Lagging } from "./lagging.ts";
import { Sources, type SourcesOptions, type WatchProgress } from "./sources.ts";

/**
 * How long a lagging watch may make no progress before it ends. This is enough for a failover, or
 * to try each replica of a partition. A watch that can't be resumed yet (`fresh`) gets more time,
 * because its client would have to read everything again.
 */
const STALL_MS_MAX = { resumable: 15_000, fresh: 60_000 };

export interface ClusterWatchOptions extends Omit<SourcesOptions, keyof WatchOptions> {
  /** The watched partitions, which must be consecutive. */
  readonly partitions: readonly number[];
  /** Called once, when the watch ends. */
  readonly closed: () => void;
}

export class ClusterWatch implements Watch, WatchProgress {
  readonly #options: ClusterWatchOptions;
  readonly #exact: boolean;
  readonly #requireLeader: boolean;
  readonly #sources: Sources;
  /** For each partition, the sequence number up to which all commits have been sent. */
  readonly #positions = new Map<number, number>();
  readonly #historyIds = new Map<number, string>();
  /** The hash of all history IDs, once they are known or the client's token has supplied it. */
  #check: number | undefined;
  /** The partitions that have changes that are not sent yet. */
  readonly #behind: Lagging;
  /** Whether `caught-up` was sent and no gap has started since. */
  #live = false;
  /**
   * The partitions that have sent keys but can't be resumed. Losing the stream of such a partition
   * forces a reset.
   */
  readonly #begun = new Set<number>();
  /** How many replicas of each partition no longer have the history that the watcher needs. */
  readonly #forgotten = new Map<number, number>();
  /**
   * The partitions whose stream has sent its `begins` event. Another `begins` from such a partition
   * shows that a long scan is advancing.
   */
  readonly #streamed = new Set<number>();
  /** Where to start in a partition that has no position. */
  #start: typeof ALL | typeof NOW = ALL;
  /** Whether the watcher has received every key and now gets only changes. */
  #whole = false;
  #progressed = () => {};
  readonly #outgoing: WatchEvent[] = [];
  readonly #waiter = new EventWaiter<WatchEvent>();

  /** Throws `invalid_request` for a malformed token. */
  constructor(options: ClusterWatchOptions, asked: WatchOptions) {
    const { prefix, exact = false, requireLeader = false, after } = asked;
    this.#options = options;
    this.#exact = exact;
    this.#requireLeader = requireLeader;
    this.#behind = new Lagging(options.clock, this.#waiter.wake);
    this.#sources = new Sources({ ...options, prefix, exact, requireLeader }, this);
    this.#sources.woken = this.#waiter.wake;
    if (after === NOW) {
      this.#start = NOW;
    } else if (after !== undefined) {
      this.#resume(after);
    }
    this.#begin();
  }

  next(): Promise<readonly WatchEvent[]> {
    return this.#waiter.next(() => this.#take());
  }

  close(): void {
    if (this.#waiter.close()) {
      this.#sources.close();
      this.#behind.close();
      this.#options.closed();
    }
  }

  /** Sends `caught-up` again once everything that is committed by now has been sent. */
  catchUp(): void {
    if (!this.#waiter.closed) {
      this.#begin();
    }
  }

  startIn(partition: number): ReplicaStart {
    return this.#positions.get(partition) ?? this.#start;
  }

  isCaughtUp(partition: number): boolean {
    return !this.#behind.has(partition);
  }

  transferring(partitions: ReadonlySet<number>): void {
    const awaited = partitions.values().find((partition) => this.#behind.has(partition));
    if (awaited !== undefined) this.#received(awaited);
  }

  /** Sets a listener that is called whenever data arrives for a partition that still lags. */
  readonly onProgress = (listener: () => void): void => {
    this.#progressed = listener;
  };

  /**
   * Records that data has arrived for a partition. Only data for a lagging partition counts as
   * progress, because writes to other partitions would hide a stall.
   */
  #received(partition: number): void {
    this.#behind.advance(partition);
    if (this.#behind.has(partition)) this.#progressed();
  }

  #resume(after: string): void {
    const { partitions } = this.#options;
    const known = readClusterToken(after);
    this.#outgoing.push({ type: "catching-up" });
    if (known?.first !== partitions[0] || known?.positions.length !== partitions.length) {
      this.#outgoing.push({ type: "reset", token: NOWHERE });
      return;
    }
    this.#check = known.check;
    this.#whole = true;
    for (const [index, position] of known.positions.entries()) {
      this.#positions.set(known.first + index, position);
    }
  }

  #begin(): void {
    const { partitions } = this.#options;
    for (const partition of partitions) {
      this.#fallBehind(partition);
    }
    this.#sources.begin(partitions);
  }

  #fallBehind(partition: number): void {
    this.#behind.add(partition);
    if (this.#live) {
      this.#live = false;
      this.#outgoing.push({ type: "catching-up" });
    }
  }

  /** Sends `reset` and then every key, because the watcher's state may be wrong. */
  #reset(): void {
    this.#positions.clear();
    this.#historyIds.clear();
    this.#begun.clear();
    this.#forgotten.clear();
    this.#check = undefined;
    this.#whole = false;
    this.#start = ALL;
    this.#begin();
    this.#outgoing.push({ type: "reset", token: NOWHERE });
  }

  #take(): readonly WatchEvent[] {
    while (this.#outgoing.length === 0) {
      const received = this.#sources.take();
      if (received === undefined) {
        this.#endIfStalled();
        break;
      }
      for (const event of received) {
        if (!this.#handle(event)) {
          this.#reset();
          break;
        }
      }
    }
    return this.#outgoing.splice(0);
  }

  /**
   * Ends a stalled watch. Call it only when nothing is left to read, so that a slow reader is not
   * mistaken for a stall.
   */
  #endIfStalled(): void {
    const { resumable, fresh } = STALL_MS_MAX;
    const limitMs = this.#whole || this.#exact ? resumable : fresh;
    if (this.#requireLeader && this.#behind.isStalled(limitMs)) {
      this.close();
    }
  }

  /** Processes an event. Returns false if the watch must reset. */
  #handle(event: ReplicaEvent): boolean {
    const { partition } = event;
    switch (event.type) {
      case "begins":
        if (this.#streamed.has(partition)) this.#behind.advance(partition);
        this.#streamed.add(partition);
        this.#fallBehind(partition);
        return this.#isSameHistory(partition, event.life);
      case "gone":
        this.#streamed.delete(partition);
        this.#fallBehind(partition);
        return !this.#begun.has(partition);
      case "forgotten":
        this.#streamed.delete(partition);
        this.#fallBehind(partition);
        return !this.#begun.has(partition) && this.#mayAskOthers(partition);
      case "changes":
        this.#received(partition);
        this.#moveTo(partition, event.position);
        this.#outgoing.push({
          type: "changes",
          token: this.#token(),
          entries: event.entries,
          partition,
        });
        return true;
      case "caught-up":
        this.#moveTo(partition, event.position);
        this.#forgotten.delete(partition);
        if (!this.#exact) {
          this.#begun.delete(partition);
        }
        if (this.#behind.remove(partition)) {
          this.#live = true;
          this.#whole = true;
          this.#outgoing.push({ type: "caught-up", token: this.#token() });
        }
        return true;
    }
  }

  /**
   * Whether another replica is left to try, after one has forgotten deletes that the watcher needs.
   * A new replica has no record of past deletes, but an older one may.
   */
  #mayAskOthers(partition: number): boolean {
    const times = 1 + (this.#forgotten.get(partition) ?? 0);
    this.#forgotten.set(partition, times);
    return times < this.#options.workersWith(partition).length;
  }

  /**
   * Records a partition's position. A stream can't resume from position 0. A single-key watch can't
   * resume at all, because it starts from the key's current value at each worker.
   */
  #moveTo(partition: number, position: number): void {
    this.#positions.set(partition, position);
    if (position === 0 || this.#exact) {
      this.#begun.add(partition);
    } else {
      this.#begun.delete(partition);
    }
  }

  #isSameHistory(partition: number, historyId: string): boolean {
    const { partitions } = this.#options;
    if ((this.#historyIds.get(partition) ?? historyId) !== historyId) {
      return false;
    }
    this.#historyIds.set(partition, historyId);
    if (this.#historyIds.size < partitions.length) {
      return true;
    }
    const check = checkOf(partitions.map((each) => this.#historyIds.get(each) ?? ""));
    const isSame = (this.#check ?? check) === check;
    this.#check = check;
    return isSame;
  }

  #token(): string {
    if (!this.#whole || this.#check === undefined) {
      return NOWHERE;
    }
    const [first = 0] = this.#options.partitions;
    const positions = this.#options.partitions.map((each) => this.#positions.get(each) ?? 0);
    return formatClusterToken({ check: this.#check, first, positions });
  }
}
