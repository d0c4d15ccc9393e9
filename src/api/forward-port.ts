/**
 * How a worker sends a call on to another one, which answers it itself and never sends it further.
 * Nothing here is ever sent twice: whether a call may be made again is for its caller to say.
 */

import type { KvError } from "../base/errors.ts";
import type { Entry } from "../entries/entry.ts";
import type { ListOptions } from "../entries/replica.ts";
import type { Held, HoldCall } from "./hold.ts";
import type {
  FoundEntry,
  LabConfig,
  ListPage,
  ReadLevel,
  RemoveAnswer,
  WriteAnswer,
} from "./service.ts";
import type { InDoubtRequest, Settled, Transaction, TransactionAnswer } from "./transaction.ts";
import type { ReplicasWatch, ReplicasWatchOptions } from "./watch.ts";

/** Where a node takes links, and the handshake of other nodes. */
export const PEER_PATH = "/peer";

/** Marks a request that another node has sent on; its value is the sender's id. */
export const FORWARDED_HEADER = "x-kvnode-forwarded";

/** That header as a line, for the node of this id. */
export function forwardedBy(nodeId: string): string {
  return `${FORWARDED_HEADER}: ${encodeURIComponent(nodeId)}`;
}

/** What became of a call that was sent on. */
export type Sent<T> =
  | { readonly kind: "answer"; readonly answer: T }
  /** The other worker says why not; what it says of the outcome holds. */
  | { readonly kind: "error"; readonly error: KvError }
  /** Certainly nothing was sent: nobody listens there, or no connection came about in time. */
  | { readonly kind: "unsent" }
  /** It was sent, in part at least, and no answer came: it may have been carried out. */
  | { readonly kind: "lost" };

/** `to`: the other worker's URL. The promises never reject. */
export interface ForwardPort {
  write(to: string, key: string, value: string): Promise<Sent<WriteAnswer>>;
  transact(to: string, transaction: Transaction): Promise<Sent<TransactionAnswer>>;
  settle(to: string, doubtful: InDoubtRequest): Promise<Sent<Settled>>;
  remove(to: string, key: string): Promise<Sent<RemoveAnswer>>;
  read(to: string, key: string, level: ReadLevel): Promise<Sent<FoundEntry | undefined>>;
  /** A page of what it leads, in key order. */
  list(to: string, options: ListOptions): Promise<Sent<ListPage>>;
  /** The live entries of its own replica of that partition, in no order. */
  dump(to: string, partition: number): Promise<Sent<readonly Entry[]>>;
  hold(to: string, call: HoldCall): Promise<Sent<Held>>;
  /** Tells of its own replicas; ends where it can't be reached or is silent for too long. */
  watch(to: string, options: ReplicasWatchOptions): ReplicasWatch;
  close(): void;
}

/** The same in a group, where the leader alone also turns the settings of all. */
export interface LeaderForward extends ForwardPort {
  configure(
    to: string,
    change: Partial<LabConfig>,
    options: { readonly force: boolean },
  ): Promise<Sent<LabConfig>>;
}
