/** Reads the pages of a usage scan from the primaries, so that each key is counted once. */

import { delay } from "#base/clock.ts";
import type { UsagePage, UsageStep } from "../contracts/prefixes.ts";
import type { Node } from "../replication/node.ts";
import { usagePage } from "../routing/prefixes/usage-page.ts";
import { type ListingOptions, noPrimariesError, PAUSE_MS } from "./listing.ts";

export interface UsageReader extends Omit<ListingOptions, "here" | "partitions"> {
  readonly here: (step: UsageStep) => UsagePage;
}

/** Returns a page from those of the step's partitions that this worker leads. */
export function usageOfLed({ groups, clock }: Node, step: UsageStep): UsagePage {
  const partitions = step.partitions.filter((each) => groups.get(each)?.leader !== undefined);
  const replicas = partitions.flatMap((each) => groups.get(each)?.reads ?? []);
  return usagePage({ clock, replicas, countsManual: false }, { ...step, partitions });
}

/**
 * Returns one page from each primary of the step's partitions. A partition that has moved continues
 * at its new primary. Rejects with `recovering` if one has no primary for too long.
 */
export async function readUsage(reader: UsageReader, step: UsageStep): Promise<UsagePage[]> {
  const { clock, timeoutMs, primaryOf } = reader;
  const deadlineMs = clock.longWork.sharedClock.nowMs() + timeoutMs;
  const missing = new Set(step.partitions);
  const pages: UsagePage[] = [];
  for (;;) {
    const asked = [...Map.groupBy(missing, (partition) => primaryOf(partition))].map(
      ([to, partitions]) => askWorker(reader, to, { ...step, partitions }),
    );
    for (const page of await Promise.all(asked)) {
      if (page === undefined) continue;
      pages.push(page);
      for (const partition of page.partitions) missing.delete(partition);
    }
    if (missing.size === 0) return pages;
    if (clock.longWork.sharedClock.nowMs() + PAUSE_MS > deadlineMs)
      throw noPrimariesError([...missing]);
    await delay(clock, PAUSE_MS);
  }
}

async function askWorker(
  { forward, address, here }: UsageReader,
  to: string | undefined,
  step: UsageStep,
): Promise<UsagePage | undefined> {
  if (to === undefined) return undefined;
  if (to === address) return here(step);
  const sent = await forward.usagePage(to, step);
  return sent.kind === "answer" ? sent.answer : undefined;
}
