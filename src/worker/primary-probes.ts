/**
 * Dials the primaries that this worker's replicas are waiting for. A port that refuses the
 * connection suggests a crash, because a frozen process accepts it and a lost host stays silent.
 */
import type { AssignedReplica } from "../api/assignment.ts";
import { LOADING, REFUSED } from "../api/protocol.ts";
import type { Clock } from "../base/clock.ts";
import type { Link, Network } from "../links/network.ts";

const TIMEOUT_MS = 1_000;

export interface PrimaryProbesParts {
  readonly network: Network;
  readonly clock: Clock;
  /** Called when a primary starts to refuse connections. */
  readonly onRefused: () => void;
}

export class PrimaryProbes {
  readonly #parts: PrimaryProbesParts;
  /** The attempts in progress. They may overlap, so that one that hangs delays nothing. */
  readonly #dialing = new Set<Link>();
  #refusing = new Set<string>();

  constructor(parts: PrimaryProbesParts) {
    this.#parts = parts;
  }

  /** Dials each of these workers, and returns the IDs of those that are known to refuse. */
  check(primaries: readonly AssignedReplica[]): string[] {
    const byId = new Map(primaries.map((primary) => [primary.worker, primary]));
    for (const primary of byId.values()) this.#dial(primary);
    this.#refusing = new Set([...this.#refusing].filter((id) => byId.has(id)));
    return [...this.#refusing];
  }

  stop(): void {
    for (const link of this.#dialing) link.close("this node is stopping");
  }

  #dial({ worker, address }: AssignedReplica): void {
    const { network, clock, onRefused } = this.#parts;
    const close = () => link.close("the check of the primary has finished");
    const cancelTimeout = clock.after(TIMEOUT_MS, close);
    const link: Link = network.connect(address, {
      opened: () => {
        this.#refusing.delete(worker);
        close();
      },
      message() {},
      closed: (reason) => {
        cancelTimeout();
        this.#dialing.delete(link);
        // A process that was restarted at once may need a long time to load its data.
        if ((reason === REFUSED || reason === LOADING) && !this.#refusing.has(worker)) {
          this.#refusing.add(worker);
          onRefused();
        }
      },
    });
    this.#dialing.add(link);
  }
}
