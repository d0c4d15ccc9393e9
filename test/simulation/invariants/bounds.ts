/** Periodic checks that queues stay within their limits and counters never decrease. */
import type { NodeStatus } from "#core/contracts/api/status.ts";
import type { Parameters } from "../parameters.ts";
import type { Rule } from "./violation.ts";

/** Values that must not decrease during the lifetime of a process. */
interface Highest {
  readonly epoch: number;
  promised: number;
  commitWatermark: number;
}

/** The maximum bytes of pings, 10 KB each, that are sent before a silent link is closed. */
const PINGS_BYTES_MAX = 8 * 10_500;

export class Bounds {
  readonly #queueBytesMax: number;
  readonly #broken: (rule: Rule, message: string) => void;
  readonly #highest = new Map<string, Highest>();
  readonly #isUnexpected: (warning: string, name: string) => boolean;

  constructor(
    parameters: Parameters,
    broken: (rule: Rule, message: string) => void,
    isUnexpected: (warning: string, name: string) => boolean,
  ) {
    const { linkQueueBytes, clients, membership } = parameters;
    const nodes = parameters.nodes + (membership?.spares ?? 0);
    // One turn, one catch-up page and some handshakes may exceed the limit.
    const entryBytes = 3 * clients.valueLength + 200;
    const turnBytes = 4 * entryBytes * (clients.keys + clients.count) + 4_000 * nodes;
    this.#queueBytesMax = linkQueueBytes + turnBytes + PINGS_BYTES_MAX;
    this.#broken = broken;
    this.#isUnexpected = isUnexpected;
  }

  /** `name` is the name of the process, which changes each time a node starts. */
  look(name: string, status: NodeStatus): void {
    for (const { node, queueBytes } of status.followers) {
      if (queueBytes > this.#queueBytesMax) {
        this.#broken("bounds", `${name} has ${queueBytes} bytes queued for ${node}`);
      }
    }
    const { promised, epoch, commitWatermark, possibleLoss } = status;
    const highest = this.#highest.get(name) ?? { promised: 0, epoch: 0, commitWatermark: 0 };
    if (promised < highest.promised) {
      this.#broken(
        "grows",
        `${name}'s vote went back from epoch ${highest.promised} to ${promised}`,
      );
    }
    // A new leader may not know the previous leader's commit watermark.
    if (epoch === highest.epoch && commitWatermark < highest.commitWatermark) {
      const { commitWatermark: before } = highest;
      this.#broken(
        "grows",
        `${name}'s commit watermark went back from ${before} to ${commitWatermark}`,
      );
    }
    this.#highest.set(name, { promised, epoch, commitWatermark });
    const warnings = possibleLoss.filter((warning) => this.#isUnexpected(warning, name));
    if (warnings.length > 0) {
      this.#broken("loss", `${name} warns: ${warnings.join(" ")}`);
    }
  }
}
