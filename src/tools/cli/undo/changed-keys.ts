/**
 * The keys that may have changed in the window, each with its line before the window, at its end,
 * and since. They are kept in a temporary table.
 */
import { RESET } from "#core/contracts/api/backup.ts";
import { flushedBy, versionIn } from "#core/contracts/api/changes.ts";
import { temporaryDatabase } from "../io/temporary-files.ts";
import { idIn, type Place, placeIn, Sieve } from "./key-lines.ts";

export interface Scope {
  /** Undefined for all databases. */
  readonly db?: number | undefined;
  /** As a byte string. */
  readonly prefix: string;
}

/** A line is null if the key was absent. */
export interface ChangedKey extends Place {
  readonly earlier: string | null;
  readonly ended: string | null;
  /** Whether the window has the key's line outside a base, which repeats every key. */
  readonly wasNamed: 0 | 1;
  /** The last line since the window that did not delete the key. */
  readonly later: string | null;
  /** The time of the mark at which the key was last found deleted since, if it still is. */
  readonly goneAtMs: number | null;
  /** Whether the key was absent at some time since the window, and was then written. */
  readonly wasCreated: 0 | 1;
  /** Whether that may have happened, unseen. */
  readonly isDoubted: 0 | 1;
}

/**
 * `pending` waits for the step's mark. It is "gone" if the key was deleted, or if a base has yet to
 * show it. It is "again" if the key was deleted while it was absent.
 */
const SCHEMA = `
  CREATE TEMP TABLE keys (
    db, name, earlier, ended, wasNamed, later, goneAtMs, wasCreated DEFAULT 0, isDoubted DEFAULT 0,
    pending, UNIQUE (db, name));
  CREATE INDEX pending ON keys (pending) WHERE pending IS NOT NULL`;

const IS_ABSENT = "(goneAtMs IS NOT NULL OR coalesce(later, ended) IS NULL)";
const AT = "db = ?1 AND name = ?2";
const COLUMNS = "db, name, earlier, ended, wasNamed, later, goneAtMs, wasCreated, isDoubted";
const PUT_LATER = `
  UPDATE keys SET later = ?3, wasCreated = wasCreated OR ${IS_ABSENT},
    goneAtMs = NULL, pending = NULL WHERE ${AT}`;
const DELETE_LATER = `UPDATE keys SET pending = iif(${IS_ABSENT}, ?3, 'gone') WHERE ${AT}`;

export class ChangedKeys implements Disposable {
  readonly #db = temporaryDatabase(SCHEMA, { cacheMiB: 32 });
  readonly #scope: Scope;
  readonly #names = new Sieve();
  /** The databases in which the window may have deleted keys without naming them. */
  #emptied: Set<number> | "all" = new Set();
  /** An archive's base overlaps the changes before it, which may include those of the window. */
  #repeatsDeletes = false;
  #hasPending = false;
  /** The keys up to this one need no more news. */
  #done: Place = { db: -1, name: "" };

  constructor(scope: Scope) {
    this.#scope = scope;
  }

