/**
 * Runs a node that uses Redis's files. The node loads them if they are newer than its own data, and
 * later saves to them.
 */
import { accessSync, constants, rmSync } from "node:fs";
import { join } from "node:path";
import { poll, unlessAborted } from "#base/clock.ts";
import type { Logger } from "#base/logging/log.ts";
import { DATA_FOLDER, DATABASE_FILE } from "#base/process/data-names.ts";
import { CommandError, EXIT, UsageError } from "#base/process/exit-code.ts";
import { catchStopSignals } from "#base/process/stop-signals.ts";
import type { UnixClockView } from "#core/contracts/interfaces/proposer.ts";
import { type GroupChange, StorageError } from "#core/contracts/interfaces/storage.ts";
import type { Clocks } from "#core/engine/wall-clock.ts";
import { loadAtOnce } from "#core/replication/replica-contents.ts";
import { overdraftDataBytes } from "#core/replication/resources/memory-allowances.ts";
import { checkLinks } from "#core/storage/database/data-directory.ts";
import type { DeferredSyncs } from "#core/storage/disk/deferral.ts";
import { lockDirectory } from "#core/storage/disk/directory-lock.ts";
import { removeLeftovers } from "#core/storage/startup/leftovers.ts";
import type { GroupNodeSettings } from "../../config/settings.ts";
import { addCommands } from "../../redis/commands/table/table.ts";
import type { Extension, ExtensionParts } from "../../serving/extension.ts";
import { followDataLimit } from "../../serving/garbage.ts";
import { serveGroupNode } from "../../serving/group-node.ts";
import type { ServeInput } from "../../serving/process.ts";
import { failStartup } from "../../serving/start-failure.ts";
import type { Translation } from "../config/translate.ts";
import { type FileSettings, persists } from "../file-settings.ts";
import { failedLoad } from "./choices.ts";
import { commandsFor } from "./commands.ts";
import { explain } from "./errors.ts";
import { FORMATS, formatOf } from "./found.ts";
import { LiveConfig } from "./live-config.ts";
import { load } from "./load.ts";
import { prepareMember } from "./member.ts";
import { draftsIn } from "./save.ts";
import { Saves } from "./saves.ts";
import { StagingStorage } from "./staging-storage.ts";
import {
  completeKeep,
  completeLoad,
  keepFoldersPrivate,
  prepareStart,
  recover,
  type Start,
  wasUsed,
  watchAppendOnly,
} from "./start.ts";
import { whyOlderThanSave } from "./survey.ts";
import { chooseSyncMode } from "./sync-mode.ts";
import { Syncs } from "./syncs.ts";
import { FileWatch, LOOK_EVERY_MS } from "./watch.ts";

const SAVE_AND_RESTART =
  "kvnode's memory may be the only copy of the data, so first run SAVE. Once that has succeeded, " +
  "restart kvnode, which then loads that save. If you have replaced Redis's files too, it loads " +
  "those instead, and the event storage.rescued in the log names the save.";

/** Throws CommandError if the node can't start, or if the files lack writes when it has stopped. */
export async function serveWithFiles(
  input: ServeInput<GroupNodeSettings>,
  files: FileSettings,
  { isMember, values }: Pick<Translation, "isMember" | "values">,
): Promise<void> {
  const { configured, logger } = input;
  const refuse = (error: unknown): never => {
    if (error instanceof CommandError) throw error;
    throw new CommandError(explain(error, files), EXIT.usage, { cause: error });
  };
  using stack = new DisposableStack();
  // A signal during the recovery takes effect once the node starts.
  let signal: NodeJS.Signals | undefined;
  if (input.embedder === undefined) void catchStopSignals().then((caught) => (signal = caught));
  await Promise.try(checkLinks, join(files.directory, DATA_FOLDER)).catch(refuse);
  await Promise.try(keepFoldersPrivate, files).catch(refuse);
  const isLocking =
    (persists(files) && !isMember) || (await Promise.try(wasUsed, files).catch(refuse));
  if (isLocking) {
    stack.defer(await Promise.try(lock, files, configured.nodeId).catch(refuse));
    await recover(files, logger).catch(refuse);
  }
  if (isMember) {
    const member = await prepareMember(files, input).catch(refuse);
    const isInDir = configured.dataDirectory === join(files.directory, DATA_FOLDER);
    const rescueDirectory = isInDir ? files.directory : undefined;
    return await serveGroupNode(input, { ...member, rescueDirectory });
  }
  try {
    const parts = { files, values, logger, stack, refuse, signal: () => signal };
    const failure = await serveAlone(input, parts);
    if (failure !== undefined) throw new CommandError(`Redis's files lack writes. ${failure}`);
  } finally {
    // If this fails, the next start repeats the recovery.
    const warn = (error: unknown) =>
      logger.warn("redis.files_unchecked", { reason: explain(error, files) });
    if (isLocking) await recover(files, logger).catch(warn);
  }
}

