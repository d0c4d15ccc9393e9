/**
 * Replays the commands of an append-only file. Key commands go to `Keyspace`; the rest run here.
 */
import { ALL_DATABASES, DATABASES } from "#core/entries/keys/databases.ts";
import { findCommand } from "../redis/commands/table/table.ts";
import { toCount } from "../redis/commands/toolkit/arguments.ts";
import { keyArguments } from "../redis/commands/toolkit/plans.ts";
import { libraryNameOf } from "../redis/functions/library.ts";
import { syntaxError } from "../redis/resp/errors.ts";
import { type Args, copyOf } from "../redis/resp/parser.ts";
import { OK, type Reply, toBytes } from "../redis/resp/reply.ts";
import { readDump } from "../redis-files/rdb/read-dump.ts";
import type { RecordSteps, RedisRecord } from "../redis-files/records.ts";
import { asFailure, CommandProblem, type Place } from "./failure.ts";
import { KeyFilter } from "./key-filter.ts";
import { Keyspace, type KeyspaceOptions } from "./keyspace.ts";
import { ReplayedScripts } from "./scripts.ts";

export class Replay {
  readonly keyspace: Keyspace;
  readonly #options: KeyspaceOptions;
  /**
   * The current number of each database, indexed by its number in the base file. SWAPDB changes
   * only this table, so records and the keyspace keep the original numbers.
   */
  readonly #numbers = [...ALL_DATABASES];
  readonly #flushed = new Set<number>();
  readonly #scripts = new ReplayedScripts();
  /** The source of each function library, by name. The consumer of the records compiles them. */
  readonly #libraries = new Map<string, string>();
  /** The keys that commands use, in any database. */
  readonly #used = new KeyFilter();
  #hasCommands = false;
  #selected = 0;
  #place: Place = { file: -1, offset: 0 };
  #isInScript = false;

  constructor(options: KeyspaceOptions) {
    this.#options = options;
    this.keyspace = new Keyspace(options);
  }

  /** Notes which keys of the base file a command will need. */
  announce(args: Args): void {
    this.#hasCommands = true;
    const command = findCommand(args);
    if (typeof command === "string") return;
    if (command.kind === "script" || findsKeys(command.typed, args)) this.#used.addAll();
    else for (const key of keyArguments(command, args)) this.#used.add(key);
  }

  /** Adds a record of the base file to the keyspace, if a command may use its key. */
  offer(record: RedisRecord): void {
    if (this.#needs(record)) this.#add(record);
  }

  run(args: Args, place: Place): void {
    if (place.file !== this.#place.file) this.#selected = 0;
    this.#place = place;
    try {
      this.#run(args);
    } catch (error) {
      throw asFailure(error, args, place);
    }
  }

  /** Yields the final state. `base` must be a second pass over the records of the base file. */
  *records(base: Iterable<RedisRecord | undefined>): RecordSteps {
    for (const source of this.#libraries.values()) yield { kind: "library", source };
    for (const record of base) {
      if (record === undefined || this.#needs(record)) yield;
      else if (record.kind === "library" || record.key === undefined) yield record;
      else yield this.#flushed.has(record.db) ? undefined : this.#renumbered(record);
    }
    for (const record of this.keyspace.records()) yield this.#renumbered(record);
  }

  #renumbered<Record extends { readonly db: number }>(record: Record): Record {
    const db = this.#numbers[record.db] ?? record.db;
    return db === record.db ? record : { ...record, db };
  }

  /** Maps a database's current number to the original one under which its keys are stored. */
  #storedIn(db: number): number {
    if (db < DATABASES) return this.#numbers.indexOf(db);
    throw new CommandProblem(
      `uses database ${db}, but kvnode has only databases 0 to ${DATABASES - 1}`,
    );
  }

  #needs(record: RedisRecord): boolean {
    if (!this.#hasCommands || record.kind === "library") return this.#hasCommands;
    return record.key !== undefined && record.db < DATABASES && this.#used.has(record.key);
  }

  #add(record: RedisRecord): void {
    if (record.kind === "library") this.#libraries.set(libraryNameOf(record.source), record.source);
    else this.keyspace.add(record);
  }

  #run(args: Args): Reply {
    const name = args[0]?.toUpperCase();
    switch (name) {
      // Transactions need no handling, because the scan has already cut off an unfinished one.
      case "MULTI":
      case "EXEC":
        return OK;
      // Redis logs PFCOUNT because it caches the count in the value. Only a script needs its reply.
      case "PFCOUNT":
        return this.#isInScript ? this.#onKeys(args) : OK;
      case "PUBLISH":
        return ":0\r\n";
      case "SELECT":
        this.#selected = toCount(args[1]);
        return OK;
      case "SWAPDB":
        return this.#swap(toCount(args[1]), toCount(args[2]));
      case "FLUSHDB":
        return this.#flush([this.#storedIn(this.#selected)]);
      case "FLUSHALL":
        return this.#flush(ALL_DATABASES);
      case "MOVE":
      case "COPY":
        return this.#onKeys(this.#withStoredDatabase(args, name));
      case "XADD":
      case "XTRIM":
        return this.#onKeys(withExactTrim(args));
      case "RESTORE":
      case "RESTORE-ASKING":
        return this.#restore(args);
      case "FUNCTION":
        return this.#changeLibraries(args);
      case "SCRIPT":
        if (/^load$/i.test(args[1] ?? "")) this.#scripts.add(args[2] ?? "");
        return OK;
      case "EVAL":
      case "EVALSHA":
        return this.#evaluate(args);
      default:
        return this.#onKeys(args);
    }
  }

