/** Wraps the service's writes to record their latency and outcome. */

import type { KvService, Writes } from "../../api/service.ts";
import { KvError, withOutcome } from "../../base/errors.ts";
import type { Metrics } from "../metrics/metrics.ts";

/** Every HTTP route that writes uses this, including the compatibility endpoints. */
export function countWrites(service: KvService, metrics: Metrics): Writes {
  async function count<T extends { readonly acks: number }>(start: () => Promise<T>): Promise<T> {
    const startedAtMs = performance.now();
    try {
      const answer = await start();
      metrics.writeAcknowledged(performance.now() - startedAtMs, answer.acks);
      return answer;
    } catch (thrown) {
      const error = thrown instanceof KvError ? withOutcome(thrown) : thrown;
      metrics.writeFailed(performance.now() - startedAtMs, error);
      throw error;
    }
  }
  return {
    transact: (transaction) => count(() => service.transact(transaction)),
    write: (key, value) => count(() => service.write(key, value)),
    remove: (key) => count(() => service.remove(key)),
  };
}
