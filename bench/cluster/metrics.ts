/** Reads a node's Prometheus metrics. */
import { BenchError } from "../runner/bench-error.ts";
import { fetchOptions, type Security } from "./security.ts";

const CALL_MS_MAX = 20_000;

export class Metrics {
  readonly #samples: readonly (readonly [name: string, value: number])[];

  private constructor(text: string) {
    this.#samples = text.split("\n").flatMap((line) => {
      const sample = /^([a-z_:]+)(?:\{[^}]*\})? (\S+)/i.exec(line);
      return sample === null ? [] : [[sample[1] ?? "", Number(sample[2])] as const];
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

  /** The sum over all label sets; 0 if the metric is missing. */
  sum(name: string): number {
    return this.#values(name).reduce((sum, value) => sum + value, 0);
  }

  /** The maximum over all label sets; 0 if the metric is missing. */
  max(name: string): number {
    return Math.max(0, ...this.#values(name));
  }

  #values(name: string): number[] {
    return this.#samples.filter(([each]) => each === name).map(([, value]) => value);
  }
}
