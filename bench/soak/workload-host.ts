/** What each workload of the long run needs from traffic.ts. */
import type { Client } from "#tools/client/connect.ts";

export interface WorkloadHost {
  /** The real duration of a simulated hour. */
  readonly hourMs: number;
  /** No request may be retried any more. */
  readonly closed: boolean;
  violated(what: string, example: string): void;
  pick<Item>(bySlot: readonly Item[]): Item | undefined;
  client(): Client | undefined;
  acknowledged(sentMs: number): void;
  recovered(): Promise<void>;
}
