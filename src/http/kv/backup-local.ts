/**
 * `GET /backup?level=local`: a backup from any reachable replicas, for when there is no leader. It
 * reads replicas directly, because a watch waits for a leader to report what is committed.
 */
import { isEntryLine } from "../../api/backup.ts";
import type { KvService, PartitionedService } from "../../api/service.ts";
import type { Watch, WatchEvent } from "../../api/watch.ts";
import { KvError, refusal } from "../../base/errors.ts";
import { memberTexts } from "../../base/json-text.ts";
import { storedKey } from "../../entries/databases.ts";
import type { ReadEntry } from "../../entries/reading.ts";
import { valueIn } from "../../entries/value.ts";
import type { ProxyRequest } from "../forwarding/proxy.ts";

/** Approximate size of one page, in UTF-16 units. */
const PAGE_UNITS = 64 * 1024;
/** What a deleted or expired key counts toward that size, so that a page's work is limited too. */
const SKIPPED_UNITS = 16;

type Pages = Iterable<readonly ReadEntry[]> | AsyncIterable<readonly ReadEntry[]>;

export interface LocalBackupOptions {
  readonly service: KvService;
  /** Its token is passed on to other workers. */
  readonly request: Request;
  readonly proxy: ProxyRequest;
  /** On a worker, limits the backup to the local replica of this partition. */
  readonly partition: number | undefined;
}

/** Yields every entry, then `caught-up`. Rejects if some keys have no readable replica. */
export async function localBackup(options: LocalBackupOptions): Promise<Watch> {
  const { service, partition } = options;
  const { partitioned } = service;
  if (partitioned === undefined) return watchOf([pagesOf(service.entries("backup"))]);
  if (partition === undefined) return watchOf(await findReplicas(partitioned, options));
  if (!partitioned.hasReadableCopy(partition)) throw noReplica(partition);
  return watchOf([pagesOf(partitioned.entries(partition, "backup"))]);
}

/**
 * Finds a replica of every partition before the response starts, so that errors can be reported.
 */
async function findReplicas(
  partitioned: PartitionedService,
  { request, proxy }: LocalBackupOptions,
): Promise<readonly Pages[]> {
  // Throws while the worker has not joined a cluster, which must not look like an empty one.
  partitioned.partitionOf("");
  const { url, headers, signal } = request;
  const ask = (method: string, address: string, partition: number) =>
    proxy(
      new Request(url, { method, headers, signal }),
      { address, name: "The worker", details: {}, unreachable: "worker_unreachable" },
      `backup?level=local&partition=${partition}`,
    );
  const unreachable = new Set<string>();
  async function findRemote(partition: number): Promise<Pages> {
    for (const address of partitioned.workersWith(partition)) {
      if (unreachable.has(address)) continue;
      const answer = await ask("HEAD", address, partition).catch(() => undefined);
      if (answer?.ok) return remotePages(() => ask("GET", address, partition));
      if (answer === undefined) unreachable.add(address);
    }
    throw noReplica(partition);
  }
  const copies: Pages[] = [];
  const { partitions = 0 } = partitioned.status().cluster ?? {};
  for (let partition = 0; partition < partitions; partition++) {
    const isHere = partitioned.hasReadableCopy(partition);
    copies.push(
      isHere ? pagesOf(partitioned.entries(partition, "backup")) : await findRemote(partition),
    );
  }
  return copies;
}

function noReplica(partition: number): KvError {
  return refusal(
    "recovering",
    `No reachable worker has a readable replica of partition ${partition}, so the result ` +
      "would be incomplete; start one of its workers and try again.",
    { partition },
  );
}

function* pagesOf(entries: Iterable<ReadEntry | undefined>): Generator<readonly ReadEntry[]> {
  let page: ReadEntry[] = [];
  let units = 0;
  for (const entry of entries) {
    if (entry !== undefined) page.push(entry);
    units += entry === undefined ? SKIPPED_UNITS : entry.key.length + (entry.value?.length ?? 0);
    if (units < PAGE_UNITS) continue;
    yield page;
    [page, units] = [[], 0];
  }
  yield page;
}

/** Yields the entries in another worker's backup. Throws if the backup is truncated. */
async function* remotePages(open: () => Promise<Response>): AsyncGenerator<readonly ReadEntry[]> {
  const { ok, body } = await open();
  const beganAtMs = performance.now();
  let rest = "";
  for await (const text of (ok && body?.pipeThrough(new TextDecoderStream())) || []) {
    const lines = (rest + text).split("\n");
    rest = lines.pop() ?? "";
    const elapsedMs = performance.now() - beganAtMs;
    yield lines.filter(isEntryLine).map((line) => entryOf(line, elapsedMs));
    if (lines.at(-1)?.startsWith('{"moment":')) return;
  }
  throw refusal("worker_unreachable", "A worker stopped sending its replica.");
}

function entryOf(line: string, elapsedMs: number): ReadEntry {
  const members = memberTexts(line);
  const ends = members.get("ends");
  return {
    key: storedKey(Number(members.get("db") ?? 0), JSON.parse(members.get("key") ?? "")),
    ...valueIn(members),
    // Backups do not contain versions.
    ...{ epoch: 0, sequence: 0 },
    ...(ends !== undefined && { ttlMs: Number(ends) - elapsedMs }),
  };
}

/** Ends without `caught-up` if a replica becomes unavailable. */
function watchOf(copies: readonly Pages[]): Watch {
  async function* read(): AsyncGenerator<WatchEvent, undefined> {
    try {
      for (const pages of copies) {
        for await (const entries of pages) yield { type: "changes", token: "", entries };
      }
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
