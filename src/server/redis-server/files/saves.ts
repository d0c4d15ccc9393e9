/** When a node writes Redis's files. Saves run one after another. */
import type { Logger } from "#base/logging/log.ts";
import type { Write } from "#core/entries/formats/entry.ts";
import { isInternal, isLibraryKey } from "#core/entries/keys/internal-keys.ts";
import type { ExtensionParts } from "../../serving/extension.ts";
import { type FileSettings, persists } from "../file-settings.ts";
import { explain, SaveError } from "./errors.ts";
import { FORMATS, type Format, find, formatOf } from "./found.ts";
import type { Ledger } from "./ledger.ts";
import { type SaveParts, save } from "./save.ts";

const CHECK_EVERY_MS = 100;
/** The pause after a failure doubles, because each attempt may fill the disk for a moment. */
const RETRY_MS = { first: 5_000, most: 60_000 };

const AOF: readonly Format[] = ["aof"];

/** SAVE, BGSAVE or a rule, BGREWRITEAOF, and the save of a node that is stopping. */
type Kind = "foreground" | "background" | "rewrite" | "last";

export interface SavesParts extends ExtensionParts, Pick<SaveParts, "leader"> {
  readonly files: FileSettings;
  readonly ledger: Ledger;
  readonly logger: Logger;
}

interface History {
  count: number;
  status: "ok" | "err";
  seconds: number;
}

export class Saves {
  /** Why the files may lack writes after `end`. */
  failure: string | undefined;
  readonly #parts: SavesParts;
  /** How many keys clients have written, and how many of those writes the RDB file has. */
  #changes: number;
  #savedChanges = 0;
  /** As in Redis, the start counts as a save. */
  #savedAtMs = Date.now();
  #retry = { atMs: 0, pauseMs: RETRY_MS.first };
  readonly #history: Record<Format, History> = {
    rdb: { count: 0, status: "ok", seconds: -1 },
    aof: { count: 0, status: "ok", seconds: -1 },
  };
  /** The first one is running, since `#beganAtMs`. */
  readonly #queue: Kind[] = [];
  #beganAtMs = 0;
  #last: Promise<unknown> = Promise.resolve();
  /** Aborts the saves that are in the queue when a stop begins. */
  #canceling = new AbortController();
  /** What a stop writes. */
  #atStop: readonly Format[];
  readonly #ended = Promise.withResolvers<void>();

  constructor(parts: SavesParts) {
    this.#parts = parts;
    const { files, ledger, node } = parts;
    // After a crash, the number is unknown.
    this.#changes = ledger.covers(formatOf(files)) || !persists(files) ? 0 : 1;
    this.#atStop = this.#formats(persists(files));
    node.clock.scheduler.checks.every(node.clock, CHECK_EVERY_MS, () => this.#checkRules());
  }

  get lastSave(): number {
    return Math.floor(this.#savedAtMs / 1_000);
  }

  /** Whether `kvnode member add` has made this node a member, whose writes come from anywhere. */
  get hasJoinedGroup(): boolean {
    return this.#parts.node.group.roster.members.length > 1;
  }

  /** The fields of INFO persistence. */
  get info() {
    const { rdb, aof } = this.#history;
    const [running] = this.#queue;
    const seconds = Math.floor((Date.now() - this.#beganAtMs) / 1_000);
    return {
      rdb_changes_since_last_save: this.#changes - this.#savedChanges,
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

  /** Members need no count, because every change of one also writes its key. */
  wrote(writes: readonly Write[]): void {
    for (const { key } of writes) {
      if (isInternal(key) && !isLibraryKey(key)) continue;
      this.#changes += 1;
      this.#parts.ledger.uncover();
    }
  }

  has(kind: Kind): boolean {
    return this.#queue.includes(kind);
  }

  /** Resolves to the reason if it fails. */
  save(kind: Kind, formats = kind === "rewrite" ? AOF : this.#formats(true)) {
    const { signal } = kind === "last" ? new AbortController() : this.#canceling;
    this.#queue.push(kind);
    const done = this.#last.then(() => this.#run(kind, formats, signal));
    this.#last = done;
    return done;
  }

  /** Resolves after the last save, or with false if that fails, and the node keeps running. */
  async shutDown(writesRdb: boolean | undefined, isForced: boolean): Promise<boolean> {
    const formats = this.#formats(writesRdb ?? persists(this.#parts.files));
    if (!isForced && (await this.#saveLast(formats)) !== undefined) return false;
    this.#atStop = formats;
    this.#parts.stop("SHUTDOWN");
    await this.#ended.promise;
    return true;
  }

  /** Call this after the last write. */
  async end(): Promise<void> {
    this.failure = await this.#saveLast(this.#atStop);
    this.#ended.resolve();
  }

  #saveLast(formats: readonly Format[]): Promise<string | undefined> {
    this.#canceling.abort(new SaveError("The save was canceled, because the node is stopping."));
    this.#canceling = new AbortController();
    return this.save("last", this.hasJoinedGroup ? [] : formats);
  }

  /** Even NOSAVE leaves every write in the append-only files of Redis. */
  #formats(writesRdb: boolean): readonly Format[] {
    return FORMATS.filter((format) =>
      format === "rdb" ? writesRdb : this.#parts.files.appendOnly,
    );
  }

  #checkRules(): void {
    const { files, node } = this.#parts;
    const nowMs = Date.now();
    if (this.#queue.length > 0 || node.stopping || node.clock.nowMs() < this.#retry.atMs) return;
    const isDue = files.saveRules.some(
      ({ seconds, changes }) =>
        this.#changes - this.#savedChanges >= changes && nowMs - this.#savedAtMs >= 1_000 * seconds,
    );
    if (isDue && !this.hasJoinedGroup) void this.save("background");
  }

  async #run(kind: Kind, wanted: readonly Format[], signal: AbortSignal) {
    const { logger, ledger, files, node } = this.#parts;
    const histories = wanted.map((format) => this.#history[format]);
    this.#beganAtMs = Date.now();
    try {
      const formats = kind === "last" ? await this.#outdated(wanted) : wanted;
      if (formats.length === 0) return undefined;
      if (this.hasJoinedGroup)
        throw new SaveError("A member writes no files; use `kvnode export`.");
      const changes = this.#changes;
      const bytes = await save({ ...this.#parts, formats, signal, isUrgent: kind === "last" });
      if (changes === this.#changes && !this.hasJoinedGroup) await ledger.cover(formats);
      const elapsedMs = Date.now() - this.#beganAtMs;
      const seconds = Math.round(elapsedMs / 1_000);
      for (const it of histories) Object.assign(it, { count: it.count + 1, status: "ok", seconds });
      if (formats.includes("rdb")) [this.#savedChanges, this.#savedAtMs] = [changes, Date.now()];
      this.#retry = { atMs: 0, pauseMs: RETRY_MS.first };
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

  async #outdated(formats: readonly Format[]): Promise<Format[]> {
    const { files, ledger } = this.#parts;
    const found = await Promise.all(formats.map((format) => find(files, format)));
    return formats.filter((format, at) => !ledger.covers(format) || !ledger.owns(found[at]));
  }
}
