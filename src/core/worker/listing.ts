/**
 * Lists keys across all partitions by merging one page from each primary. A page is complete once
 * every partition is covered. If one briefly has no primary, the workers are queried again.
 */

import { delay } from "#base/clock.ts";
import { KvError } from "#base/errors.ts";
import type { ProcessClock } from "#base/scheduling/process-clock.ts";
import type { ClusterIdentity } from "../contracts/assignment.ts";
import type { ForwardPort } from "../contracts/forward-port.ts";
import { partitionIn } from "../contracts/placement.ts";
import type { ListedEntry } from "../contracts/prefixes.ts";
import type { ListPage } from "../contracts/service.ts";
import type { PartitionGeneration } from "../contracts/status.ts";
import { generationOf } from "../entries/epoch.ts";
import { compareKeys } from "../entries/key-order.ts";
import type { ReadEntry } from "../entries/reading.ts";
import type { ListOptions } from "../entries/replica.ts";
import type { Node } from "../replication/node.ts";
import { listPage, type Walk } from "../routing/list-page.ts";
import { mergeOrdered } from "../routing/ordered-merge.ts";
import { firstFew } from "./refusals.ts";

/** The pause before the workers are queried again. */
export const PAUSE_MS = 50;

export interface ListingOptions extends Pick<ClusterIdentity, "partitions" | "hashTags"> {
  readonly clock: ProcessClock;
  readonly timeoutMs: number;
  readonly forward: ForwardPort;
  /** This worker's URL. */
  readonly address: string;
  /** The URL of the partition's primary, if known. */
  readonly primaryOf: (partition: number) => string | undefined;
  /** Returns a page from the partitions that this worker leads. */
  readonly here: () => ListPage | Promise<ListPage>;
}

/** Returns a page from the partitions that this worker leads, without injected entries. */
export function listLed({ groups, clock }: Node, page: ListOptions): ListPage {
  const partitions: PartitionGeneration[] = [];
  const walks: Walk[] = [];
  for (const [partition, group] of groups) {
    const { leader } = group;
    if (leader !== undefined) {
      partitions.push({ partition, generation: generationOf(leader.epoch) });
      walks.push((range) => hideInjected(group.reads.walk(range)));
    }
  }
  return { ...listPage(walks, page, clock), partitions };
}

function* hideInjected(entries: Iterable<ReadEntry>): Generator<ReadEntry> {
  for (const entry of entries) yield entry.epoch === 0 ? { ...entry, value: undefined } : entry;
}

/** Rejects with `recovering` if some partitions have no primary for too long. */
export async function listEverywhere(
  options: ListingOptions,
  page: ListOptions,
): Promise<ListPage> {
  const { clock, timeoutMs } = options;
  const deadlineMs = clock.longWork.sharedClock.nowMs() + timeoutMs;
  for (;;) {
    const pages = await fetchPages(options, page);
    const missing = partitionsWithout(pages, options.partitions);
    if (missing.length === 0) {
      return merge(pages, page.limit, options);
    }
    if (clock.longWork.sharedClock.nowMs() + PAUSE_MS > deadlineMs) {
      throw noPrimariesError(missing);
    }
    await delay(clock, PAUSE_MS);
  }
}

/** Fetches this worker's page and those of all other primaries that respond. */
async function fetchPages(options: ListingOptions, page: ListOptions): Promise<ListPage[]> {
  const { forward, address, partitions, primaryOf, here } = options;
  const others = new Set<string>();
  for (let partition = 0; partition < partitions; partition++) {
    const primary = primaryOf(partition);
    if (primary !== undefined && primary !== address) {
      others.add(primary);
    }
  }
  const asked = [...others].map(async (to) => {
    const sent = await forward.list(to, page);
    return sent.kind === "answer" ? [sent.answer] : [];
  });
  return (await Promise.all([Promise.try(here), ...asked])).flat();
}

function partitionsWithout(pages: readonly ListPage[], partitions: number): number[] {
  const covered = generationsOf(pages);
  return Array.from({ length: partitions }, (_, partition) => partition).filter(
    (partition) => !covered.has(partition),
  );
}

/** The newest generation of each partition that any page covers. */
function generationsOf(pages: readonly ListPage[]): Map<number, number> {
  const newest = new Map<number, number>();
  for (const { partition, generation } of pages.flatMap((page) => page.partitions ?? [])) {
    newest.set(partition, Math.max(generation, newest.get(partition) ?? 0));
  }
  return newest;
}

/** Merges pages into one, which can't extend past the earliest end of a truncated page. */
function merge(pages: readonly ListPage[], limit: number, cluster: ListingOptions): ListPage {
  const newest = generationsOf(pages);
  const known = pages.map((page) => currentItems(page, newest, cluster));
  const ends = pages.flatMap(({ next }) => (next === null ? [] : [next]));
  const end = ends.reduce<string | null>(
    (least, one) => (least === null || compareKeys(one, least) < 0 ? one : least),
    null,
  );
  const items: ListedEntry[] = [];
  for (const entry of mergeOrdered(known)) {
    if (end !== null && compareKeys(entry.key, end) > 0) {
      break;
    }
    if (entry.isPrefix && entry.key === items.at(-1)?.key) {
      continue;
    }
    if (items.length === limit) {
      return { items, next: items[items.length - 1]?.key ?? null };
    }
    items.push(entry);
  }
  const last = items.at(-1);
  // One worker stopped among the deleted keys of a prefix that another has listed.
  return { items, next: last?.isPrefix && end?.startsWith(last.key) ? last.key : end };
}

/** Omits a page's items from partitions that another worker leads in a newer generation. */
function currentItems(
  page: ListPage,
  newest: ReadonlyMap<number, number>,
  cluster: ListingOptions,
): readonly ListedEntry[] {
  const old = new Set<number>();
  for (const { partition, generation } of page.partitions ?? []) {
    if (generation < (newest.get(partition) ?? 0)) {
      old.add(partition);
    }
  }
  return old.size === 0
    ? page.items
    : page.items.filter(({ key, isPrefix }) => isPrefix || !old.has(partitionIn(cluster, key)));
}

export function noPrimariesError(missing: readonly number[]): KvError {
  const some = firstFew(missing);
  return new KvError({
    code: "recovering",
    message: `No primary responded for ${missing.length} partitions (${some}); try again.`,
    details: { partitions: missing },
  });
}
