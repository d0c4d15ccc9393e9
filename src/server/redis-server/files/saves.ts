/** Decides when a node writes Redis's files. Saves run one after another. */

import type { Logger } from "#base/logging/log.ts";
import { FLUSH_KEY } from "#core/entries/flush-entry.ts";
import type { Write } from "#core/entries/formats/entry.ts";
import { isInternal, isLibraryKey } from "#core/entries/keys/internal-keys.ts";
import { throwIfBug } from "#core/storage/disk/disk-error.ts";
import type { ExtensionParts } from "../../serving/extension.ts";
import { STARTED_AT_SECONDS } from "../../serving/gauges.ts";
import type { RescueFormat } from "../../serving/rescue.ts";
import {
  DEFAULT_SAVE_RULES,
  type FileSettings,
  persists,
  type SaveRule,
  type StopMode,
} from "../file-settings.ts";
import { explain, SaveError } from "./errors.ts";
import { FORMATS, type Format, find } from "./found.ts";
import { saveLast } from "./last-save.ts";
import type { Ledger } from "./ledger.ts";
import { OwnFiles, RestoreInPlace } from "./own-files.ts";
import { rescueAsRdb } from "./rescue-rdb.ts";
import { type SaveParts, save } from "./save.ts";

const CHECK_EVERY_MS = 100;
/**
 * The pause before a failed save is retried. It doubles each time, because each attempt may fill
 * the disk for a moment.
 */
const RETRY_MS = { first: 5_000, most: 60_000 };

const AOF: readonly Format[] = ["aof"];

/**
 * What has caused a save. In order: SAVE, BGSAVE or a `save` rule, BGREWRITEAOF, the node's start,
 * its stop, and the return of a lost data directory.
 */
type Kind = "foreground" | "background" | "rewrite" | "first" | "last" | "return";

export interface SavesParts extends ExtensionParts, Pick<SaveParts, "clocks" | "syncs" | "values"> {
  readonly files: FileSettings;
  readonly ledger: Ledger;
  readonly logger: Logger;
  /**
   * Whether a stop must save even if the flag files say that the files have every write. In a data
   * directory that was copied from a running node, the flag files may be older than the data.
   */
  readonly doubtsFlagFiles: boolean;
}

interface History {
  count: number;
  status: "ok" | "err";
  seconds: number;
  /** The count of client changes at the time of the last save. */
  changes: number;
  /** The time of the last save. As in Redis, the start counts as a save. */
  savedAtMs: number;
}

function newHistory(): History {
  return { count: 0, status: "ok", seconds: -1, changes: 0, savedAtMs: Date.now() };
}

export class Saves {
  /** Why the final save has failed, if it has. `end` sets it. */
  failure: string | undefined;
  /**
   * The `save` rules. CONFIG SET may change them, but such a change never creates or removes the
   * data directory.
   */
  rules: readonly SaveRule[];
  /** Whether the stop was to save, and has not. `end` sets it. */
  wantsRescue = false;
  readonly #parts: SavesParts;
  readonly #ownFiles: OwnFiles;
  /** How many keys clients have written. */
  #changes: number;
  /** Whether the RDB file is the empty one that FLUSHALL has saved. */
  #isFlushed = false;
  #retry = { atMs: 0, pauseMs: RETRY_MS.first };
  readonly #history: Record<Format, History> = { rdb: newHistory(), aof: newHistory() };
  /** The pending saves. The first is running, and began at `#beganAtMs`. */
  readonly #queue: Kind[] = [];
  #beganAtMs = 0;
  #lastKind: Kind | undefined;
  #last: Promise<unknown> = Promise.resolve();
  /** Aborts the saves that are in the queue when a stop begins. */
  #canceling = new AbortController();
  /** The save option of the stop in progress. Undefined while the node is not stopping. */
  #stopMode: StopMode | undefined;
  readonly #ended = Promise.withResolvers<void>();

