/** Imports the keys of a running Redis, writing while it scans. */
import { UsageError } from "#base/process/exit-code.ts";
import { pushAll } from "#base/structures/arrays.ts";
import { readBytes } from "../../io/input.ts";
import { count, Progress, printNote } from "../../io/output.ts";
import { clientOf } from "../../options/client-options.ts";
import type { Sources } from "../../transfer/libraries.ts";
import { SkippedKeys } from "../input-file.ts";
import {
  PREVIEW_ENTRIES,
  type PreviewEntry,
  printImported,
  printIncomplete,
  printPreview,
  refuseSkipped,
} from "../report.ts";
import { isDryRunWithoutNode, type WriterOptions, writerFor } from "../writer.ts";
import type { RedisTarget } from "./connection.ts";
import { type Copied, copyKey, EntrySink, type KeySink } from "./entry-sink.ts";
import { watchEvictions } from "./evictions.ts";
import { alignClocks } from "./expiry-times.ts";
import { copyLibraries, previewLibraries, readLibraries } from "./libraries.ts";
import { scanKeys } from "./scan.ts";
import { openServers, type RedisServers } from "./servers.ts";
import { evictionNotes } from "./source-memory.ts";
import { readPersistence, SwitchCheck } from "./switch-check.ts";
import { parseRedisUrl, showAddress } from "./url.ts";
import { checkUsedCommands } from "./used-commands.ts";

export interface RedisImportOptions extends WriterOptions {
  readonly skipUnsupported?: boolean;
  readonly fromCa?: string;
  readonly fromCert?: string;
  readonly fromKey?: string;
}

export const TICK_MS = 250;

/** A source of Redis keys: a running server, or its files. */
export interface KeySource {
  /** The field that names the source in --json. */
  readonly name: object;
  readonly keyCount: number;
  /** Where the keys go, unless that is the selected database. */
  readonly databases?: readonly number[];
  /**
   * The function libraries. If they may not be read, `sources` is undefined and `withheld` counts
   * them.
   */
  readonly libraries: { readonly sources: Sources | undefined; readonly withheld: number };
  /** Completes the message "N keys …" about keys that vanished before they were copied. */
  readonly gone: string;
  /** Notes to print after the copy, which `copy` may add to. */
  readonly notes?: readonly string[];
  /** Copies all keys, and calls `onKey` for each. Without a sink (a dry run), it only reads. */
  copy(sink: EntrySink | undefined, onKey: (key: string, copied: Copied) => void): Promise<void>;
}

export async function importRedis(url: string, options: RedisImportOptions): Promise<void> {
  const target = await targetOf(url, options);
  const onlyChecks = isDryRunWithoutNode(options);
  using servers = await openServers(target, { onlyChecks });
  for (const note of servers.notes) printNote(note);
  const commands = options.dryRun ? await checkUsedCommands(servers.connections) : {};
  // `SwitchCheck` estimates what `kvnode redis-server` would need in place of this Redis. That
  // command can't replace a cluster, so the check needs a single server.
  const { connections, infos, keyCount } = servers;
  const single = onlyChecks && connections.length === 1 ? connections[0] : undefined;
  const memory =
    single &&
    new SwitchCheck({ info: infos.join(""), keyCount, ...(await readPersistence(single)) });
  const notes: string[] = [];
  const source: KeySource = {
    name: { from: showAddress(target) },
    keyCount,
    libraries: await readLibraries(servers.connections),
    gone: "expired or disappeared during the scan",
    notes,
    async copy(sink, onKey) {
      if (sink) pushAll(notes, await alignClocks(connections, sink));
      await scanAll(servers, sink ?? memory, onKey);
      for (const note of await evictionNotes(connections, infos)) notes.push(note);
    },
  };
  await importKeys(source, options, () => ({ ...commands, ...memory?.report() }));
}

/**
 * Imports the source's libraries and keys, and prints the result. `findings` is called at the end
 * of a dry run, and returns further fields for --json.
 */
export async function importKeys(
  source: KeySource,
  options: RedisImportOptions,
  findings?: () => object,
) {
  const { sources = new Map(), withheld } = source.libraries;
  const writer = await writerFor(options);
  const checkKept = options.dryRun ? undefined : await watchEvictions(options, source.databases);
  const left = options.dryRun
    ? await previewLibraries(sources)
    : (await copyLibraries(sources, clientOf(options))).left;
  const progress = new Progress(source.keyCount);
  const first: PreviewEntry[] = [];
  const skipped = new SkippedKeys();
  let [entries, gone] = [0, 0];
  // A timer shows the progress, because a large key or a failover may hold up the copy for long.
  const ticker = setInterval(() => progress.show(entries + gone + skipped.total), TICK_MS);
  try {
    await source.copy(writer && new EntrySink(writer), (key, copied) => {
      if (copied === "gone") gone += 1;
      else if ("skipped" in copied) skipped.add(Buffer.from(key, "latin1"), copied.skipped);
      else if (++entries <= PREVIEW_ENTRIES) first.push(copied);
    });
    await writer?.end();
  } catch (error) {
    await writer?.drain();
    progress.end(0);
    if (!options.dryRun) printIncomplete(writer?.written ?? 0, source.keyCount);
    throw error;
  } finally {
    clearInterval(ticker);
  }
  const rate = progress.end(entries);
  if (gone > 0) printNote(`${count(gone, "key")} ${source.gone}.`);
  for (const note of source.notes ?? []) printNote(note);
  const outcome = { entries, skipped, skippedLibraries: left + withheld, json: options.json };
  if (options.dryRun) printPreview(first, outcome, findings?.());
  else printImported(source.name, rate, outcome);
  if (skipped.total > 0 && isDryRunWithoutNode(options)) {
    printNote(
      "kvnode redis-server does not start with data that it can't hold, so remove that data " +
        "before you replace Redis with it.",
    );
  }
  await checkKept?.();
  refuseSkipped(outcome, options);
}

async function scanAll(
  servers: RedisServers,
  sink: KeySink | undefined,
  onKey: Parameters<KeySource["copy"]>[1],
) {
  // The servers take turns, so that none closes its connection for being idle.
  const scans = new Set(servers.connections.map(scanKeys));
  while (scans.size > 0) {
    for (const scan of scans) {
      const { done, value: group } = await scan.next();
      if (done) scans.delete(scan);
      else for (const each of group) onKey(each.key.toString("latin1"), await copyKey(each, sink));
      await sink?.flushIfDue();
    }
  }
  await servers.checkUnchanged();
}

export type FromOptions = Pick<RedisImportOptions, "fromCa" | "fromCert" | "fromKey" | "timeout">;

export async function targetOf(text: string, options: FromOptions): Promise<RedisTarget> {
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
