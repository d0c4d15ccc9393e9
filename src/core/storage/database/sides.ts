/**
 * A *side* is a numbered set of rows in the `entries` table. This tracks which side holds each
 * group's live (`current`) state, staged (`incoming`) snapshot, and the keys `removed` from its
 * block file; see schema.ts. A rollback also discards the changes made here.
 */

import type { Database, Statement } from "bun:sqlite";
import { crc32 } from "node:zlib";
import { DamagedRow } from "../disk/disk-error.ts";
import type { Tables } from "./tables.ts";

type SideState = "current" | "removed" | "incoming" | "dropped";

interface GroupSides {
  current?: number;
  removed?: number;
  incoming?: number;
}

interface SideRow {
  readonly side: number;
  readonly group_id: number;
  readonly state: SideState;
  readonly checksum: number;
}

/** The cached contents of the `sides` table, reloaded after a rollback. */
interface SideCache {
  readonly groups: Map<number, GroupSides>;
  /** The sides whose entries are still to be deleted. */
  readonly dropped: number[];
  /** The highest side number allocated. */
  last: number;
}

export class Sides {
  readonly #select: Statement<SideRow, []>;
  readonly #insert: Statement<void, [number, number, string, number]>;
  readonly #change: Statement<void, [string, number, number]>;
  readonly #delete: Statement<void, [number]>;
  readonly #tables: Tables;
  /** Incoming sides up to this number were abandoned before startup, so they are garbage. */
  readonly #lastBefore: number;
  #cache: SideCache | undefined;

  /** On a reconnect after a disk failure, `before` is the previous connection's instance. */
  constructor(database: Database, tables: Tables, before?: Sides) {
    this.#select = database.query(
      "SELECT side, group_id, state, checksum FROM sides ORDER BY side",
    );
    this.#insert = database.query(
      "INSERT INTO sides (side, group_id, state, checksum) VALUES (?1, ?2, ?3, ?4)",
    );
    this.#change = database.query("UPDATE sides SET state = ?1, checksum = ?2 WHERE side = ?3");
    this.#delete = database.query("DELETE FROM sides WHERE side = ?1");
    this.#tables = tables;
    tables.onRollback = () => (this.#cache = undefined);
    this.#lastBefore = before ? before.#lastBefore : (this.#select.all().at(-1)?.side ?? 0);
    this.#cache = this.#read();
  }

  /** The group's current side, or undefined if it has none. */
  knownCurrent(group: number): number | undefined {
    return this.#now().groups.get(group)?.current;
  }

  /** The side of the group's removed keys, or undefined if it has no block file. */
  knownRemoved(group: number): number | undefined {
    return this.#now().groups.get(group)?.removed;
  }

  /** The side of the group's staged snapshot, or -1, which has no entries, if there is none. */
  knownIncoming(group: number): number {
    return this.#now().groups.get(group)?.incoming ?? -1;
  }

  /** The group's current side, created if needed. */
  current(group: number): number {
    const sides = this.#of(group);
    sides.current ??= this.#make(group, "current");
    return sides.current;
  }

  /** The group's incoming side, created if needed. */
  incoming(group: number): number {
    const sides = this.#of(group);
    sides.incoming ??= this.#make(group, "incoming");
    return sides.incoming;
  }

  clearIncoming(group: number): void {
    const sides = this.#of(group);
    this.#drop(group, sides.incoming);
    delete sides.incoming;
  }

  /** Makes the incoming side the current one, even if it is empty. */
  adopt(group: number): void {
    const adopted = this.incoming(group);
    const sides = this.#of(group);
    this.#drop(group, sides.current);
    this.#set(group, adopted, "current");
    sides.current = adopted;
    delete sides.incoming;
    this.#renew(group, "removed");
  }

  /** Drops the group's rows and removed keys, which a new block file replaces. */
  clear(group: number): void {
    this.#renew(group, "current");
    this.#renew(group, "removed");
  }

  /** Gives the group a side for its removed keys, unless it has one. */
  keepRemovals(group: number): void {
    this.#of(group).removed ??= this.#make(group, "removed");
  }

  dropRemovalsExcept(groups: ReadonlySet<number>): void {
    for (const [group, sides] of this.#now().groups) {
      if (groups.has(group)) continue;
      this.#drop(group, sides.removed);
      delete sides.removed;
    }
  }

  /** Replaces this side with an empty one, if it has entries. */
  #renew(group: number, state: "current" | "removed"): void {
    const sides = this.#of(group);
    const side = sides[state];
    if (side === undefined || this.#tables.rows.isEmpty(side)) return;
    this.#drop(group, side);
    sides[state] = this.#make(group, state);
  }

  /** All sides that are not dropped, in ascending order. */
  get kept(): number[] {
    const sides = [...this.#now().groups.values()].flatMap((each) => Object.values(each));
    return sides.sort((one, other) => one - other);
  }

  /** Whether any group has an incoming side. */
  get staging(): boolean {
    return [...this.#now().groups.values()].some(({ incoming }) => incoming !== undefined);
  }

  /** Whether `sweep` has work left. */
  get dirty(): boolean {
    return this.#now().dropped.length > 0;
  }

  /** Deletes up to `entriesMax` entries from dropped sides. */
  sweep(entriesMax: number): void {
    const { dropped } = this.#now();
    const side = dropped[0];
    if (side === undefined || !this.#tables.rows.sweep(side, entriesMax)) return;
    this.#delete.run(side);
    dropped.shift();
  }

  /** Detects entries on an unknown side, which would be lost silently. Runs one query per side. */
  checkEntries(): void {
    const known = new Set(this.#select.all().map(({ side }) => side));
    for (const side of this.#tables.rows.sides()) {
      if (!known.has(side)) throw new DamagedRow(`an entry on side ${side}`);
    }
  }

  #now(): SideCache {
    this.#cache ??= this.#read();
    return this.#cache;
  }

  #read(): SideCache {
    const cache: SideCache = { groups: new Map(), dropped: [], last: this.#lastBefore };
    for (const { side, group_id: group, state, checksum } of this.#select.all()) {
      if (checksum !== sideChecksum(side, group, state)) {
        throw new DamagedRow(`the row of side ${side}`);
      }
      cache.last = Math.max(cache.last, side);
      if (state === "dropped" || (state === "incoming" && side <= this.#lastBefore)) {
        cache.dropped.push(side);
      } else {
        cache.groups.getOrInsert(group, {})[state] = side;
      }
    }
    return cache;
  }

  #of(group: number): GroupSides {
    const { groups } = this.#now();
    return groups.getOrInsert(group, {});
  }

  #make(group: number, state: SideState): number {
    const cache = this.#now();
    cache.last += 1;
    const side = cache.last;
    this.#insert.run(side, group, state, sideChecksum(side, group, state));
    return side;
  }

  #drop(group: number, side: number | undefined): void {
    if (side === undefined) return;
    this.#set(group, side, "dropped");
    this.#now().dropped.push(side);
  }

  #set(group: number, side: number, state: SideState): void {
    this.#change.run(state, sideChecksum(side, group, state), side);
  }
}

function sideChecksum(side: number, group: number, state: string): number {
  return crc32(`${side} ${group} ${state}`);
}