/**
 * Runs a single node until it stops. If Redis's files may then lack writes, it resolves to the
 * reason. Damage to the data directory is found only when the directory is opened. In that case,
 * the function calls itself with `damage`, to decide again whether to load Redis's files.
 */
async function serveAlone(
  input: ServeInput<GroupNodeSettings>,
  parts: Omit<Parts, "start">,
  damage?: StorageError,
): Promise<string | undefined> {
  const start = await prepareStart(parts.files, damage).catch(parts.refuse);
  const { problem } = start.survey;
  if (problem !== undefined) parts.logger.warn("redis.data_mismatched", { reason: `${problem}.` });
  const node = new NodeWithFiles({ ...parts, start });
  try {
    await serveGroupNode(input, node);
    return node.failure;
  } catch (error) {
    const { cause } = error as Error;
    const isDamaged = cause instanceof StorageError && cause.damage !== undefined;
    // A former group member never falls back to Redis's files, which may be months old.
    if (!isDamaged || start.loads || start.ledger.contents.wasMember) throw error;
    return await serveAlone(input, parts, cause);
  }
}

/**
 * Locks `dir`, and returns the unlock function. The data directory's own lock is not enough: it is
 * taken after the start has changed files, and moves when that directory is renamed.
 */
function lock(files: FileSettings, nodeId: string): () => void {
  const { directory } = files;
  accessSync(directory, constants.R_OK | constants.W_OK | constants.X_OK);
  const makeRoom = () => {
    for (const draft of draftsIn(files)) rmSync(draft, { recursive: true });
    removeLeftovers(join(directory, DATA_FOLDER, DATABASE_FILE));
  };
  return lockDirectory(directory, nodeId, makeRoom).release;
}

interface Parts extends Pick<Translation, "values"> {
  readonly files: FileSettings;
  readonly start: Start;
  readonly logger: Logger;
  readonly stack: DisposableStack;
  refuse(error: unknown): never;
  /** The stop signal, once the process has received one. */
  signal(): NodeJS.Signals | undefined;
}

class NodeWithFiles implements Extension {
  readonly #parts: Parts;
  readonly #staging = new StagingStorage();
  readonly #syncs = new Syncs();
  #deferred: DeferredSyncs | undefined;
  /** Undefined until clients are served. */
  #saves: Saves | undefined;
  #config: LiveConfig | undefined;

  constructor(parts: Parts) {
    this.#parts = parts;
  }