  #onKeys(args: Args): Reply {
    const { file, offset } = this.#place;
    const db = this.#storedIn(this.#selected);
    return this.keyspace.run({ file, offset, db, args }, this.#isInScript);
  }

  #swap(one: number, other: number): Reply {
    const [first, second] = [this.#storedIn(one), this.#storedIn(other)];
    this.#numbers[first] = other;
    this.#numbers[second] = one;
    return OK;
  }

  #flush(databases: readonly number[]): Reply {
    for (const db of databases) {
      this.#flushed.add(db);
      this.keyspace.flush(db);
    }
    return OK;
  }

  #withStoredDatabase(args: Args, name: string): Args {
    const isDatabase = (at: number) =>
      name === "MOVE" ? at === 2 : at > 3 && /^db$/i.test(args[at - 1] ?? "");
    return args.map((arg, at) => (isDatabase(at) ? `${this.#storedIn(toCount(arg))}` : arg));
  }

  /**
   * Replays RESTORE. It loads a collection in parts, so that the limits of a request do not apply.
   */
  #restore([, key = "", ttl, payload = "", ...options]: Args): Reply {
    const isAbsolute = options.some((option) => /^absttl$/i.test(option));
    const ttlMs = toCount(ttl);
    const expiresAtMs = ttlMs === 0 ? undefined : ttlMs + (isAbsolute ? 0 : this.#options.nowMs);
    const { stringBytesMax } = this.#options;
    this.#onKeys(["DEL", key]);
    const target = { db: this.#storedIn(this.#selected), key, expiresAtMs };
    for (const record of readDump(payload, stringBytesMax, target)) this.#add(record);
    return OK;
  }

  #changeLibraries([, action = "", ...args]: Args): Reply {
    const first = args[0] ?? "";
    const last = args.at(-1) ?? "";
    const restores = /^restore$/i.test(action);
    if (/^flush$/i.test(restores ? last : action)) this.#libraries.clear();
    else if (/^delete$/i.test(action)) this.#libraries.delete(first);
    else if (/^load$/i.test(action)) this.#add({ kind: "library", source: copyOf(last) });
    else if (!restores) throw syntaxError();
    if (restores) for (const record of readDump(first, Infinity)) this.#add(record);
    return OK;
  }

  /** Replays EVAL or EVALSHA. A SELECT within the script lasts only until the script ends. */
  #evaluate(args: Args): Reply {
    if (this.#isInScript) throw syntaxError();
    const selected = this.#selected;
    this.#isInScript = true;
    const problem = this.#scripts.run(args, (called) => toBytes(this.#run(called)));
    if (problem !== undefined) throw new CommandProblem(problem);
    this.#isInScript = false;
    this.#selected = selected;
    return OK;
  }
}

function findsKeys(name: string, args: Args): boolean {
  return name === "SORT" && args.slice(2).some((arg) => arg.includes("*"));
}

/**
 * Rewrites the options of XADD or XTRIM as an exact trim. Redis logs an approximate trim as an
 * exact one, but keeps its LIMIT, which it ignores on load. KEEPREF is the default, and is dropped.
 */
function withExactTrim(args: Args): Args {
  const kept = args.slice(0, 2);
  let at = 2;
  for (; at < args.length; at++) {
    const word = args[at]?.toUpperCase();
    if (word === "LIMIT") at += 1;
    else if (word === "NOMKSTREAM") kept.push(word);
    else if (word === "MAXLEN" || word === "MINID") {
      at += args[at + 1] === "=" || args[at + 1] === "~" ? 2 : 1;
      kept.push(word, args[at] ?? "");
    } else if (word !== "KEEPREF") break;
  }
  return at === 2 ? args : kept.concat(args.slice(at));
}
