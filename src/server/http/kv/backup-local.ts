/**
 * `GET /backup?level=local`: a backup from any reachable replicas, for when there is no leader. It
 * reads replicas directly, because a watch waits for a leader to report what is committed.
 */

import { KvError, refusal } from "#base/errors.ts";
import { linesOf } from "#base/net/lines.ts";
import {
  isEntryLine,
  isLibraryLine,
  isMemberLine,
  PARTIAL_HEADER,
} from "#core/contracts/api/backup.ts";
import type { KvService, PartitionedService } from "#core/contracts/interfaces/service.ts";
import type { BackupStream, WatchEvent } from "#core/contracts/requests/watch.ts";
import type { ReadEntry } from "#core/entries/formats/reading.ts";
import { PAGE_BUDGET } from "#core/entries/version-scan.ts";
import type { ProxyRequest } from "../forwarding/proxy.ts";

/**
 * What each entry counts toward the size of a page, besides its key and value. Deleted and expired
 * entries count too.
 */
const ENTRY_UNITS = 32;

export type SourceEvent =
  | WatchEvent
  /** Lines of another worker's backup. `beganAtMs` is its start, by `performance.now()`. */
  | { readonly type: "lines"; readonly lines: readonly string[]; readonly beganAtMs: number };

export interface Source extends Omit<BackupStream, "watch"> {
  readonly watch: { next(): Promise<readonly SourceEvent[]>; close(): void };
  readonly isPartial?: boolean;
}

type Pages = Iterable<SourceEvent> | AsyncIterable<SourceEvent>;

/** One replica's share of a backup. */
interface Copy {
  readonly pages: Pages;
  readonly isPartial: boolean;
}

export interface LocalBackupOptions {
  readonly service: KvService;
  /** The client's request. Its token is passed on to other workers. */
  readonly request: Request;
  readonly proxy: ProxyRequest;
  /** On a worker, limits the backup to the local replica of this partition. */
  readonly partition: number | undefined;
}

/** Yields every entry, then `caught-up`. Rejects if some keys have no replica with data. */
export async function localBackup(options: LocalBackupOptions): Promise<Source> {
  const { service, partition } = options;
  const { partitioned } = service;
  if (partitioned && partition === undefined) {
    return sourceOf(await findReplicas(partitioned, options));
  }
  const copy = copyHere(service, partition);
  if (copy !== undefined) return sourceOf([copy]);
  if (partition !== undefined) throw noReplica(partition);
  throw refusal("recovering", "This node has no data to back up; make the backup at another node.");
}

/** Like `localBackup`, for only those of these partitions that have data at this node. */
export function ownBackup(service: KvService, partitions: readonly number[]): Source {
  const copies = partitions.map((it) => copyHere(service, service.partitioned && it));
  return sourceOf(copies.filter((copy) => copy !== undefined));
}

function sourceOf(copies: readonly Copy[]): Source {
  return {
    watch: watchOf(copies.map(({ pages }) => pages)),
    isPartial: copies.some(({ isPartial }) => isPartial),
  };
}

function copyHere(service: KvService, partition: number | undefined): Copy | undefined {
  const rescue = service.rescue(partition);
  if (rescue === undefined) return undefined;
  const { entries, isPartial } = rescue;
  return { pages: pagesOf(entries, partition), isPartial };
}

/**
 * Finds a replica of every partition before the response starts, so that errors can be reported. A
 * replica in the middle of a catch-up (`isPartial`) is the last resort.
 */
async function findReplicas(
  partitioned: PartitionedService,
  { service, request, proxy }: LocalBackupOptions,
): Promise<Copy[]> {
  // This call throws if the worker has not joined a cluster yet. Such a worker must not produce an
  // empty backup.
  partitioned.partitionOf("");
  const { url, headers, signal } = request;
  const ask = (method: string, address: string, partition: number) =>
    proxy(
      new Request(url, { method, headers, signal }),
      { address, name: "The worker", details: {}, unreachable: "worker_unreachable" },
      `backup?level=local&partition=${partition}`,
    );
  const unreachable = new Set<string>();
  async function find(partition: number): Promise<Copy> {
    let best = copyHere(service, partition);
    for (const address of partitioned.workersWith(partition)) {
      if (best?.isPartial === false || unreachable.has(address)) continue;
      const answer = await ask("HEAD", address, partition).catch(() => undefined);
      if (answer === undefined) unreachable.add(address);
      const isPartial = answer?.headers.has(PARTIAL_HEADER) === true;
      if (!answer?.ok || (isPartial && best !== undefined)) continue;
      best = { pages: remotePages(() => ask("GET", address, partition)), isPartial };
    }
    if (best === undefined) throw noReplica(partition);
    return best;
  }
  const copies: Copy[] = [];
  const { partitions = 0 } = partitioned.status().cluster ?? {};
  for (let partition = 0; partition < partitions; partition++) copies.push(await find(partition));
  return copies;
}

function noReplica(partition: number): KvError {
  return refusal(
    "recovering",
    `No reachable worker has a readable replica of partition ${partition}, so the result ` +
      "would be incomplete; start one of its workers, or wait if the cluster is new, and " +
      "try again.",
    { partition },
  );
}

function* pagesOf(
  entries: Iterable<ReadEntry | undefined>,
  partition?: number,
): Generator<SourceEvent> {
  let page: ReadEntry[] = [];
  let units = 0;
  for (const entry of entries) {
    if (entry !== undefined) page.push(entry);
    units += ENTRY_UNITS + (entry?.key.length ?? 0) + (entry?.value?.length ?? 0);
    if (units < PAGE_BUDGET) continue;
    yield { type: "changes", token: "", entries: page, partition };
    [page, units] = [[], 0];
  }
  yield { type: "changes", token: "", entries: page, partition };
}

/** Yields the lines of another worker's backup. Throws if the backup is truncated. */
async function* remotePages(open: () => Promise<Response>): AsyncGenerator<SourceEvent> {
  const { ok, body } = await open();
  const beganAtMs = performance.now();
  for await (const lines of linesOf((ok && body) || [])) {
    const data = lines.filter((one) => isEntryLine(one) || isMemberLine(one) || isLibraryLine(one));
    yield { type: "lines", lines: data, beganAtMs };
    if (lines.at(-1)?.startsWith('{"moment":')) return;
  }
  throw refusal("worker_unreachable", "A worker stopped sending its replica.");
}

/** Streams the pages of all replicas. It ends without `caught-up` if one becomes unavailable. */
function watchOf(copies: readonly Pages[]): Source["watch"] {
  async function* read(): AsyncGenerator<SourceEvent, undefined> {
    try {
      for (const pages of copies) yield* pages;
      yield { type: "caught-up", token: "" };
    } catch (error) {
      // Network errors have a code. Anything else is a bug, and must not be hidden.
      if (!(error instanceof KvError) && !("code" in Object(error))) throw error;
    }
  }
  const events = read();
  return {
    async next() {
      const { value } = await events.next();
      return value === undefined ? [] : [value];
    },
    close: () => void events.return(undefined).catch(() => {}),
  };
}
