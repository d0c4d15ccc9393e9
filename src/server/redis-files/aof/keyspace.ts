/**
 * The keys of a replay, within bounded memory. Each is either in the scratch replica, or in the
 * spill, as its records and the commands that have been deferred since; see DESIGN.md.
 */
import { ALL_DATABASES } from "#core/entries/keys/databases.ts";
import { findCommand } from "../../redis/commands/table/table.ts";
import { toKey } from "../../redis/commands/toolkit/arguments.ts";
import { keysOf, keysUsedBy } from "../../redis/commands/toolkit/plans.ts";
import type { Args } from "../../redis/resp/parser.ts";
import { OK, type Reply, ReplyError } from "../../redis/resp/reply.ts";
import type { Session } from "../../redis/session/client.ts";
import { Counts, errorCodeOf } from "../../redis/session/counts.ts";
import type { UnsupportedRecord } from "../records.ts";
import { asFailure, CommandFailure, type Place } from "./failure.ts";
import { type Call, Scratch, type ValueRecord } from "./scratch.ts";
import { Spill } from "./spill.ts";

/** Fetching a smaller key for each command costs little more than the command. */
const LARGE_BYTES = 64 * 1024;
const COLLECTED_ABOVE_BYTES = 8 * 1024 * 1024;

export interface KeyspaceOptions {
  /** Where a temporary file may be made, if the keys that commands use exceed `memoryBytes`. */
  readonly temporaryDirectory: string;
  readonly memoryBytes: number;
  /** The limit for the values that commands write. */
  readonly stringBytesMax: number;
  /** The time of consumers, and the start of relative TTLs. */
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
  readonly #unsupported = new Map<string, UnsupportedRecord>();
  /** The large keys that were fetched, with the memory that each has added to `#bytesMax`. */
  readonly #fetched = new Map<string, number>();
  #bytesMax: number;

  constructor(options: KeyspaceOptions) {
    this.#options = options;
    this.#scratch = new Scratch(options.nowMs);
    this.#bytesMax = options.memoryBytes;
    // Commands on keys use no other part of a node.
    const server = { maxValueBytes: options.stringBytesMax, counts: new Counts() };
    const session = { protocol: 2, token: undefined, server: server as Session["server"] } as const;
    this.#sessions = ALL_DATABASES.map((database) => ({ ...session, database }));
  }

  /** The key must have been deleted, or have only the earlier parts. */
  add(record: ValueRecord | UnsupportedRecord): void {
    const key = storedKeyOf(record);
    if (record.kind === "unsupported") {
      this.#unsupported.set(key, record);
      return;
    }
    this.#take(key);
    this.#scratch.load(record);
    if (record.kind === "string" || record.isLast) this.#keepBound();
  }

  /** Only a script gets the true reply, which may be an error. Otherwise that is thrown. */
  run(command: Command, isInScript = false): Reply {
    const call = this.#callOf(command);
    const keys = keysIn(call);
    if (this.#unsupported.size > 0) this.#dropUnsupported(keys, command);
    const [key = ""] = keys;
    if (keys.length === 1 && !isInScript && this.#mayBeSpilled(key)) {
      this.#spill?.add(key, command, true);
      return OK;
    }
    this.#fetch(keys);
    const reply = this.#scratch.run(call, this.#fetch);
    this.#keepBound();
    return isInScript ? reply : checked(reply);
  }

  flush(db: number): void {
    this.#scratch.flush(db);
    this.#spill?.flush(db);
    for (const [key, record] of this.#unsupported) {
      if (record.db === db) this.#unsupported.delete(key);
    }
  }

  /** Runs the commands that are still deferred, for one key in each step. */
  *finish(): Generator<undefined> {
    for (const key of this.#spill?.deferredKeys() ?? []) {
      this.#take(key);
      this.#keepBound();
      yield;
    }
  }

  /** Only after `finish`. */
  *records(): Generator<ValueRecord | UnsupportedRecord> {
    yield* this.#unsupported.values();
    yield* this.#scratch.records();
    yield* (this.#spill?.items() ?? []) as Iterable<ValueRecord>;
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
    return { command, args, session: this.#sessions[db] as Session };
  }

  /** Any other command would depend on the value that is missing. */
  #dropUnsupported(keys: readonly string[], command: Command): void {
    for (const key of keys) {
      const reason = this.#unsupported.get(key)?.reason;
      if (reason !== undefined && !/^(del|unlink|set)$/i.test(command.args[0] ?? "")) {
        throw new CommandFailure(command.args, command, `uses what kvnode can't hold (${reason})`);
      }
      this.#unsupported.delete(key);
    }
  }

  #mayBeSpilled(key: string): boolean {
    return this.#spill?.mayHave(key) === true && !this.#scratch.has(key);
  }

  /** Moves the key from the spill into the scratch replica. Returns whether it was there. */
  #take(key: string): boolean {
    let isFound = false;
    for (const item of (this.#mayBeSpilled(key) && this.#spill?.take(key)) || []) {
      isFound = true;
      if ("kind" in item) this.#scratch.load(item);
      else this.#runDeferred(item);
    }
    return isFound;
  }

  #runDeferred(command: Command): void {
    try {
      checked(this.#scratch.run(this.#callOf(command)));
    } catch (error) {
      throw asFailure(error, command.args, command);
    }
  }

  /** Takes the keys that a command needs now. Returns whether any was in the spill. */
  readonly #fetch = (keys: Iterable<string>): boolean => {
    let isFound = false;
    for (const key of this.#spill === undefined ? [] : keys) {
      const bytesBefore = this.#scratch.bytes;
      if (this.#take(key)) isFound = true;
      this.#makeRoom(key, this.#scratch.bytes - bytesBefore);
    }
    return isFound;
  };

  /** A large key that is fetched again gets room to stay, or each LMOVE could copy all of it. */
  #makeRoom(key: string, bytes: number): void {
    if (bytes < LARGE_BYTES) return;
    const before = this.#fetched.get(key);
    const room = before === undefined ? 0 : Math.max(before, bytes);
    this.#bytesMax += room - (before ?? 0);
    this.#fetched.set(key, room);
  }

  #keepBound(): void {
    const { bytes } = this.#scratch;
    if (bytes <= this.#bytesMax) return;
    this.#spill ??= new Spill(this.#options.temporaryDirectory);
    for (const record of this.#scratch.records()) this.#spill.add(storedKeyOf(record), record);
    this.#scratch = new Scratch(this.#options.nowMs);
    // Otherwise the runtime lets several old replicas pile up.
    if (bytes > COLLECTED_ABOVE_BYTES) Bun.gc(true);
  }
}

function storedKeyOf({ db, key }: ValueRecord | UnsupportedRecord): string {
  return toKey(key, { database: db });
}

function keysIn({ command, args, session }: Call): readonly string[] {
  if (command.kind === "view") return keysUsedBy(command, args, session);
  return keysOf(command, args).map((name) => toKey(name, session));
}

/** Redis writes only the commands that have succeeded. */
function checked(reply: Reply): Reply {
  const code = errorCodeOf(reply);
  if (code === undefined) return reply;
  throw new ReplyError(`${code} The command has failed.`);
}
