/** `kvnode import --follow` as its operator sees it: refusals, progress, signals and the result. */
import { CommandError, EXIT } from "#base/process/exit-code.ts";
import { stopSignals } from "#base/process/stop-signals.ts";
import { duration } from "#base/text/words.ts";
import { Progress, printNote } from "../../io/output.ts";
import { showKeyBytes } from "../../io/quote.ts";
import { selectedDatabase } from "../../nodes/database.ts";
import { asFailure } from "../../nodes/errors.ts";
import { clientOf } from "../../options/client-options.ts";
import { BulkWriter } from "../../transfer/bulk-writer.ts";
import { OwnWrites } from "../../transfer/own-writes.ts";
import { SkippedKeys } from "../input-file.ts";
import { EntrySink } from "../redis/entry-sink.ts";
import { alignClocks } from "../redis/expiry-times.ts";
import { type RedisImportOptions, TICK_MS, targetOf } from "../redis/import-redis.ts";
import { openServers } from "../redis/servers.ts";
import { showAddress } from "../redis/url.ts";
import { printImported, refuseSkipped } from "../report.ts";
import { Target } from "../target.ts";
import { LagDetector } from "./lag-detector.ts";
import { followLibraries } from "./libraries.ts";
import { bytesOf, showNames } from "./names.ts";
import { OtherClients } from "./other-clients.ts";
import { Passes } from "./passes.ts";
import { Source } from "./source.ts";
import { countCopyable } from "./verify.ts";

const INCOMPLETE =
  "The copy is incomplete, and was kept. If Redis still has its data, rerun with --replace.";

export interface FollowOptions extends RedisImportOptions {
  readonly replace?: boolean;
}

export async function followRedis(url: string, options: FollowOptions): Promise<void> {
  using cleanup = new DisposableStack();
  const from = await targetOf(url, options);
  const servers = cleanup.use(await openServers(from));
  const lag = new LagDetector();
  const sources = servers.connections.map((redis) => new Source(redis, servers, lag));
  for (const source of sources) await cleanup.adopt(source, (it) => it.close()).track();
  const target = await Target.open(clientOf(options));
  if (!(await target.names().next()).done) refuseUsedTarget(servers.keyCount, options);
  const writer = await BulkWriter.at(target.client, { distinct: true });
  const others = cleanup.use(
    new OtherClients(target, cleanup.use(new OwnWrites(() => writer.nowMs))),
  );
  writer.guard = others;
  await others.start(options);

  const progress = new Progress(servers.keyCount);
  const note = (text: string) => {
    progress.end(0);
    printNote(text);
  };
  const stop = stopOnSignal(note);
  for (const text of [...servers.notes, ...(await alignClocks(servers.connections, writer))])
    note(text);
  const reasons = new Set<string>();
  const passes = new Passes(sources, {
    target,
    lag,
    sink: new EntrySink(writer),
    others,
    stop,
    note,
    onSkipped(key, reason) {
      if (!reasons.has(reason)) note(`Skipping ${showKeyBytes(key)} and keys like it: ${reason}.`);
      reasons.add(reason);
    },
  });
  const tick = () => {
    passes.report(progress);
    // Keep-alive: Redis may close a connection that idles while a large key is written. Errors are
    // ignored here, because the next read of that connection fails too.
    for (const { redis } of sources) redis.call("ping").catch(() => {});
  };
  cleanup.adopt(setInterval(tick, TICK_MS), clearInterval);
  const copyAll = async () => {
    const finishLibraries = await followLibraries(sources, target);
    const late = await passes.run();
    progress.end(0);
    const skippedLibraries = await finishLibraries();
    return { late, entries: await countCopyable(passes.mirrors), skippedLibraries };
  };
  const { late, entries, skippedLibraries } = await copyAll().catch(async (error: unknown) => {
    await writer.drain();
    note(INCOMPLETE);
    // Use the general exit code. The specific codes would claim that nothing was done, or that the
    // outcome of a single write is unknown.
    throw new CommandError(asFailure(error).message);
  });

  const skipped = new SkippedKeys();
  for (const mirror of passes.mirrors) {
    for (const [name, reason] of mirror.skipped) skipped.add(bytesOf(name), reason);
  }
  for (const text of verdictOf(late, others, skippedLibraries)) note(text);
  const took = `; the last pass took ${duration(performance.now() - stop.reason)}`;
  const outcome = { entries, skipped, skippedLibraries, json: options.json };
  const counts = { stillWritten: late.length, copiedAgain: passes.copiedAgain };
  printImported({ from: showAddress(from), ...counts }, took, outcome);
  refuseSkipped(outcome, options);
  if (passes.copiedAgain === 0) return;
  // The deletes may be the application's, such as a logout or the last job of a queue.
  throw new CommandError(
    "The import has undone the deletes of another client in kvnode; find that client, and repeat " +
      "the deletes that you need.",
  );
}

/** `late` has the names of the keys that were written in Redis during the last pass. */
function* verdictOf(late: readonly string[], { added }: OtherClients, skippedLibraries: number) {
  if (added.size > 0) {
    const names = showNames([...added]);
    yield `Another client has added keys to kvnode, such as ${names}; they were kept.`;
  }
  const result =
    skippedLibraries > 0 ? "but the function libraries differ" : "so the copy is current";
  yield late.length === 0
    ? `No key was written during the last pass, ${result}.`
    : `Keys were still being written, so the copy lacks the last changes to ${showNames(late)}.`;
}

function refuseUsedTarget(sourceKeys: number, { replace }: FollowOptions): void {
  if (replace && sourceKeys > 0) return;
  const advice = replace
    ? "but that of Redis is empty, so --replace would remove them all; check the URL"
    : "and --follow needs an empty one; use --db, or --replace if an earlier attempt left them";
  throw new CommandError(`Database ${selectedDatabase()} of kvnode has keys, ${advice}.`);
}

/**
 * Returns a signal that the first Ctrl-C aborts, with the current time as its reason. A second
 * Ctrl-C exits at once. So does SIGHUP: a closed terminal does not mean that the writers have
 * stopped.
 */
function stopOnSignal(note: (text: string) => void): AbortSignal {
  const stop = new AbortController();
  for (const signal of stopSignals()) {
    process.on(signal, () => {
      const aborts = stop.signal.aborted || signal === "SIGHUP";
      note(aborts ? INCOMPLETE : "Copying the remaining keys. Press Ctrl-C again to abort.");
      if (aborts) process.exit(EXIT.no);
      stop.abort(performance.now());
    });
  }
  return stop.signal;
}
