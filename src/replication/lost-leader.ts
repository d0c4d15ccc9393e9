/**
 * Dials a leader that has been lost, for as long as its port refuses and there is no other. If it
 * restarts empty, it thereby learns that its group exists, even without automatic failover.
 */
import type { HelloMessage } from "../api/messages.ts";
import { REFUSED } from "../api/protocol.ts";
import type { Cancel, Clock } from "../base/clock.ts";
import { dial } from "../links/handshake.ts";
import type { Network } from "../links/network.ts";
import { SILENCE_MAX_MS } from "../links/peer-connection.ts";

const REDIAL_MS = 100;

export interface LostLeaderParts {
  readonly hello: HelloMessage;
  readonly network: Network;
  readonly clock: Clock;
  hasLeader(): boolean;
}

export class LostLeader {
  readonly #parts: LostLeaderParts;
  #cancel: Cancel = () => {};

  constructor(parts: LostLeaderParts) {
    this.#parts = parts;
  }

  /** Replaces any earlier address. A leader that is stopping may still answer once. */
  dial(address: string, mayAnswer = true): void {
    const { clock, hasLeader } = this.#parts;
    this.stop();
    if (hasLeader()) return;
    let hasAnswered = false;
    let isWanted = true;
    const link = dial(address, this.#parts, {
      greeted: () => (hasAnswered = true),
      message() {},
      closed: (reason) => {
        cancelTimeout();
        if (!isWanted || (reason !== REFUSED && !(hasAnswered && mayAnswer))) return;
        this.#cancel = clock.after(REDIAL_MS, () => this.dial(address, false));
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
