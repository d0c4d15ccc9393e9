/**
 * Samples all nodes continuously. Each node has its own loop, so a frozen one delays no other, and
 * the list of nodes is renewed in the background.
 */

import { setTimeout as sleep } from "node:timers/promises";
import type { CommandError } from "#base/process/exit-code.ts";
import type { Sample } from "#server/contracts/top/sample.ts";
import { asFailure, ignoreFailure, isAccessError } from "../nodes/errors.ts";
import type { NodeSamples } from "./report.ts";
import { type Found, NoSamplesError, type Question, type Source } from "./sources.ts";

export const SAMPLE_MS = 1_000;
/** The screen adds up this many samples, so that an occasional slow command stays readable. */
const SAMPLES_KEPT = 5;
const SEARCH_EVERY_MS = 3_000;
/** After this time without an answer, a node's samples no longer describe the present. */
const SILENT_MS = 3 * SAMPLE_MS;

interface Followed {
  source: Source;
  samples: readonly Sample[];
  answeredAtMs: number;
  failure?: CommandError | undefined;
}

export interface FollowOptions extends Omit<Question, "ms"> {
  readonly signal: AbortSignal;
  search(last: Found): Promise<Found>;
}

export class Follower {
  readonly #options: FollowOptions;
  readonly #nodes = new Map<string, Followed>();
  readonly #end = Promise.withResolvers<void>();
  #found: Found;

  constructor(found: Found, options: FollowOptions) {
    this.#found = found;
    this.#options = options;
  }

  get warning(): string | undefined {
    return this.#found.warning;
  }

  /** Resolves when the signal aborts. Rejects if every node refuses, and waiting would not help. */
  run(): Promise<void> {
    this.#options.signal.addEventListener("abort", () => this.#end.resolve());
    this.#search().catch(this.#end.reject);
    return this.#end.promise;
  }

  nodes(): NodeSamples[] {
    return [...this.#nodes.values()].map(({ source, samples, answeredAtMs, failure }) => {
      const { node, address } = source;
      const silentMs = performance.now() - answeredAtMs;
      const silence = `It has not responded for ${Math.floor(silentMs / 1_000)} s.`;
      const problem = failure?.message ?? (silentMs > SILENT_MS ? silence : undefined);
      return { node, address, samples: problem ? [] : samples, problem };
    });
  }

  async #search(): Promise<void> {
    const { signal, search } = this.#options;
    while (!signal.aborted) {
      this.#adopt(this.#found.sources);
      await sleep(SEARCH_EVERY_MS, undefined, { signal });
      const found = await search(this.#found).catch(ignoreFailure);
      // Keep the known nodes while the others can't be found, as when a controller is down.
      if (found !== undefined && found.warning === undefined) this.#found = found;
    }
  }

  #adopt(sources: readonly Source[]): void {
    for (const address of this.#nodes.keys()) {
      if (!sources.some((source) => source.address === address)) this.#nodes.delete(address);
    }
    for (const source of sources) {
      const known = this.#nodes.get(source.address);
      if (known !== undefined) known.source = source;
      else {
        const followed = { source, samples: [], answeredAtMs: performance.now() };
        this.#nodes.set(source.address, followed);
        this.#follow(followed).catch(this.#end.reject);
      }
    }
  }

  async #follow(node: Followed): Promise<void> {
    const { signal } = this.#options;
    while (!signal.aborted && this.#nodes.get(node.source.address) === node) {
      try {
        const sample = await node.source.sample({ ...this.#options, ms: SAMPLE_MS });
        node.samples = [...node.samples, sample].slice(-SAMPLES_KEPT);
        node.answeredAtMs = performance.now();
        node.failure = undefined;
      } catch (error) {
        node.samples = [];
        node.failure = asFailure(error);
        if (this.#nodes.values().every(isRefused)) throw error;
        await sleep(SAMPLE_MS, undefined, { signal });
      }
    }
  }
}

function isRefused({ failure }: Followed): boolean {
  return isAccessError(failure) || failure instanceof NoSamplesError;
}
