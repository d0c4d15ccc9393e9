/** What a controller refuses: as the errors that clients know, and lately, for people. */

import type { RefusalView } from "../api/status.ts";
import type { StorageError } from "../api/storage.ts";
import { type ErrorCode, type KvError, refusal } from "../base/errors.ts";
import type { Refusal, RefusalCode } from "./receive-heartbeat.ts";

const CODES: Readonly<Record<RefusalCode, ErrorCode>> = {
  other_protocol: "invalid_request",
  other_cluster: "not_member",
  id_taken: "id_taken",
  address_taken: "id_taken",
  superseded: "id_taken",
  controller_behind: "unsafe",
  upgrade_first: "upgrade_first",
};

/** A refused heartbeat; `reason` keeps the plan's own code. */
export function refused({ code: reason, message }: Refusal): KvError {
  return refusal(CODES[reason], message, { reason });
}

/** Nothing can be decided as long as it can't be stored. */
export function storageFailed(error: StorageError): KvError {
  return refusal("storage_failed", `The controller can't store what it decides: ${error.message}`);
}

export function stopping(): KvError {
  return refusal(
    "stopping",
    "The controller is stopping; the workers go on with the map that they have.",
  );
}

/** There is no such worker; names some of those that there are. */
export function unknownWorker(id: string, known: readonly string[]): KvError {
  const named = known.slice(0, 20).join(", ");
  return refusal(
    "not_found",
    `There is no worker ${JSON.stringify(id.slice(0, 64))}; ` +
      (named === "" ? "none has registered yet." : `there are ${named}.`),
  );
}

/** How many refused heartbeats are shown: strangers must not fill memory. */
const KEPT = 20;

/** Heartbeats that were refused lately, one of each sender, so that people see who does not fit. */
export class Refusals {
  readonly #bySender = new Map<string, RefusalView>();

  /** Oldest first. */
  get all(): readonly RefusalView[] {
    return [...this.#bySender.values()];
  }

  /** True where it is news: the sender was not refused before, or for something else. */
  add(refusal: RefusalView): boolean {
    const sender = nameOf(refusal.id, refusal.address);
    const before = this.#bySender.get(sender);
    this.#bySender.delete(sender);
    this.#bySender.set(sender, refusal);
    const [oldest] = this.#bySender.keys();
    if (this.#bySender.size > KEPT && oldest !== undefined) {
      this.#bySender.delete(oldest);
    }
    return before?.error !== refusal.error;
  }

  /** This sender was taken. */
  forget(id: string, address: string): void {
    this.#bySender.delete(nameOf(id, address));
  }
}

function nameOf(id: string, address: string): string {
  return `${id} ${address}`;
}