  constructor(parts: SavesParts) {
    this.#parts = parts;
    const { files, ledger, node } = parts;
    this.rules = files.saveRules;
    this.#ownFiles = new OwnFiles(files, ledger);
    // After a crash, the number of unsaved changes is unknown, so it counts as 1.
    this.#changes = FORMATS.some((format) => ledger.covers(format)) || !persists(files) ? 0 : 1;
    node.clock.scheduler.checks.every(node.clock, CHECK_EVERY_MS, () => this.#checkRules());
  }

  get lastSave(): number {
    const { count, savedAtMs } = this.#history.rdb;
    return count === 0 ? STARTED_AT_SECONDS : Math.floor(savedAtMs / 1_000);
  }

  /**
   * Whether `kvnode member add` has put this node in a group, where other nodes write too. That
   * still holds after its removal, even if only one member is left, and after it has dropped its
   * data for a return that was then canceled.
   */
  get hasJoinedGroup(): boolean {
    const { roster, record } = this.#parts.node.group;
    return roster.members.length > 1 || roster.removed || record.admittedTo !== undefined;
  }

  /** Undefined in a group, whose data is restored from a backup. */
  get rescueFormat(): RescueFormat | undefined {
    return this.hasJoinedGroup ? undefined : rescueAsRdb(this.#parts);
  }

  /** The fields of INFO persistence. */
  get info() {
    const { rdb, aof } = this.#history;
    const [running] = this.#queue;
    const seconds = Math.floor((Date.now() - this.#beganAtMs) / 1_000);
    return {
      rdb_changes_since_last_save: this.#changes - rdb.changes,
      rdb_bgsave_in_progress: Number(this.has("background")),
      rdb_last_save_time: this.lastSave,
      rdb_last_bgsave_status: rdb.status,
      rdb_last_bgsave_time_sec: rdb.seconds,
      rdb_current_bgsave_time_sec: running === "background" ? seconds : -1,
      rdb_saves: rdb.count,
      aof_enabled: Number(this.#parts.files.appendOnly),
      aof_rewrite_in_progress: Number(running === "rewrite"),
      aof_rewrite_scheduled: Number(this.has("rewrite") && running !== "rewrite"),
      aof_last_rewrite_time_sec: aof.seconds,
      aof_current_rewrite_time_sec: running === "rewrite" ? seconds : -1,
      aof_last_bgrewrite_status: aof.status,
      aof_rewrites: aof.count,
    };
  }

  /**
   * Counts clients' changes for the `save` rules. The internal entries of collection members are
   * skipped, because each change of a member also writes the collection's key.
   */
  wrote(writes: readonly Write[], flushedKeys: number): void {
    for (const { key } of writes) {
      if (isInternal(key) && !isLibraryKey(key) && key !== FLUSH_KEY) continue;
      this.#changes += key === FLUSH_KEY ? Math.max(1, flushedKeys) : 1;
      this.#parts.ledger.uncover();
    }
  }

  /**
   * Notes a commit in a group. `wrote` misses the writes of other leaders, so their number is
   * unknown, and counts as 1.
   */
  wroteInGroup(): void {
    const { rdb, aof } = this.#history;
    this.#changes = Math.max(this.#changes, rdb.changes + 1, aof.changes + 1);
    this.#parts.ledger.uncover();
  }

  has(kind: Kind): boolean {
    return this.#queue.includes(kind);
  }

  /**
   * Queues a save. Resolves to undefined on success, and otherwise to the reason for the failure.
   */
  save(kind: Kind, formats = kind === "rewrite" ? AOF : this.#formats(true)) {
    const { signal } = kind === "last" ? new AbortController() : this.#canceling;
    // As in Redis, BGSAVE fixes its moment before the next command of a pipeline runs.
    const startsNow = kind === "background" && this.#queue.length === 0 && !this.hasJoinedGroup;
    this.#queue.push(kind);
    const run = () => this.#run(kind, formats, signal);
    const done = startsNow ? run() : this.#last.then(run);
    this.#last = done;
    return done;
  }

  /**
   * Saves after FLUSHALL, as Redis does, so that a stop without a save can't bring the keys back.
   */
  async flushedAll(): Promise<void> {
    if (this.rules.length === 0 || this.hasJoinedGroup) return;
    if (this.#isFlushed && this.#queue.length === 0) return;
    const changes = this.#changes;
    const isEmpty = this.#parts.node.group.replica.keys === 0;
    const failure = await this.save("foreground", ["rdb"]);
    this.#isFlushed = failure === undefined && isEmpty && this.#history.rdb.changes === changes;
  }

  /**
   * Handles SHUTDOWN. Resolves to true after the final save. If saving fails without FORCE, it
   * resolves to false, and the node keeps running.
   */
  async shutDown(mode: StopMode, isForced: boolean): Promise<boolean> {
    this.#stopMode = mode;
    if (!isForced && (await this.#saveLast(mode)) !== undefined) {
      this.#stopMode = undefined;
      return false;
    }
    this.#parts.stop("SHUTDOWN");
    await this.#ended.promise;
    return true;
  }

  /**
   * Makes the final save, so call it after the last write. `signal` is the signal that stopped the
   * node, if any.
   */
  async end(signal: NodeJS.Signals | undefined): Promise<void> {
    const { files, ledger } = this.#parts;
    this.#stopMode ??= (signal && files.stopModes[signal]) ?? "default";
    const discards = !this.#writesRdb(this.#stopMode) && !files.appendOnly;
    this.failure = await this.#saveLast(this.#stopMode);
    // Files that are lost only after the last save may have been replaced along with that save.
    const isSaved = this.failure === undefined && ledger.isDetached;
    this.wantsRescue = this.hasJoinedGroup || !(discards || isSaved);
    try {
      if (this.hasJoinedGroup) await this.#recordMembership();
      else if (discards && this.#hasUnsavedData()) await ledger.discardUnsaved();
    } catch (error) {
      this.failure = explain(error, files);
    }
    this.#ended.resolve();
  }

  #saveLast(mode: StopMode): Promise<string | undefined> {
    this.#canceling.abort(new SaveError("The save was canceled, because the node is stopping."));
    this.#canceling = new AbortController();
    return this.save("last", this.hasJoinedGroup ? [] : this.#formats(this.#writesRdb(mode)));
  }

  /**
   * Whether a stop writes the RDB file. As in Redis, by default it does only with persistence on.
   */
  #writesRdb(mode: StopMode): boolean {
    if (mode !== "default") return mode === "save";
    return persists({ ...this.#parts.files, saveRules: this.rules });
  }

  async #recordMembership(): Promise<void> {
    const { ledger } = this.#parts;
    if (!ledger.contents.wasMember) await ledger.updateIfRoom({ wasMember: true });
  }

  /**
   * The formats to save. Append-only files are saved even after SHUTDOWN NOSAVE, because under
   * Redis they would have every write.
   */
  #formats(writesRdb: boolean): readonly Format[] {
    return FORMATS.filter((format) =>
      format === "rdb" ? writesRdb : this.#parts.files.appendOnly,
    );
  }

  #checkRules(): void {
    const { files, ledger, node } = this.#parts;
    const nowMs = Date.now();
    if (this.#queue.length > 0 || node.stopping) return;
    const mayRetry = node.clock.nowMs() >= this.#retry.atMs;
    // Writes wait for this save, so the failure of another kind does not delay it.
    const unrecorded = mayRetry || this.#lastKind !== "return" ? ledger.formatsToReattach() : null;
    if (unrecorded) void this.save("return", unrecorded);
    if (unrecorded || !mayRetry) return;
    const isDue = (last: History, rules: readonly SaveRule[]) =>
      rules.some(
        ({ seconds, changes }) =>
          this.#changes - last.changes >= changes && nowMs - last.savedAtMs >= 1_000 * seconds,
      );
    const { rdb, aof } = this.#history;
    if (this.hasJoinedGroup) {
      // After a failure, each check tries again, and `end` reports it.
      this.#last = this.#last.then(() => this.#recordMembership()).catch(throwIfBug);
    } else if (isDue(rdb, this.rules)) void this.save("background");
    else if (files.appendOnly && isDue(aof, DEFAULT_SAVE_RULES)) void this.save("rewrite");
  }

  async #run(kind: Kind, wanted: readonly Format[], signal: AbortSignal) {
    const { logger, ledger, files, node } = this.#parts;
    const histories = wanted.map((format) => this.#history[format]);
    this.#beganAtMs = Date.now();
    this.#lastKind = kind;
    try {
      using returning = kind === "return" ? ledger.reattach() : undefined;
      ledger.detachIfLost();
      const formats = kind === "last" ? await this.#outdated(wanted) : wanted;
      if (formats.length === 0) return await returning?.complete();
      if (this.hasJoinedGroup)
        throw new SaveError("A member writes no files; use `kvnode export`.");
      const changes = this.#changes;
      const isStale = () => changes !== this.#changes || this.hasJoinedGroup;
      const isRequired = kind === "first";
      const isUrgent = isRequired || kind === "last";
      if (formats.includes("rdb")) this.#isFlushed = false;
      const parts = { ...this.#parts, formats, signal, isUrgent, isRequired, isStale };
      const bytes = await this.#write(kind, { ...parts, ownFiles: this.#ownFiles });
      await returning?.complete();
      const elapsedMs = Date.now() - this.#beganAtMs;
      const seconds = Math.round(elapsedMs / 1_000);
      const saved = { status: "ok", seconds, changes, savedAtMs: Date.now() };
      for (const it of histories) Object.assign(it, saved, { count: it.count + 1 });
      if (formats.includes("rdb")) this.#parts.server.transfers.forgetLast();
      this.#retry = { atMs: 0, pauseMs: RETRY_MS.first };
      if (bytes === undefined) return undefined;
      logger.info("redis.files_saved", { formats: formats.join(), bytes, elapsedMs });
      return undefined;
    } catch (error) {
      const reason = explain(error, files);
      if (error === signal.reason) return reason;
      for (const history of histories) history.status = "err";
      const { pauseMs } = this.#retry;
      const nextMs = Math.min(RETRY_MS.most, 2 * pauseMs);
      this.#retry = { atMs: node.clock.nowMs() + pauseMs, pauseMs: nextMs };
      logger.error("redis.files_unsaved", { reason });
      return reason;
    } finally {
      this.#queue.shift();
    }
  }

  /** Resolves to the size of a file, or to undefined if the save has a new name. */
  async #write(kind: Kind, parts: SaveParts): Promise<number | undefined> {
    const { ledger, rescue } = this.#parts;
    try {
      const bytes = await (kind === "last" ? saveLast(parts) : save(parts));
      if (!parts.isStale()) await ledger.cover(parts.formats);
      if (!ledger.isDetached) await ledger.passMilestone();
      return bytes;
    } catch (error) {
      if (!(error instanceof RestoreInPlace) || rescue === undefined) throw error;
      await rescue.save();
      return undefined;
    }
  }

  #isSaved(format: Format): boolean {
    const { ledger, doubtsFlagFiles } = this.#parts;
    return ledger.covers(format) && (!doubtsFlagFiles || this.#history[format].count > 0);
  }

  /**
   * Whether the RDB file lacks data. `#isSaved` alone is not enough, because it stays true after
   * someone has removed the file.
   */
  #hasUnsavedData(): boolean {
    const { ledger, node } = this.#parts;
    return !this.#isSaved("rdb") || (!ledger.records("rdb") && node.group.replica.newest > 0);
  }

  async #outdated(formats: readonly Format[]): Promise<Format[]> {
    const { files, ledger } = this.#parts;
    const found = await Promise.all(formats.map((format) => find(files, format)));
    // Without `save` rules, Redis would not write the RDB file at a stop. An operator may rely on
    // that and put a backup at its path. So do not overwrite an RDB file that is not kvnode's own.
    const sparesRdb = this.rules.length === 0 && this.#stopMode !== "save";
    return formats.filter((format, at) => {
      if (ledger.owns(found[at])) return !this.#isSaved(format);
      return !(format === "rdb" && sparesRdb && found[at] !== undefined);
    });
  }
}
