/** Imports the keys of a running Redis, writing while it scans. */
import { CommandError, UsageError } from "#base/exit-code.ts";
import { readBytes } from "../../io/input.ts";
import { count, Progress, printNote } from "../../io/output.ts";
import { clientOf } from "../../options/client-options.ts";
import type { BulkWriter } from "../../transfer/bulk-writer.ts";
import { SkippedKeys } from "../input-file.ts";
import {
  PREVIEW_ENTRIES,
  type PreviewEntry,
  printImported,
  printIncomplete,
  printPreview,
} from "../report.ts";
import { type WriterOptions, writerFor } from "../writer.ts";
import { parseRedisUrl, type RedisTarget, showAddress } from "./connection.ts";
import { type Copied, copyKey, EntrySink } from "./entry-sink.ts";
import { copyLibraries, nameLibraries } from "./libraries.ts";
import { scanKeys } from "./scan.ts";
import { openServers, type RedisServers } from "./servers.ts";
import { checkUsedCommands } from "./used-commands.ts";

export interface RedisImportOptions extends WriterOptions {
  readonly skipUnsupported?: boolean;
  readonly fromCa?: string;
  readonly fromCert?: string;
  readonly fromKey?: string;
}

export const TICK_MS = 250;

interface Tally {
  entries: number;
  /** Keys that expired or were deleted between SCAN and the write. */
  gone: number;
  readonly first: PreviewEntry[];
  readonly skipped: SkippedKeys;
}

/**
 * Like `cp`, it copies what it can, lists the rest, and then fails, unless --skip-unsupported is
 * set.
 */
export async function importRedis(url: string, options: RedisImportOptions): Promise<void> {
  const target = await targetOf(url, options);
  const servers = await openServers(target);
  const progress = new Progress(servers.keyCount);
  const tally: Tally = { entries: 0, gone: 0, first: [], skipped: new SkippedKeys() };
  let writer: BulkWriter | undefined;
  let commands = {};
  // A timer shows the progress, because a large key or a failover may hold up the scan for long.
  const show = () => progress.show(tally.entries + tally.gone + tally.skipped.total);
  const ticker = setInterval(show, TICK_MS);
  try {
    for (const note of servers.notes) printNote(note);
    if (options.dryRun) commands = await checkUsedCommands(servers.connections);
    writer = await writerFor(options);
    if (options.dryRun) await nameLibraries(servers.connections);
    else await copyLibraries(servers.connections, clientOf(options));
    await copy(servers, writer && new EntrySink(writer), tally);
    await writer?.end();
  } catch (error) {
    await writer?.drain();
    progress.end(0);
    if (!options.dryRun) printIncomplete(writer?.written ?? 0, servers.keyCount);
    throw error;
  } finally {
    clearInterval(ticker);
    servers.dispose();
  }
  const { entries, gone, first, skipped } = tally;
  const rate = progress.end(entries);
  if (gone > 0) printNote(`${count(gone, "key")} expired or disappeared during the scan.`);
  const outcome = { entries, skipped, json: options.json };
  if (options.dryRun) printPreview(first, outcome, commands);
  else printImported({ from: showAddress(target) }, rate, outcome);
  refuseSkipped(skipped, options);
}

export function refuseSkipped({ total }: SkippedKeys, options: RedisImportOptions): void {
  if (total === 0 || options.skipUnsupported) return;
  throw new CommandError(
    `${count(total, "key")} cannot be imported; use --skip-unsupported to accept that.`,
  );
}

async function copy(servers: RedisServers, sink: EntrySink | undefined, tally: Tally) {
  // The servers take turns, so that none closes its connection for being idle.
  const scans = new Set(servers.connections.map(scanKeys));
  while (scans.size > 0) {
    for (const scan of scans) {
      const { done, value: group } = await scan.next();
      if (done) scans.delete(scan);
      else for (const each of group) addToTally(each.key, await copyKey(each, sink), tally);
      await sink?.flushIfDue();
    }
  }
  await servers.checkUnchanged();
}

function addToTally(key: Buffer, copied: Copied, tally: Tally): void {
  if (copied === "gone") tally.gone += 1;
  else if ("skipped" in copied) tally.skipped.add(key, copied.skipped);
  else {
    tally.entries += 1;
    if (tally.first.length < PREVIEW_ENTRIES) tally.first.push(copied);
  }
}

export async function targetOf(text: string, options: RedisImportOptions): Promise<RedisTarget> {
  const url = parseRedisUrl(text, process.env.REDISCLI_AUTH);
  const { fromCa, fromCert, fromKey } = options;
  if (!url.usesTls && (fromCa ?? fromCert ?? fromKey) !== undefined) {
    throw new UsageError("--from-ca, --from-cert and --from-key need rediss://.");
  }
  if ((fromCert === undefined) !== (fromKey === undefined)) {
    throw new UsageError("Give --from-cert and --from-key together.");
  }
  const read = async (file: string) => Buffer.from(await readBytes(file));
  const tls = {
    ...(fromCa && { ca: await read(fromCa) }),
    ...(fromCert && fromKey && { cert: await read(fromCert), key: await read(fromKey) }),
  };
  return { ...url, tls, timeoutMs: options.timeout };
}
