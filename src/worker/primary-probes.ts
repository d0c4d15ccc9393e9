/**
 * Dials the primaries that this worker's replicas are waiting for. A port that refuses the
 * connection suggests a crash, because a frozen process accepts it and a lost host stays silent.
 */
import type { AssignedReplica } from "../api/assignment.ts";
import { LOADING, REFUSED } from "../api/protocol.ts";
import type { Clock } from "../base/clock.ts";
import type { Link, Network } from "../links/network.ts";
import { SILENCE_MAX_MS } from "../links/peer-connection.ts";

export interface PrimaryProbesParts {
  readonly network: Network;
  readonly clock: Clock;
  /** Called when a primary starts to refuse connections. */
  readonly onRefused: () => void;
}

export class PrimaryProbes {
  readonly #parts: PrimaryProbesParts;
  /** The attempts in progress, by worker ID. */
  readonly #dialing = new Map<string, Link>();
  #refusing = new Set<string>();

  constructor(parts: PrimaryProbesParts) {
    this.#parts = parts;
  }

  /** Dials each of these workers, and returns the IDs of those that refused the last attempt. */
  check(primaries: readonly AssignedReplica[]): string[] {
    for (const primary of primaries) {
      if (!this.#dialing.has(primary.worker)) this.#dial(primary);
    }
    const ids = primaries.map(({ worker }) => worker);
    this.#refusing = new Set(ids.filter((id) => this.#refusing.has(id)));
    return [...this.#refusing];
  }

  stop(): void {
    for (const link of this.#dialing.values()) link.close("this node is stopping");
  }

  #dial({ worker, address }: AssignedReplica): void {
    const { network, clock, onRefused } = this.#parts;
    const close = () => link.close("the check of the primary has finished");
    const cancelTimeout = clock.after(SILENCE_MAX_MS, close);
    const link: Link = network.connect(address, {
      opened: close,
      message() {},
      closed: (reason) => {
        cancelTimeout();
        this.#dialing.delete(worker);
        // A process that was restarted at once may need a long time to load its data.
        if (reason !== REFUSED && reason !== LOADING) {
          this.#refusing.delete(worker);
        } else if (!this.#refusing.has(worker)) {
          this.#refusing.add(worker);
          onRefused();
        }
      },
    });
    this.#dialing.set(worker, link);
  }
}
