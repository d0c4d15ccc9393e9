/**
 * Holds the keys of a replay within bounded memory; see DESIGN.md. A key is either in the scratch
 * replica, a private replica on which the real commands run, or in the spill, a temporary file with
 * the key's records and the commands that were deferred since.
 */
import { KvError } from "#base/errors.ts";
import { runAtOnce } from "#base/scheduling/time-slice.ts";
import { ALL_DATABASES } from "#core/entries/keys/databases.ts";
import { commandOf, findCommand } from "../redis/commands/table/table.ts";
import { toKey } from "../redis/commands/toolkit/arguments.ts";
import { keyArguments, keysOf, keysUsedBy } from "../redis/commands/toolkit/plans.ts";
import type { Args } from "../redis/resp/parser.ts";
import { OK, type Reply, ReplyError } from "../redis/resp/reply.ts";
import type { Session } from "../redis/session/client.ts";
import { Counts, errorCodeOf } from "../redis/session/counts.ts";
import { type Refusal, type UnsupportedRecord, valueTooLarge } from "../redis-files/records.ts";
import { asFailure, CommandFailure, CommandProblem, type Place } from "./failure.ts";
import {
  ignoresValue,
  PLACEHOLDER_BYTES_MAX,
  placeholderFor,
  refusalIn,
  SETS_STRINGS,
  shortKey,
  withoutPlaceholders,
  withShortKeys,
} from "./placeholders.ts";
import { type Call, Scratch, type ValueRecord } from "./scratch.ts";
import { Spill } from "./spill.ts";

/** A key below this size is cheap enough to fetch from the spill file again for each command. */
const LARGE_BYTES = 64 * 1024;
const COLLECTED_ABOVE_BYTES = 8 * 1024 * 1024;

export interface KeyspaceOptions {
  /** Where a temporary file may be made, if the keys that commands use exceed `memoryBytes`. */
  readonly temporaryDirectory: string;
  readonly memoryBytes: number;
  /**
   * The size limit for values. A larger value is replaced by a placeholder, so the limit must be
   * large enough for a placeholder.
   */
  readonly stringBytesMax: number;
  /** The Unix time from which relative TTLs count, and at which stream consumers are seen. */
  readonly nowMs: number;
}

export interface Command extends Place {
  readonly db: number;
  readonly args: Args;
}

export class Keyspace {
  readonly #options: KeyspaceOptions;
  readonly #sessions: readonly Session[];
  #scratch: Scratch;
  #spill: Spill<ValueRecord | Command> | undefined;
  #hasPlaceholders = false;
  /** Whether a collection is only partly added. Nothing is spilled to disk until its last part. */
  #isWithinKey = false;
  /** A multi-key command that waits until its keys are fetched from the spill file. */
  #waiting: Command | undefined;
  /** The large keys that were fetched, with the memory that each has added to `#bytesMax`. */
  readonly #fetched = new Map<string, number>();
  #bytesMax: number;

  constructor(options: KeyspaceOptions) {
    this.#options = options;
    this.#scratch = new Scratch(options.nowMs);
    this.#bytesMax = options.memoryBytes;
    const server = { maxValueBytes: options.stringBytesMax, counts: new Counts(), service: {} };
    const session = { protocol: 2, token: undefined, server } as const;
    this.#sessions = ALL_DATABASES.map((database) => ({ ...session, database }));
  }