  /** The window's lines come first, because they say which keys matter. */
  addWindow(line: string, isInBase: boolean): void {
    const place = placeIn(line);
    if (place === undefined) {
      const emptied = this.#empty(line, "ended = NULL");
      if (emptied === "all") this.#emptied = emptied;
      else if (this.#emptied !== "all") for (const db of emptied) this.#emptied.add(db);
    } else if (this.#isInScope(place)) this.#put("ended", place, line, !isInBase);
  }

  addEarlier(line: string): void {
    const place = placeIn(line);
    if (place === undefined) this.#empty(line, "earlier = NULL");
    else if (this.#emptied === "all" || this.#emptied.has(place.db)) {
      if (this.#isInScope(place)) this.#put("earlier", place, line);
    } else if (this.#names.mayHave(place.name)) {
      this.#run(`UPDATE keys SET earlier = ?3 WHERE ${AT}`, place, unlessDeleted(line));
    }
  }

  /** Drops the keys whose lines are enough to show that the window has left them as they were. */
  dropUnchanged(): void {
    const hasId = `instr(coalesce(ended, ''), '"id":"')`;
    this.#db.run(`DELETE FROM keys WHERE earlier IS ended AND NOT ${hasId}`);
  }

  /** Applies a line from after the window. Returns whether it is that of a key that matters. */
  addLater(line: string, hidesNothing = false): boolean {
    const place = placeIn(line);
    if (place === undefined) {
      const emptied = this.#empty(line, "pending = 'gone'", `NOT ${IS_ABSENT}`);
      this.#hasPending ||= emptied === "all" || emptied.length > 0;
      this.#repeatsDeletes ||= emptied === "all" && !hidesNothing;
      return false;
    }
    const { db, name } = this.#done;
    const isDone = place.db < db || (place.db === db && place.name <= name);
    if (isDone || !this.#names.mayHave(place.name)) return false;
    if (versionIn(line) !== undefined) {
      return this.#run(PUT_LATER, place, line);
    }
    this.#hasPending = true;
    return this.#run(DELETE_LATER, place, this.#repeatsDeletes ? null : "again");
  }

  /** Ends a step after the window. `again` says what its deletes of absent keys mean. */
  addMark(atMs: number, again: "wasCreated" | "isDoubted" | undefined): void {
    if (this.#hasPending) {
      this.#db.query("UPDATE keys SET goneAtMs = ? WHERE pending = 'gone'").run(atMs);
      if (again) this.#db.query(`UPDATE keys SET ${again} = 1 WHERE pending = 'again'`).run();
      this.#db.query("UPDATE keys SET pending = NULL WHERE pending IS NOT NULL").run();
    }
    this.#hasPending = false;
    this.#repeatsDeletes = false;
  }

  /** Makes a key count as written since the window. */
  giveUp(place: Place): void {
    this.#run(`UPDATE keys SET wasCreated = ?3 WHERE ${AT}`, place, true);
  }

  /** The IDs in the lines of this time, with their keys. */
  *ids(time: "earlier" | "ended"): Generator<Place & { id: string }> {
    const sql = `SELECT db, name, ${time} AS line FROM keys WHERE instr(${time}, '"id":"')`;
    for (const { line, ...place } of this.#db.query<Place & { line: string }, []>(sql).iterate()) {
      const id = idIn(line);
      if (id !== undefined) yield { ...place, id };
    }
  }

  get size(): number {
    return Number(this.#db.query("SELECT count(*) FROM keys").values()[0]?.[0]);
  }

  get({ db, name }: Place): ChangedKey {
    const sql = `SELECT ${COLUMNS} FROM keys WHERE ${AT}`;
    return this.#db.query<ChangedKey, [number, string]>(sql).get(db, name) as ChangedKey;
  }

  /** The keys that are not done, in order. */
  *remaining(): Generator<ChangedKey> {
    const sql = `SELECT ${COLUMNS} FROM keys WHERE (db, name) > (?, ?) ORDER BY db, name`;
    using rows = this.#db.prepare<ChangedKey, [number, string]>(sql);
    yield* rows.iterate(this.#done.db, this.#done.name);
  }

  finishUpTo({ db, name }: Place): void {
    this.#done = { db, name };
  }

  [Symbol.dispose](): void {
    this.#db.close();
  }

  #isInScope({ db, name }: Place): boolean {
    return db === (this.#scope.db ?? db) && name.startsWith(this.#scope.prefix);
  }

  #put(time: "earlier" | "ended", place: Place, line: string, isNamed = false): void {
    this.#names.add(place.name);
    const insert = `INSERT INTO keys (db, name, ${time}, wasNamed) VALUES (?1, ?2, ?3, ${isNamed})`;
    const update = `UPDATE SET ${time} = ?3, wasNamed = wasNamed OR ${isNamed}`;
    this.#run(`${insert} ON CONFLICT DO ${update}`, place, unlessDeleted(line));
  }

  /** If the line is a reset or a flush, updates all keys that it deletes. Returns its databases. */
  #empty(line: string, change: string, condition = "true"): "all" | readonly number[] {
    const emptied = line === RESET ? "all" : (flushedBy(line) ?? []);
    if (emptied.length === 0) return emptied;
    const where = emptied === "all" ? "" : `AND db IN (${emptied.map(Number)})`;
    this.#db.run(`UPDATE keys SET ${change} WHERE ${condition} ${where}`);
    return emptied;
  }

  #run(sql: string, { db, name }: Place, value: string | boolean | null): boolean {
    return this.#db.query(sql).run(db, name, value).changes > 0;
  }
}

function unlessDeleted(line: string): string | null {
  return versionIn(line) === undefined ? null : line;
}
