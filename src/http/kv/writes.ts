/** Wraps the service's writes to record their latency and outcome. */

import type { Writes } from "../../api/service.ts";
import { KvError, withOutcome } from "../../base/errors.ts";
import type { Metrics } from "../metrics/metrics.ts";

/** Every HTTP route that writes uses this, including the compatibility endpoints. */
export function countWrites(service: Writes, metrics: Metrics): Writes {
  return {
    async execute(transaction, timing) {
      const startedAtMs = performance.now();
      try {
        const answer = await service.execute(transaction, timing);
        metrics.writeAcknowledged(performance.now() - startedAtMs, answer.acks);
        return answer;
      } catch (thrown) {
        const error = thrown instanceof KvError ? withOutcome(thrown) : thrown;
        metrics.writeFailed(performance.now() - startedAtMs, error);
        throw error;
      }
    },
  };
}
