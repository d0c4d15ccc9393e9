/** Replays append-only files, and gives their final state as RedisRecords; see DESIGN.md. */
import { closeSync, openSync, readSync } from "node:fs";
import type { StopSignal } from "#base/clock.ts";
import { KvError } from "#base/errors.ts";
import { ReplyError } from "../redis/resp/reply.ts";
import { contentBytes } from "../redis-files/parts.ts";
import { type RdbOptions, readRdbInSteps } from "../redis-files/rdb/read.ts";
import { type RdbStart, readStartOf } from "../redis-files/rdb/read-start.ts";
import {
  type RecordSteps,
  RedisFileError,
  type RedisRecord,
  withoutPauses,
} from "../redis-files/records.ts";
import { CommandReader, REPAIR_ADVICE, type Section, scanCommands } from "./commands.ts";
import { CommandFailure, REWRITE_ADVICE } from "./failure.ts";
import { type AppendOnlyFiles, inFile } from "./find.ts";
import type { KeyspaceOptions } from "./keyspace.ts";
import { dataEndOf } from "./marker.ts";
import { Replay } from "./replay.ts";
import { isSpillError } from "./spill.ts";

const MIB = 1024 * 1024;
/** How long the replay runs before it yields to the event loop. */
const TURN_MS = 10;

export interface AppendOnlyOptions extends Partial<KeyspaceOptions> {
  readonly temporaryDirectory: string;
  /** Whether a torn last command or an unfinished MULTI is dropped instead of refused. */
  readonly loadsTruncated: boolean;
  readonly signal?: StopSignal | undefined;
  /** Called before each pause for the event loop, with the bytes of commands replayed so far. */
  readonly onProgress?: (replayedBytes: number) => void;
}

/** The result of a replay. It keeps files open until it is disposed of. */
export interface AppendOnlyState extends Disposable {
  /** Who wrote the RDB base. Undefined unless the first file starts in the RDB format. */
  readonly base: RdbStart | undefined;
  /** The total size of the keys and values in the RDB base, as `contentBytes` counts it. */
  readonly baseBytes: number;
  readonly hasCommands: boolean;
  /** How many bytes of an incomplete command or transaction were dropped from the last file. */
  readonly droppedBytes: number;
  /** Whether kvnode has marked the files as lacking writes. The marker itself is skipped. */
  readonly hasMarker: boolean;
  /** Yields each key once, with the databases in any order. It may be called again. */
  records(): Generator<RedisRecord>;
  /**
   * Like `records`, but also yields undefined for pauses. `onRead` counts the base file's bytes.
   */
  recordsInSteps(onRead?: RdbOptions["onRead"]): RecordSteps;
}

/** Resolves once everything is verified. Throws RedisFileError, and errors of the file system. */
export async function readAppendOnly(
  files: AppendOnlyFiles,
  options: AppendOnlyOptions,
): Promise<AppendOnlyState> {
  const reading = new Reading(files, options);
  try {
    let turnEndsMs = 0;
    for (const _ of reading.steps()) {
      if (performance.now() < turnEndsMs) continue;
      options.onProgress?.(reading.replayedBytes);
      await new Promise((resolve) => setImmediate(resolve));
      options.signal?.throwIfAborted();
      turnEndsMs = performance.now() + TURN_MS;
    }
    return reading;
  } catch (error) {
    reading[Symbol.dispose]();
    throw reading.explain(error);
  }
}

class Reading implements AppendOnlyState {
  base: RdbStart | undefined;
  baseBytes = 0;
  hasCommands = false;
  replayedBytes = 0;
  droppedBytes = 0;
  hasMarker = false;
  readonly #files: AppendOnlyFiles;
  readonly #options: AppendOnlyOptions & KeyspaceOptions;
  readonly #replay: Replay;
  readonly #fds: number[] = [];
  /** The file that is being read. */
  #file = 0;

  constructor(files: AppendOnlyFiles, options: AppendOnlyOptions) {
    this.#files = files;
    const defaults = { memoryBytes: 32 * MIB, stringBytesMax: 64 * MIB, nowMs: Date.now() };
    this.#options = { ...defaults, ...options };
    this.#replay = new Replay(this.#options);
  }

