/** A counter that is incremented over HTTP. Each increment is retried until it is acknowledged. */
import { type Client, KvnodeError } from "#tools/client/connect.ts";
import { COUNTER_KEY } from "./keys.ts";
import type { WorkloadHost } from "./workload-host.ts";

export class Counter {
  /** The number of acknowledged increments. */
  count = 0;
  readonly #traffic: WorkloadHost;
  /** The sum of the values that they returned. */
  #sum = 0;

  constructor(traffic: WorkloadHost) {
    this.#traffic = traffic;
  }

  async increment(): Promise<void> {
    let idempotencyKey = crypto.randomUUID();
    while (!this.#traffic.closed) {
      try {
        const entry = await this.#traffic.client()?.add(COUNTER_KEY, 1, { idempotencyKey });
        if (entry !== undefined) {
          this.count += 1;
          this.#sum += entry.value;
          return;
        }
      } catch (error) {
        if (!(error instanceof KvnodeError)) throw error;
        // Only this error proves that no attempt with this key was or will be applied.
        if (error.code === "settled_void") idempotencyKey = crypto.randomUUID();
      }
      await this.#traffic.recovered();
    }
  }

  /** After the last increment: n increments must have returned 1 to n, and left n. */
  async verify(client: Client): Promise<void> {
    const { count } = this;
    const value = (await client.get(COUNTER_KEY))?.value ?? 0;
    if (value === count && this.#sum === (count * (count + 1)) / 2) return;
    const detail = `${value} after ${count} increments, whose results add up to ${this.#sum}`;
    this.#traffic.violated("The counter is not exact", detail);
  }
}