  /**
   * Adds a record. Its key must be absent, or hold only the earlier parts of the same collection.
   */
  add(record: ValueRecord | UnsupportedRecord): void {
    this.#isWithinKey = record.kind === "members" && !record.isLast;
    const key = shortKey(record.key ?? "");
    runAtOnce(this.#take(toKey(key, { database: record.db })));
    if (record.kind === "unsupported") {
      this.#hasPlaceholders = true;
      this.#scratch.load({ ...record, kind: "string", key, value: placeholderFor(record) });
    } else this.#scratch.load({ ...record, key });
  }

  /**
   * Replays a command. In a script, it returns the real reply, which may be an error. Otherwise it
   * returns OK, and throws on an error.
   */
  run(command: Command, isInScript = false): Reply {
    const call = this.#callOf(command);
    const keys = keysIn(call);
    if (isInScript) {
      runAtOnce(this.#fetch(keys));
      // Other commands could expose a placeholder for an unsupported value to the script.
      if (!/^(DEL|UNLINK|SET)$/.test(call.command.typed)) this.#refusePlaceholders(keys);
      return this.#scratch.run(call, this.#fetchFound);
    }
    // Skip a SORT without STORE, which writes nothing. It can't be deferred like other single-key
    // commands, because its patterns may read keys in the spill file.
    if (keys.length === 1 && call.command.typed.startsWith("SORT")) return OK;
    if (!keys.some(this.#mayBeSpilled)) this.#execute(call, keys);
    else if (keys.length === 1) this.#spill?.add(keys[0] as string, command, true);
    else this.#waiting = command;
    return OK;
  }

  /** Whether `catchUp` must run before the next record or command. */
  get isBehind(): boolean {
    return this.#waiting !== undefined || this.#isFull;
  }

  /** Moves keys to and from the spill, which may take seconds, in short steps. */
  *catchUp(): Generator<undefined> {
    const command = this.#waiting;
    this.#waiting = undefined;
    if (command !== undefined) {
      yield* this.#fetch(keysIn(this.#callOf(command)));
      this.#runDeferred(command);
    }
    if (this.#isFull) yield* this.#spillAll();
  }

  flush(db: number): void {
    this.#scratch.flush(db);
    this.#spill?.flush(db);
  }

  /** Runs the commands that are still deferred. */
  *finish(): Generator<undefined> {
    for (const key of this.#spill?.deferredKeys() ?? []) {
      yield* this.#take(key);
      yield* this.catchUp();
    }
  }

  /** Yields the final state of all keys. Call it only after `finish`. */
  *records(): Generator<ValueRecord | UnsupportedRecord> {
    yield* withoutPlaceholders(this.#scratch.records());
    yield* withoutPlaceholders((this.#spill?.items() ?? []) as Iterable<ValueRecord>);
  }

  close(): void {
    this.#spill?.close();
  }

  #callOf(place: Command): Call {
    const { args, db } = place;
    const command = findCommand(args);
    if (command === "arity") throw new CommandFailure(args, place, "has the wrong length");
    if (command === "unknown") throw new CommandFailure(args, place, "kvnode lacks");
    if (command.kind !== "plan" && command.kind !== "view") {
      throw new CommandFailure(args, place, "kvnode can't replay");
    }
    return { command, args: withShortKeys(command, args), session: this.#sessions[db] as Session };
  }

  /** Runs a command on the scratch replica. None of its keys may be in the spill file. */
  #execute(call: Call, keys: readonly string[]): void {
    if (this.#hasPlaceholders) {
      const needed = keys.filter((key, at) => this.#refusalOf(key) && !ignoresValue(call, at));
      if (keys.length > 1) this.#refusePlaceholders(needed);
      if (needed.length > 0) {
        // Skip the command, because the key holds only a placeholder. The command might have
        // emptied the key, and members added after that would have no TTL, so remove the key's TTL.
        if (call.command.removes) this.#runInstead(call, ["PERSIST", firstKeyOf(call)]);
        return;
      }
    }
    try {
      checked(this.#scratch.run(call, this.#fetchFound));
    } catch (error) {
      const isLargeValue = error instanceof KvError && "maxValueBytes" in error.details;
      if (!isLargeValue || (keys.length > 1 && !SETS_STRINGS.test(call.command.typed))) throw error;
      this.#writePlaceholders(call);
    }
  }

  #writePlaceholders(call: Call): void {
    const { stringBytesMax } = this.#options;
    const placeholder = placeholderFor(valueTooLarge(stringBytesMax + 1, stringBytesMax));
    const args = SETS_STRINGS.test(call.command.typed)
      ? call.args.map((arg) => (arg.length > stringBytesMax ? placeholder : arg))
      : ["SET", firstKeyOf(call), placeholder, "KEEPTTL"];
    this.#hasPlaceholders = true;
    this.#runInstead(call, args);
  }

  #runInstead({ session }: Call, args: Args): void {
    checked(this.#scratch.run({ command: commandOf(args) as Call["command"], args, session }));
  }

  #refusalOf(key: string): Refusal | undefined {
    return refusalIn(this.#scratch.shortString(key, PLACEHOLDER_BYTES_MAX));
  }

  #refusePlaceholders(keys: Iterable<string>): void {
    for (const key of this.#hasPlaceholders ? keys : []) {
      const reason = this.#refusalOf(key)?.reason;
      if (reason !== undefined) throw new CommandProblem(`uses what kvnode can't hold (${reason})`);
    }
  }

  readonly #mayBeSpilled = (key: string): boolean =>
    this.#spill?.mayHave(key) === true && !this.#scratch.has(key);

  /** Moves the key from the spill into the scratch replica. Returns whether it was there. */
  *#take(key: string): Generator<undefined, boolean> {
    let isFound = false;
    for (const item of (this.#mayBeSpilled(key) && this.#spill?.take(key)) || []) {
      isFound = true;
      if ("kind" in item) this.#scratch.load(item);
      else this.#runDeferred(item);
      yield;
    }
    return isFound;
  }

  #runDeferred(command: Command): void {
    try {
      const call = this.#callOf(command);
      this.#execute(call, keysIn(call));
    } catch (error) {
      throw asFailure(error, command.args, command);
    }
  }

  /** Fetches the keys that a command needs from the spill file. Returns whether any was there. */
  *#fetch(keys: Iterable<string>): Generator<undefined, boolean> {
    let isFound = false;
    for (const key of this.#spill === undefined ? [] : keys) {
      const bytesBefore = this.#scratch.bytes;
      if (yield* this.#take(key)) isFound = true;
      this.#makeRoom(key, this.#scratch.bytes - bytesBefore);
    }
    return isFound;
  }

  /** Like `#fetch`, for keys that a command discovers as it runs, as SORT does with patterns. */
  readonly #fetchFound = (keys: ReadonlySet<string>): boolean => {
    const isFound = runAtOnce(this.#fetch(keys));
    this.#refusePlaceholders(keys);
    return isFound;
  };

  /**
   * Raises the memory limit by the size of a large key that is fetched a second time, so that it
   * can stay in memory. Otherwise each LMOVE could copy the whole key to the spill file and back.
   */
  #makeRoom(key: string, bytes: number): void {
    if (bytes < LARGE_BYTES) return;
    const before = this.#fetched.get(key);
    const room = before === undefined ? 0 : Math.max(before, bytes);
    this.#bytesMax += room - (before ?? 0);
    this.#fetched.set(key, room);
  }

  get #isFull(): boolean {
    return !this.#isWithinKey && this.#scratch.bytes > this.#bytesMax;
  }

  *#spillAll(): Generator<undefined> {
    const { bytes } = this.#scratch;
    this.#spill ??= new Spill(this.#options.temporaryDirectory);
    for (const record of this.#scratch.records()) {
      this.#spill.add(toKey(record.key, { database: record.db }), record);
      yield;
    }
    this.#scratch = new Scratch(this.#options.nowMs);
    // Collect garbage now, or the runtime lets several discarded replicas pile up.
    if (bytes > COLLECTED_ABOVE_BYTES) Bun.gc(true);
  }
}

function firstKeyOf({ command, args }: Call): string {
  return keyArguments(command, args)[0] ?? "";
}

function keysIn({ command, args, session }: Call): readonly string[] {
  if (command.kind === "view") return keysUsedBy(command, args, session);
  return keysOf(command, args).map((name) => toKey(name, session));
}

/**
 * Throws on an error reply. Redis logs only commands that succeeded, so an error means that kvnode
 * behaves differently from Redis.
 */
function checked(reply: Reply): Reply {
  const code = errorCodeOf(reply);
  if (code === undefined) return reply;
  throw new ReplyError(`${code} The command has failed.`);
}
