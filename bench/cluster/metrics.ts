/** Reads a node's Prometheus metrics. */
import { BenchError } from "../runner/bench-error.ts";
import { fetchOptions, type Security } from "./security.ts";

const CALL_MS_MAX = 20_000;

export class Metrics {
  readonly #samples: readonly (readonly [name: string, labels: string, value: number])[];

  private constructor(text: string) {
    this.#samples = text.split("\n").flatMap((line) => {
      const sample = /^([a-z_:]+)(\{[^}]*\})? (\S+)/i.exec(line);
      return sample ? [[sample[1] ?? "", sample[2] ?? "", Number(sample[3])] as const] : [];
    });
  }

  static async of(address: string, security?: Security): Promise<Metrics> {
    try {
      const signal = AbortSignal.timeout(CALL_MS_MAX);
      const response = await fetch(`${address}/metrics`, { ...fetchOptions(security), signal });
      return new Metrics(await response.text());
    } catch (error) {
      throw new BenchError(`Cannot read the metrics of ${address}: ${String(error)}`);
    }
  }

  /** The sum over all label sets that contain `label`; 0 if the metric is missing. */
  sum(name: string, label = ""): number {
    return this.#values(name, label).reduce((sum, value) => sum + value, 0);
  }

  /** The maximum over all label sets; 0 if the metric is missing. */
  max(name: string): number {
    return Math.max(0, ...this.#values(name));
  }

  #values(name: string, label = ""): number[] {
    return this.#samples.flatMap(([each, labels, value]) =>
      each === name && labels.includes(label) ? value : [],
    );
  }
}
