/**
 * Stores all that one turn of the event loop brought in one transaction, whichever group it
 * concerns, and keeps the order of a turn: persist, then say so.
 *
 * When the disk fails nothing is said, and the same transaction is tried again until it succeeds.
 * What comes meanwhile joins it; that is little, as its participants take in next to nothing then.
 */

import { INJECTED_BUG } from "../api/injected-bug.ts";
import { type GroupChange, type Storage, StorageError } from "../api/storage.ts";
import { pushAll } from "../base/arrays.ts";
import type { Clock } from "../base/clock.ts";
import type { Logger } from "../base/log.ts";
import type { Network } from "./links/network.ts";

const RETRY_AFTER_MS = 500;

/**
 * How many passes of the event loop a turn may last while each brings more writes of clients. Each
 * turn costs a message to and from each follower and wakes each of them, which is more than all
 * else that a write costs; a pass costs one look at the sockets. More passes gain little: clients
 * that wait for an answer have nothing more to bring.
 */
export const GATHERING_PASSES_MAX = 3;

/** Something that has changed in this turn. */
export interface Participant {
  /** Returns what to store, if anything; called once at the end of the turn. */
  takeChanges(): readonly GroupChange[];
  /** All that was taken is on disk: now others may be told. */
  persisted(): void;
  /** All that the turn had to say has left: the moment for work that nobody waits for. */
  turnEnded?(): void;
  /** The disk has failed. What was taken is tried again until it is `persisted`. */
  storageFailed(error: StorageError): void;
}

/** Told of each transaction, for the metrics. */
export interface JournalObserver {
  committed(elapsedMs: number, entries: number): void;
  failed(): void;
}

export interface JournalOptions {
  readonly storage: Storage;
  /** Participants send their messages within its `together`. */
  readonly network: Pick<Network, "together">;
  readonly clock: Clock;
  readonly logger: Logger;
}

export class Journal {
  readonly #options: JournalOptions;
  /** Whose turn ends. Each is there once, as in `#waiting`: for a few, a list is the cheapest. */
  #scheduled: Participant[] = [];
  /** How many passes of the event loop this turn has lasted. */
  #passes = 0;
  /** The present pass has brought more of what is gathered. */
  #gathered = false;
  /** Whose changes wait for the disk. */
  #waiting: Participant[] = [];
  #backlog: GroupChange[] = [];
  #failure: StorageError | undefined;
  #stopped = false;
  observer: JournalObserver | undefined;

  constructor(options: JournalOptions) {
    this.#options = options;
  }

  /** Why nothing can be stored at the moment, if that is so. */
  get failure(): StorageError | undefined {
    return this.#failure;
  }

  /** Calls the participant at the end of this turn. */
  schedule(participant: Participant): void {
    if (this.#scheduled.length === 0) {
      this.#passes = 0;
      this.#options.clock.endOfTurn(this.#endPass);
    }
    addOnce(this.#scheduled, participant);
  }

  /** As `schedule`, and the turn goes on for a moment, since more of this is likely to come. */
  gather(participant: Participant): void {
    this.schedule(participant);
    this.#gathered = true;
  }

  stop(): void {
    this.#stopped = true;
  }

  readonly #endPass = (): void => {
    this.#passes += 1;
    if (this.#gathered && this.#passes < GATHERING_PASSES_MAX) {
      this.#gathered = false;
      this.#options.clock.endOfTurn(this.#endPass);
    } else {
      this.#gathered = false;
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
    if (INJECTED_BUG === "ack-before-commit") {
      this.#notify();
    }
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
    }
    this.#notify();
  }

  #store(changes: readonly GroupChange[]): void {
    const { storage, clock } = this.#options;
    if (this.observer === undefined) {
      storage.commit(changes);
      return;
    }
    const startedMs = clock.nowMs();
    storage.commit(changes);
    const entries = changes.reduce((sum, change) => sum + (change.entries?.length ?? 0), 0);
    this.observer.committed(clock.nowMs() - startedMs, entries);
  }

  #notify(): void {
    const waiting = this.#waiting;
    this.#waiting = [];
    this.#together(() => {
      for (const participant of waiting) {
        participant.persisted();
      }
    });
    for (const participant of waiting) {
      participant.turnEnded?.();
    }
  }

  /** Called twice a turn: new entries leave before this node's transaction, answers after it. */
  #together(send: () => void): void {
    const { network } = this.#options;
    if (network.together === undefined) {
      send();
    } else {
      network.together(send);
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
      participant.storageFailed(error);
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
