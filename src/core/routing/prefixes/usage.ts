/**
 * Finds the largest common prefixes exactly, in bounded memory.
 *
 * Each set of partitions is scanned in key order, a page at a time. A prefix is complete once all
 * scans have passed it, and is then kept only if it is among the largest. A scan that is far ahead
 * waits for the others, so few prefixes are incomplete at any time.
 */

import type { ProcessClock } from "#base/scheduling/process-clock.ts";
import type { PrefixUsage, Usage } from "../../contracts/api/answers.ts";
import type { UsageOptions, UsagePage, UsageStep } from "../../contracts/requests/prefixes.ts";
import { compareKeys } from "../../entries/keys/key-order.ts";
import { PAGE_PREFIXES_MAX } from "./usage-page.ts";

export interface UsageSource {
  readonly clock: Pick<ProcessClock, "scheduler">;
  readonly partitions: readonly number[];
  /** Returns pages that together cover each of the step's partitions once. */
  read(step: UsageStep): Promise<readonly UsagePage[]>;
}

type Scan = Pick<UsageStep, "partitions" | "after">;

/** Counts the keys and bytes under a prefix, in time slices. The result is not of one moment. */
export async function measureUsage(source: UsageSource, options: UsageOptions): Promise<Usage> {
  const { prefix, delimiters, limit, signal, onProgress } = options;
  const slice = source.clock.scheduler.pacer.slice(signal);
  const sums = new PrefixSums(limit);
  let scans: Scan[] = [{ partitions: source.partitions, after: null }];
  while (scans.length > 0) {
    const due = scans.splice(0, sums.incomplete < PAGE_PREFIXES_MAX ? scans.length : 1);
    const pages = await Promise.all(
      due.map((scan) => source.read({ prefix, delimiters, ...scan })),
    );
    for (const page of pages.flat()) {
      sums.add(page);
      if (page.next !== null) scans.push({ partitions: page.partitions, after: page.next });
    }
    scans = scans.sort((a, b) => compareKeys(a.after ?? "", b.after ?? ""));
    sums.completeBefore(scans[0]?.after ?? undefined);
    onProgress?.(sums.keys);
    if (scans.length > 0) await slice.next();
  }
  return sums.result();
}

class PrefixSums {
  keys = 0;
  readonly #limit: number;
  readonly #incomplete = new Map<string, PrefixUsage>();
  /** The `limit` largest fully counted prefixes, plus smaller ones that are not dropped yet. */
  readonly #largest: PrefixUsage[] = [];
  /** The smallest prefix that was kept when others were last dropped. */
  #threshold: PrefixUsage | undefined;
  #bytes = 0;

  constructor(limit: number) {
    this.#limit = limit;
  }

  get incomplete(): number {
    return this.#incomplete.size;
  }

  add(page: UsagePage): void {
    this.keys += page.keys;
    this.#bytes += page.bytes;
    for (const part of page.prefixes) {
      const { prefix, keys, bytes } = part;
      const sum = this.#incomplete.get(prefix);
      const total = sum ? { prefix, keys: sum.keys + keys, bytes: sum.bytes + bytes } : part;
      this.#incomplete.set(prefix, total);
    }
  }

  /** Completes the prefixes before `key`, which every scan has passed. Undefined completes all. */
  completeBefore(key: string | undefined): void {
    for (const sum of this.#incomplete.values()) {
      const { prefix } = sum;
      if (key !== undefined && (compareKeys(prefix, key) > 0 || key.startsWith(prefix))) continue;
      this.#incomplete.delete(prefix);
      if (this.#threshold !== undefined && largestFirst(sum, this.#threshold) > 0) continue;
      if (this.#largest.push(sum) === 2 * this.#limit) this.#dropSmallest();
    }
  }

  result(): Usage {
    this.#dropSmallest();
    const truncated = this.#threshold !== undefined;
    return { keys: this.keys, bytes: this.#bytes, prefixes: this.#largest, truncated };
  }

  #dropSmallest(): void {
    const dropped = this.#largest.sort(largestFirst).splice(this.#limit);
    if (dropped.length > 0) this.#threshold = this.#largest.at(-1);
  }
}

function largestFirst(a: PrefixUsage, b: PrefixUsage): number {
  return b.bytes - a.bytes || compareKeys(a.prefix, b.prefix);
}