  *steps(): Generator<unknown> {
    const replay = this.#replay;
    const { keyspace } = replay;
    // Open all files first, because a running Redis may remove one during the replay.
    for (const path of this.#files.paths) this.#fds.push(openSync(path, "r"));
    const [first] = this.#fds;
    if (first !== undefined && isRdb(first)) this.base = readStartOf(first);
    const sections = new Map<number, Section>();
    for (const [file, fd] of this.#fds.entries()) {
      this.#file = file;
      const isBase = file === 0 && this.base !== undefined;
      if (isBase && !this.#rdbOptions.isPreamble) continue;
      const start = isBase ? (yield* readRdbInSteps(fd, this.#rdbOptions)).end : 0;
      const { end, hasMarker } = dataEndOf(fd);
      this.hasMarker ||= hasMarker;
      sections.set(file, yield* this.#scan({ fd, start, end }));
    }
    this.#file = 0;
    for (const record of this.#baseRecords()) {
      if (record !== undefined) {
        this.baseBytes += contentBytes(record);
        replay.offer(record);
      }
      if (keyspace.isBehind) yield* keyspace.catchUp();
      yield;
    }
    for (const [file, section] of sections) {
      this.#file = file;
      const reader = new CommandReader(section);
      const bytesBefore = this.replayedBytes;
      for (let args = reader.next(); args !== undefined; args = reader.next()) {
        this.hasCommands = true;
        replay.run(args, { file, offset: reader.offset });
        if (keyspace.isBehind) yield* keyspace.catchUp();
        this.replayedBytes = bytesBefore + reader.offset - section.start;
        yield;
      }
    }
    yield* keyspace.finish();
  }

  records(): Generator<RedisRecord> {
    return withoutPauses(this.recordsInSteps());
  }

  recordsInSteps(onRead?: RdbOptions["onRead"]): RecordSteps {
    return this.#replay.records(this.#baseRecords(onRead));
  }

  explain(error: unknown): unknown {
    if (isSpillError(error)) {
      const needs = `needs a temporary file in ${this.#options.temporaryDirectory}`;
      const advice = "make sure that this directory is writable and has room";
      return new RedisFileError(`${needs}, which failed (${error.message})`, advice);
    }
    // Errors of commands are CommandFailures by now, so these come from the base file's records.
    const isRefusal = error instanceof KvError || error instanceof ReplyError;
    const cause = isRefusal
      ? new RedisFileError(`has data that kvnode refuses (${error.message})`, REWRITE_ADVICE)
      : error;
    const { paths, manifest } = this.#files;
    const path = paths[error instanceof CommandFailure ? error.file : this.#file];
    return manifest && path ? inFile(path, cause) : cause;
  }

  [Symbol.dispose](): void {
    for (const fd of this.#fds.splice(0)) closeSync(fd);
    this.#replay.keyspace.close();
  }

  /**
   * The options for reading the base. Redis names a base `.rdb` only if no commands follow in that
   * file, so such a file needs no extra pass to find where they start.
   */
  get #rdbOptions(): RdbOptions {
    const { manifest, paths } = this.#files;
    const isPreamble = manifest === undefined || paths[0]?.endsWith(".rdb") === false;
    return { stringBytesMax: this.#options.stringBytesMax, isPreamble };
  }

  #baseRecords(onRead?: RdbOptions["onRead"]): IteratorObject<RedisRecord | undefined> {
    if (this.base === undefined) return [].values();
    return readRdbInSteps(this.#fds[0] as number, { ...this.#rdbOptions, onRead });
  }

  /** Checks the format, and returns the part with whole commands and transactions. */
  *#scan(section: Section): Generator<undefined, Section> {
    const commands = scanCommands(section);
    let next = commands.next();
    for (; !next.done; next = commands.next()) {
      if (this.base !== undefined) this.#replay.announce(next.value.args);
      yield;
    }
    const { end, isInMulti } = next.value;
    if (end === section.end) return section;
    const isLast = this.#file === this.#fds.length - 1;
    if (!isLast || !this.#options.loadsTruncated) {
      const what = isInMulti ? "transaction" : "command";
      const advice = isLast
        ? REPAIR_ADVICE
        : "later files build on it, so restore it from a backup";
      throw new RedisFileError(`ends within the ${what} at offset ${end}`, advice);
    }
    this.droppedBytes = section.end - end;
    return { ...section, end };
  }
}

export function isRdb(fd: number): boolean {
  const start = Buffer.alloc(6);
  readSync(fd, start, 0, start.length, 0);
  return /^(REDIS|VALKEY)/.test(start.toString("latin1"));
}
