/**
 * Dials a leader that has been lost, for as long as its port refuses and there is no other. A
 * refusal shows that it has crashed. If it restarts empty, it learns from the connection that its
 * group exists, even without automatic failover.
 */
import type { HelloMessage } from "../api/messages.ts";
import { REFUSED } from "../api/protocol.ts";
import type { Cancel, Clock } from "../base/clock.ts";
import { dial } from "../links/handshake.ts";
import type { Network } from "../links/network.ts";
import { SILENCE_MAX_MS } from "../links/peer-connection.ts";

const REDIAL_MS = 100;
/** A process that is exiting may close its links before its port, and still accept connections. */
const RETRIES = 3;

export interface LostLeaderParts {
  readonly hello: HelloMessage;
  readonly network: Network;
  readonly clock: Clock;
  hasLeader(): boolean;
  /** Called each time the port refuses. */
  crashed(address: string): void;
}

export class LostLeader {
  readonly #parts: LostLeaderParts;
  #cancel: Cancel = () => {};

  constructor(parts: LostLeaderParts) {
    this.#parts = parts;
  }

  /** Replaces any earlier address. */
  dial(address: string, retries = RETRIES): void {
    const { clock, hasLeader, crashed } = this.#parts;
    this.stop();
    if (hasLeader()) return;
    let isWanted = true;
    const link = dial(address, this.#parts, {
      greeted() {},
      message() {},
      closed: (reason) => {
        cancelTimeout();
        if (!isWanted || (reason !== REFUSED && retries <= 0)) return;
        this.#cancel = clock.after(REDIAL_MS, () => this.dial(address, retries - 1));
        if (reason === REFUSED && !hasLeader()) crashed(address);
      },
    });
    this.#cancel = () => {
      isWanted = false;
      link.close("the check of the former leader has finished");
    };
    const cancelTimeout = clock.after(SILENCE_MAX_MS, this.#cancel);
  }

  stop(): void {
    this.#cancel();
  }
}
