/** What the operator is doing to the store, and therefore which failures a client may see. */
import { isTransient, KvnodeError } from "#tools/client/errors.ts";
import type { Machine } from "./deployment.ts";

/** A documented failure at a time when it may occur. It ends a step, but not the rehearsal. */
export class Interruption extends Error {
  readonly outcome: "refused" | "indeterminate";

  constructor(message: string, outcome: Interruption["outcome"]) {
    super(message);
    this.outcome = outcome;
  }
}

/** What a connection listens to, which decides when a node may disconnect it. */
export interface Subscription {
  readonly getsNotifications?: boolean;
  /** The nodes at which its messages are published. Removing one of them may lose a message. */
  readonly publishers?: ReadonlySet<Machine>;
}

export class Conditions {
  /** Nodes that are being stopped, started or removed. They may refuse requests and disconnect. */
  readonly leaving = new Set<Machine>();
  /** Nodes that are being removed. The others refuse their messages from some moment on. */
  readonly removed = new Set<Machine>();
  /** A node was killed, so any node may fail a request. */
  hasCrash = false;
  /** Writes that are acknowledged now may be missing later. */
  mayLoseWrites = false;

  get isCalm(): boolean {
    return this.leaving.size === 0 && !this.hasCrash;
  }

  reset(): void {
    this.leaving.clear();
    this.removed.clear();
    this.hasCrash = false;
    this.mayLoseWrites = false;
  }

  /** Judges an error reply of the Redis port. See "Errors and retries" in its docs. */
  ofReply(reply: string, machine: Machine): Error {
    const message = `${machine.id} replied -${reply}`;
    const mayRefuse = this.hasCrash || this.leaving.has(machine);
    if (mayRefuse && /^(TRYAGAIN|LOADING|NOREPLICAS) /.test(reply)) {
      return new Interruption(message, "refused");
    }
    const isOpen = this.hasCrash && reply.startsWith("INDETERMINATE ");
    return isOpen ? new Interruption(message, "indeterminate") : new Error(message);
  }

  /**
   * Any node disconnects the subscribers to notifications if a handover runs out of time for the
   * pending writes, which can happen on a busy machine.
   */
  ofDisconnect(machine: Machine, { getsNotifications, publishers }: Subscription): Error {
    const message = `${machine.id} closed the connection`;
    const mayClose = getsNotifications ? !this.isCalm : this.hasCrash || this.leaving.has(machine);
    const mayMiss = publishers !== undefined && !this.removed.isDisjointFrom(publishers);
    return mayClose || mayMiss ? new Interruption(message, "indeterminate") : new Error(message);
  }

  /** The TypeScript client retries at other nodes, so only a crash may reach its caller. */
  ofClientError(error: unknown): unknown {
    if (!(this.hasCrash && error instanceof KvnodeError && isTransient(error))) return error;
    return new Interruption(error.message, error.outcome ?? "indeterminate");
  }
}
