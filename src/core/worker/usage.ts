/** Reads the pages of a usage scan from the primaries, so that each key is counted once. */

import type { UsagePage, UsageStep } from "../contracts/requests/prefixes.ts";
import { usagePage } from "../routing/prefixes/usage-page.ts";
import type { Router, RouterParts } from "../routing/router.ts";
import { askPrimaries } from "./listing.ts";

/** Returns a page from those of the step's partitions that this worker leads. */
export function usageOfLed({ node, topology }: RouterParts, step: UsageStep): UsagePage {
  topology.checkReadable();
  const { groups, clock } = node;
  const partitions = step.partitions.filter((each) => groups.get(each)?.leader !== undefined);
  const replicas = partitions.flatMap((each) => groups.get(each)?.reads ?? []);
  return usagePage({ clock, replicas, countsManual: false }, { ...step, partitions });
}

/**
 * Returns one page from each primary of the step's partitions. A partition that has moved continues
 * at its new primary. Rejects with `recovering` if one has no primary for too long.
 */
export async function readUsage(router: Router, step: UsageStep): Promise<UsagePage[]> {
  const missing = new Set(step.partitions);
  const pages: UsagePage[] = [];
  await askPrimaries(router.parts.node, async () => {
    const asked = [...Map.groupBy(missing, (partition) => router.route(partition).primary)].map(
      ([to, partitions]) => askWorker(router.parts, to, { ...step, partitions }),
    );
    for (const page of await Promise.all(asked)) {
      if (page === undefined) continue;
      pages.push(page);
      for (const partition of page.partitions) missing.delete(partition);
    }
    return [...missing];
  });
  return pages;
}

async function askWorker(parts: RouterParts, to: string | undefined, step: UsageStep) {
  if (to === undefined) return undefined;
  if (to === parts.node.settings.address) return usageOfLed(parts, step);
  const sent = await parts.forward.usagePage(to, step);
  return sent.kind === "answer" ? sent.answer : undefined;
}