  /** Why the files may lack writes, once the node has stopped. */
  get failure(): string | undefined {
    if (this.#saves !== undefined) return this.#saves.failure;
    const { files, start } = this.#parts;
    const { state, covers } = start.survey.facts[formatOf(files)];
    const isSaved = start.loads || (state === "own" && covers);
    return isSaved ? undefined : "kvnode was stopped during its start; start and stop it again.";
  }

  get rescueDirectory(): string {
    return this.#parts.files.directory;
  }

  get unixClock() {
    return { savedOriginMs: this.#parts.start.ledger.contents.originMs };
  }

  readonly savedCopies = FORMATS.length;
  readonly origin = () => this.#parts.start.ledger.contents;
  readonly adviceOnLoss = () => (this.#saves?.hasJoinedGroup ? undefined : SAVE_AND_RESTART);
  readonly rescueFormat = () => this.#saves?.rescueFormat;
  readonly wantsRescue = () => this.#saves?.wantsRescue ?? false;
  readonly wrote: Extension["wrote"] = (...request) => this.#saves?.wrote(...request);
  readonly redis = {
    persistence: () => ({ ...this.#saves?.info, ...this.#syncs.info }),
    syncs: this.#syncs,
    configuration: () => this.#config,
    flushedAll: async () => await this.#saves?.flushedAll(),
  };

  readonly wrap: NonNullable<Extension["wrap"]> = (storage) => {
    const { ledger, survey, loads } = this.#parts.start;
    this.#staging.target = storage;
    this.#deferred = storage.deferred;
    ledger.checkFiles = () => storage.checkFiles?.();
    const { milestones } = storage;
    ledger.passMilestone = () => milestones?.pass();
    if (milestones) ledger.passMilestoneAtOnce = (sync) => milestones.passAtOnce(sync);
    const commit = (changes: readonly GroupChange[]) => {
      if (this.#saves?.hasJoinedGroup) {
        this.#saves.wroteInGroup();
        // Elections need durable votes and writes, so sync every commit once the node has a peer.
        this.#syncs.mode = "always";
      }
      ledger.beforeCommit();
      this.#staging.commit(changes);
      this.#syncs.committed(changes);
    };
    const load = () => {
      const groups = [...storage.load()].map((it) => ({ ...it, entries: loadAtOnce(it) }));
      const own = groups.find(({ group }) => group === 0);
      // Take the higher of the two: the watermark is stored only periodically, and the newest entry
      // may have been a tombstone that was purged.
      const sequence = own ? Math.max(own.record.watermark, own.entries.newest) : 0;
      const problem = loads ? undefined : whyOlderThanSave(survey, sequence);
      if (problem !== undefined) throw new StorageError(problem, { damage: "mismatch" });
      return groups;
    };
    return { ...storage, commit, load };
  };

  async start(parts: ExtensionParts): Promise<void> {
    const { files, values, start, logger, stack, refuse } = this.#parts;
    const { ledger, survey, loads, source } = start;
    const leader = await unlessAborted(parts.stopping, leaderOf(parts));
    const clocks = clocksOf(parts, leader.downtime.unixClock);
    const shared = { ...parts, files, values, clocks, logger, syncs: this.#syncs };
    followDataLimit(parts.garbage, parts.node, parts.server.budgets);
    try {
      if (loads) {
        const isOwn = source !== undefined && survey.facts[source.format].state === "own";
        const loading = { ...shared, leader, staging: this.#staging, isOwn };
        const origin = source && (await load({ ...loading, found: source }));
        ledger.contents = { ...ledger.contents, ...origin };
        await completeLoad(start, logger);
      } else {
        await completeKeep(start, logger);
      }
      const isWatched = await watchAppendOnly(start);
      this.#saves = new Saves({ ...shared, ledger, doubtsFlagFiles: !loads && survey.wasRunning });
      const failure = isWatched ? undefined : await this.#saves.save("first", ["aof"]);
      // The append-only files can't be marked as outdated, so Redis would later load them without
      // noticing that writes are missing. Refuse to serve.
      if (failure && files.appendOnly) throw new CommandError(failure, EXIT.temporary);
      stack.defer(addCommands(commandsFor(this.#saves)));
      this.#config = new LiveConfig({ ...shared, saves: this.#saves });
      this.#startSyncs(parts);
      if (persists(files)) this.#watchFiles(parts);
      if (values.maxmemory) evictExcess(parts);
    } catch (error) {
      if (error === parts.stopping.reason) throw error;
      refuse(error instanceof UsageError ? failedLoad(error, survey) : error);
    }
  }

  #startSyncs({ node: { journal, group, clock, durable } }: ExtensionParts): void {
    const { files, start, logger } = this.#parts;
    const deferred = this.#deferred;
    const choice = chooseSyncMode(files, start.ledger.contents, deferred !== undefined || !durable);
    this.#syncs.start({ deferred, journal, group, clock, logger }, choice.appendfsync);
    if (durable) logger.info("storage.sync_mode", { ...choice });
  }

  #watchFiles({ node: { clock }, stopping }: ExtensionParts): void {
    const { files, start, logger } = this.#parts;
    const isActive = () => !stopping.aborted && !this.#saves?.hasJoinedGroup;
    for (const format of FORMATS) {
      const watch = new FileWatch(format, { files, ledger: start.ledger, logger, isActive });
      clock.scheduler.checks.every(clock, LOOK_EVERY_MS, () => void watch.look());
    }
  }

  async end(): Promise<void> {
    // Wait for pending changes of the ledger, such as the record that a file was removed.
    await this.#parts.start.ledger.idle;
    await this.#saves?.end(this.#parts.signal());
  }
}

/**
 * Starts eviction if the data exceeds the limit, which may have been higher in the last run. As in
 * a load, data within the overdraft is kept.
 */
function evictExcess({ node: { memory, group } }: ExtensionParts): void {
  if (-memory.roomDataBytes > overdraftDataBytes(memory.limitBytes)) group.memorySettingsChanged();
}

/**
 * Returns the clocks for saves. They do not refer to the leader, which would keep its replica in
 * memory after the node has joined a group and replaced that replica.
 */
function clocksOf({ node }: ExtensionParts, unixClock: UnixClockView | undefined): Clocks {
  return {
    downtime: { unixClock },
    clockMs: node.group.reads.clockMs,
    timeOfDayMs: () => node.clock.timeOfDayMs(),
  };
}

async function leaderOf({ node }: ExtensionParts) {
  const { group, journal } = node;
  const members = () =>
    group.record.admittedTo ?? group.roster.members.map(({ address }) => address);
  const isMember = () => members().length > 1 || group.roster.removed;
  const isDecided = () => isMember() || (group.leader ?? journal.failure) !== undefined;
  await poll(node.clock, isDecided, { everyMs: 1 });
  // Fail the start on a disk error. The node can't elect itself without a commit, so it would
  // otherwise report LOADING for as long as the disk fails.
  if (!isMember()) return group.leader?.proposer ?? failStartup(journal.failure);
  throw new UsageError(
    group.roster.removed
      ? `This node was removed from its group; set KVNODE_MEMBERS to ${members().join()},` +
          `${node.settings.address}, and add it again with kvnode member add.`
      : `This node is a member of a group; set KVNODE_MEMBERS to ${members().join()}.`,
  );
}
