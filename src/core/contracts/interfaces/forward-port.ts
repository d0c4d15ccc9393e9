/**
 * The interface for forwarding a request to another node, which handles it without forwarding it
 * again. This layer never retries: the caller decides whether a retry is safe.
 */

import type { KvError } from "#base/errors.ts";
import type { Entry } from "../../entries/formats/entry.ts";
import type { ListOptions } from "../../entries/replica.ts";
import type { Held, HoldCall } from "../api/hold.ts";
import type { DeletedBatch, DeleteStep, UsagePage, UsageStep } from "../requests/prefixes.ts";
import type { Receipt } from "../requests/retry-id.ts";
import type {
  InDoubtRequest,
  Settlement,
  Transaction,
  TransactionAnswer,
} from "../requests/transaction.ts";
import type { Wait, WaitAnswer, Waiting } from "../requests/wait.ts";
import type { ReplicasWatch, ReplicasWatchOptions } from "../requests/watch.ts";
import type {
  ConfigureOptions,
  CurrentConfig,
  FoundEntry,
  LabConfig,
  ListPage,
  ReadLevel,
} from "./service.ts";

/** The path for links and handshakes between nodes. */
export const PEER_PATH = "/peer";
/** A request to PEER_PATH with this header asks the server to identify itself. */
export const IDENTIFY_HEADER = "x-kvnode-identify";
/**
 * A request to PEER_PATH with this header reports that the named node is making progress with a
 * long command, and is not frozen.
 */
export const PROGRESS_HEADER = "x-kvnode-progress";

/** Extra time to wait for the leader's response, whose error is more precise than a timeout. */
export const FORWARD_MARGIN_MS = 500;

/** Marks a request forwarded by another node. Its value is the sender's ID. */
export const FORWARDED_HEADER = "x-kvnode-forwarded";

/**
 * The header with the ID of the sender's cluster or group. A node with another ID refuses the
 * request.
 */
export const CLUSTER_HEADER = "x-kvnode-cluster-id";

/** Returns the FORWARDED_HEADER for this node, and the CLUSTER_HEADER if it has a `storeId`. */
export function forwardedBy(nodeId: string, storeId?: string): Record<string, string> {
  const sender = { [FORWARDED_HEADER]: encodeURIComponent(nodeId) };
  return storeId === undefined ? sender : { ...sender, [CLUSTER_HEADER]: storeId };
}

/** The result of forwarding a request. */
export type Sent<T> =
  | { readonly kind: "answer"; readonly answer: T }
  /** The other node returned an error, whose outcome is authoritative. */
  | { readonly kind: "error"; readonly error: KvError }
  /** Nothing was sent: the connection was refused or timed out. */
  | { readonly kind: "unsent" }
  /** The request was at least partly sent but got no response, so it may have been applied. */
  | { readonly kind: "lost" };

export interface CallSender {
  /**
   * Whether to withdraw the request. It is asked just before the request leaves this node, and
   * `true` ends the request as `unsent`.
   */
  withdraws(): boolean;
  /**
   * Whether the request's client has left. It is asked while the request has no reply, and on
   * `true` the leader is told not to start the request.
   */
  isUnwanted(nowMs: number): boolean;
}

/**
 * The result of forwarding a blocking command. If the command is `lost`, `heardAtMs` is the last
 * time at which the other node was known to have it blocked.
 */
export type SentWait =
  | Exclude<Sent<WaitAnswer>, { kind: "lost" }>
  | { readonly kind: "lost"; readonly heardAtMs: number };

export interface ForwardedWait extends Waiting<SentWait> {
  /** Like `cancel`, but ends the wait at once. The result is `lost` if the command was sent. */
  abandon(): void;
}

/** Forwards the requests on keys. `to` is the other node's URL. The promises never reject. */
export interface KeyForward {
  execute(
    to: string,
    transaction: Transaction,
    sender?: CallSender,
  ): Promise<Sent<TransactionAnswer>>;
  settle(to: string, request: InDoubtRequest): Promise<Sent<Settlement>>;
  read(to: string, key: string, level: ReadLevel): Promise<Sent<FoundEntry | undefined>>;
  /**
   * Makes one attempt of a blocking command. The attempt lasts as long as the other node keeps
   * responding.
   */
  block(to: string, wait: Wait): ForwardedWait;
  /**
   * Tells the other node that a request will not be retried, so that it can drop the recorded
   * outcome. The message has no answer, and may get lost.
   */
  confirm(to: string, receipt: Receipt): void;
  close(): void;
}

/** Forwards every kind of request. */
export interface ForwardPort extends KeyForward {
  /** Returns a page of keys from the partitions that the worker leads, in key order. */
  list(to: string, options: ListOptions): Promise<Sent<ListPage>>;
  usagePage(to: string, step: UsageStep): Promise<Sent<UsagePage>>;
  deleteBatch(to: string, step: DeleteStep): Promise<Sent<DeletedBatch>>;
  /**
   * Yields the live entries in the worker's replica of the partition, in no particular order and in
   * parts. An item of any kind other than `answer` ends the iteration.
   */
  dump(to: string, partition: number): AsyncIterable<Sent<readonly Entry[]>>;
  hold(to: string, call: HoldCall): Promise<Sent<Held>>;
  /** Watches the worker's replicas. Ends if the worker is unreachable or silent for too long. */
  watch(to: string, options: ReplicasWatchOptions): ReplicasWatch;
}

/** Forwarding within a group, where settings changes must also go to the leader. */
export interface LeaderForward extends ForwardPort {
  configure(
    to: string,
    change: Partial<LabConfig>,
    options: ConfigureOptions,
  ): Promise<Sent<CurrentConfig>>;
}
