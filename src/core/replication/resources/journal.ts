/**
 * Stores the changes of one turn of the event loop, for all groups, in one transaction. It enforces
 * the order of a turn: store first, then reply.
 *
 * If the disk fails, no replies are sent and the same transaction is retried until it succeeds.
 * Later changes join that transaction. There are few, because the participants accept almost
 * nothing in the meantime.
 */

import type { Clock } from "#base/clock.ts";
import type { Logger } from "#base/logging/log.ts";
import { pushAll } from "#base/structures/arrays.ts";
import { INJECTED_BUG } from "../../contracts/injected-bug.ts";
import {
  type GroupChange,
  type Storage,
  StorageError,
} from "../../contracts/interfaces/storage.ts";
import { release } from "../../entries/formats/entry.ts";
import type { Network } from "../../links/network.ts";
import { assertRule } from "../assert-rule.ts";
import type { DiskMonitor } from "./disk-monitor.ts";

const RETRY_AFTER_MS = 500;

/**
 * How many passes of the event loop a turn may last while each pass brings more client writes. Each
 * turn costs a message to and from every follower and wakes it up, which is the largest cost of a
 * write, whereas a pass only polls the sockets. More passes gain little, because clients that are
 * waiting for a reply send nothing new.
 */
export const GATHERING_PASSES_MAX = 3;

/** A component that has changes in this turn. */
export interface Participant {
  /** Returns the changes to store, if any. Called once at the end of the turn. */
  takeChanges(): readonly GroupChange[];
  /** Called when the changes are on disk, so replies may be sent. */
  persisted?(): void;
  /** Called after the turn's messages are sent, for work that no client is waiting for. */
  turnEnded?(): void;
  /** Called when the disk fails. The changes are retried until `persisted` is called. */
  storageFailed?(error: StorageError): void;
}

/** Notified of each transaction, for the metrics. */
export interface JournalObserver {
  committed(elapsedMs: number, entries: number): void;
  failed(): void;
}

export interface JournalOptions {
  readonly storage: Storage;
  /** Participants send their messages inside `network.together`. */
  readonly network: Pick<Network, "together">;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly disk?: Pick<DiskMonitor, "committed" | "endTurn">;
}

export class Journal {
  readonly #options: JournalOptions;
  /** Bundles messages twice per turn: new entries before the transaction, and replies after it. */
  readonly #together: (send: () => void) => void;
  /**
   * The participants of this turn, each listed once. For so few, an array is cheaper than a set.
   */
  #scheduled: Participant[] = [];
  /** How many passes of the event loop this turn has lasted. */
  #passes = 0;
  /** Whether `gather` was called during the current pass. */
  #gathered = false;
  /** The participants whose changes are waiting for the disk. */
  #waiting: Participant[] = [];
  #backlog: GroupChange[] = [];
  #failure: StorageError | undefined;
  #stopped = false;
  observer: JournalObserver | undefined;
  /**
   * Whether the replies to stored changes must wait for `resume`, because disk syncs lag behind.
   */
  holdsReplies = (): boolean => false;

  constructor(options: JournalOptions) {
    this.#options = options;
    this.#together = options.network.together ?? ((send) => send());
  }

  /** The current disk error, if any. */
  get failure(): StorageError | undefined {
    return this.#failure;
  }

  /** Whether all changes that the journal has taken from its participants are on disk. */
  get isCommitted(): boolean {
    return this.#backlog.length === 0;
  }

  /** Calls the participant at the end of this turn. */
  schedule(participant: Participant): void {
    if (this.#scheduled.length === 0) {
      this.#passes = 0;
      this.#options.clock.endOfTurn(this.#endPass);
    }
    addOnce(this.#scheduled, participant);
  }

  /** Like `schedule`, but lets the turn continue briefly because more changes are likely. */
  gather(participant: Participant): void {
    this.schedule(participant);
    this.#gathered = true;
  }

  resume(): void {
    // Release the replies through an ordinary turn, which also stores any newer changes.
    for (const participant of this.#waiting) this.schedule(participant);
  }

  /**
   * Stores this turn's changes just before `stop`. A stop can come between a step of background
   * work and the end of its turn. Memory would then be ahead of the disk, and get no restart image.
   */
  storeLastTurn(): void {
    // A participant that is notified may change memory again. For example, a node that has stored
    // its own vote starts to lead.
    this.holdsReplies = () => true;
    if (this.#scheduled.length > 0) this.#endTurn();
  }

  stop(): void {
    this.#stopped = true;
  }

  readonly #endPass = (): void => {
    this.#passes += 1;
    const continues = this.#gathered && this.#passes < GATHERING_PASSES_MAX;
    this.#gathered = false;
    if (continues) {
      this.#options.clock.endOfTurn(this.#endPass);
    } else {
      this.#endTurn();
    }
  };

  #endTurn(): void {
    const scheduled = this.#scheduled;
    this.#scheduled = [];
    if (this.#stopped) {
      return;
    }
    this.#together(() => {
      for (const participant of scheduled) {
        pushAll(this.#backlog, participant.takeChanges());
        addOnce(this.#waiting, participant);
      }
    });
    if (this.#failure === undefined) {
      this.#commit();
    }
  }

  #commit(): void {
    if (INJECTED_BUG === "ack-before-commit") this.#notify();
    if (this.#backlog.length > 0) {
      try {
        this.#store(this.#backlog);
      } catch (error) {
        if (!(error instanceof StorageError)) {
          throw error;
        }
        this.#failed(error);
        return;
      }
      this.#backlog = [];
      if (this.#failure !== undefined) {
        this.#failure = undefined;
        this.#options.logger.info("storage.recovered");
      }
    } else {
      const nowMs = this.#options.clock.nowMs();
      this.#options.disk?.endTurn(nowMs, nowMs);
    }
    if (!this.holdsReplies()) this.#notify();
  }

  #store(changes: readonly GroupChange[]): void {
    const { storage, clock, disk } = this.#options;
    const startedMs = clock.nowMs();
    storage.commit(changes);
    const endedMs = clock.nowMs();
    disk?.committed(startedMs, endedMs, changes);
    if (this.observer !== undefined) {
      const entries = changes.reduce((sum, change) => sum + (change.entries?.length ?? 0), 0);
      this.observer.committed(endedMs - startedMs, entries);
    }
    for (const { entries } of changes) release(entries);
  }

  #notify(): void {
    assertRule(this.#backlog.length === 0, "a node replies only after its changes are stored");
    const waiting = this.#waiting;
    this.#waiting = [];
    this.#together(() => {
      for (const participant of waiting) {
        participant.persisted?.();
      }
    });
    for (const participant of waiting) {
      participant.turnEnded?.();
    }
  }

  #failed(error: StorageError): void {
    const { clock, logger } = this.#options;
    this.observer?.failed();
    if (this.#failure === undefined) {
      logger.error("storage.failed", { reason: error.message });
    }
    this.#failure = error;
    for (const participant of this.#waiting) {
      participant.storageFailed?.(error);
    }
    clock.after(RETRY_AFTER_MS, () => {
      if (!this.#stopped) {
        this.#commit();
      }
    });
  }
}

function addOnce(participants: Participant[], participant: Participant): void {
  if (!participants.includes(participant)) {
    participants.push(participant);
  }
}
