/**
 * Messages between any two nodes that store keys, for state that is not replicated: subscriptions,
 * loaded scripts, connections and Redis addresses. Nothing is stored or resent. Payloads are byte
 * strings.
 */

import { refusal } from "#base/errors.ts";

/** The kinds of messages. A topic's position is its byte on the wire, so only append. */
export const TOPICS = [
  "publish",
  "subscriptions",
  "script.load",
  "script.find",
  "script.flush",
  "discovery",
  "clients",
  "keyspace",
  "cursor",
  "tracking",
  "rdb",
] as const;

export type Topic = (typeof TOPICS)[number];

/**
 * Handles a message from the process `from`. The return value is sent back as the answer, if the
 * sender used `ask`.
 */
export type TopicHandler = (
  payload: readonly string[],
  from: string,
) => readonly string[] | undefined;

export interface AskOptions {
  /** How long to wait for answers, instead of REPLICATION_TIMEOUT. */
  readonly timeoutMs?: number;
  /** Whether to resolve at the first answer, without waiting for the other nodes. */
  readonly needsOne?: boolean;
  /** Gets each answer as it arrives. */
  readonly onAnswer?: (answer: readonly string[]) => void;
}

/** Why a node exchanges no messages: it was removed, or it has peers but reaches none. */
export type Isolation = "removed" | "cut-off";

/**
 * The error of a node that does not know its peers yet. If the check before a command throws it,
 * the Redis port delays the command and tries again.
 */
export const JOINING = refusal(
  "recovering",
  "This node has just started and does not know the other nodes yet; try again soon.",
);

export function checkJoined({ isJoining }: Pick<Peers, "isJoining">): void {
  if (isJoining) throw JOINING;
}

/**
 * How a link from another node has ended: its sender has `replaced` it with a new one, or it has
 * `closed`, possibly with published messages that had arrived but were still `unread`.
 */
export type LinkEnd = "closed" | "replaced" | "unread";

export interface LinkWatcher {
  /** Called when anything arrives from the process `from`, even a part of a large message. */
  heard(from: string): void;
  ended(from: string, how: LinkEnd): void;
}

export interface Peers {
  /** The ID of this process, which the other nodes' handlers get as `from`. */
  readonly instance: string;
  /** How many other nodes there are, reachable or not. */
  readonly count: number;
  readonly isolation: Isolation | undefined;
  /**
   * Whether this node has yet to learn its group or cluster. Until then, it exchanges no messages.
   */
  readonly isJoining: boolean;
  /** What an operator must do before this empty or removed node can join, if anything. */
  readonly requiredAction?: string | undefined;
  /** Sends a message to every other node: at most once, and in the order of the calls. */
  broadcast(topic: Topic, payload: readonly string[]): void;
  /**
   * Like `broadcast`, with a payload for each node, and without waiting for the end of the turn.
   * `missedAtMs` is the latest time at which this node may have published a message that was lost
   * on its way to that node.
   */
  tellEach(topic: Topic, payloadOf: (missedAtMs: number | undefined) => readonly string[]): void;
  watchLinks(watcher: LinkWatcher): void;
  /**
   * Like `broadcast`, and resolves to the answers. Nodes that are unreachable or do not answer
   * within REPLICATION_TIMEOUT are left out. The promise never rejects.
   */
  ask(
    topic: Topic,
    payload: readonly string[],
    options?: AskOptions,
  ): Promise<(readonly string[])[]>;
  /**
   * Registers the handler of a topic. `delayed` is called while a large message is still arriving,
   * which delays the later messages of the same sender.
   */
  serve(topic: Topic, handler: TopicHandler, delayed?: (from: string) => void): void;
  /**
   * Backpressure: returns a promise while messages are piling up for a responsive node, and
   * otherwise undefined. A caller that sends many messages should await the promise, because
   * messages are dropped when too many are queued.
   */
  room(): Promise<void> | undefined;
}
