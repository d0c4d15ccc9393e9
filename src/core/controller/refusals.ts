/** The controller's errors, and the list of recently refused heartbeats for operators. */

import { type ErrorCode, type KvError, refusal } from "#base/errors.ts";
import type { RefusalView } from "../contracts/api/status.ts";
import type { StorageError } from "../contracts/interfaces/storage.ts";

const CODES = {
  other_protocol: "invalid_request",
  other_cluster: "not_member",
  id_taken: "id_taken",
  address_taken: "id_taken",
  superseded: "id_taken",
  controller_behind: "unsafe",
} satisfies Record<string, ErrorCode>;

/** Why a heartbeat was refused. A refused heartbeat changes nothing. */
export interface Refusal {
  readonly code: keyof typeof CODES;
  /** One sentence that says what to do. */
  readonly message: string;
}

/** The error for a refused heartbeat. Its `reason` field has the more specific refusal code. */
export function refused({ code: reason, message }: Refusal): KvError {
  return refusal(CODES[reason], message, { reason });
}

/** The error while the controller can't store decisions, and therefore makes none. */
export function storageFailed(error: StorageError): KvError {
  return refusal("storage_failed", `The controller can't store its decisions: ${error.message}`);
}

export function stopping(): KvError {
  return refusal(
    "stopping",
    "The controller is stopping; the workers continue with their current partition map.",
  );
}

export function unknownWorker(id: string, known: readonly string[]): KvError {
  const named = known.slice(0, 20).join(", ");
  return refusal(
    "not_found",
    `There is no worker ${JSON.stringify(id.slice(0, 64))}; ` +
      (named === "" ? "none has registered yet." : `the workers are ${named}.`),
  );
}

/** How many refused heartbeats are kept, so that unknown senders can't exhaust memory. */
const KEPT = 20;

/** The latest refused heartbeat of each sender, for spotting misconfigured workers. */
export class Refusals {
  readonly #bySender = new Map<string, RefusalView>();

  /** The refusals, oldest first. */
  get all(): readonly RefusalView[] {
    return [...this.#bySender.values()];
  }

  /** Records a refusal. Returns true unless the sender's last refusal had the same error code. */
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

  /** Removes a sender whose heartbeat was accepted. */
  forget(id: string, address: string): void {
    this.#bySender.delete(nameOf(id, address));
  }
}

function nameOf(id: string, address: string): string {
  return `${id} ${address}`;
}
