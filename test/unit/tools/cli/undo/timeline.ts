/** The steps of a group that a test writes line by line, and that takes the batches of an undo. */
import { keyFields } from "#base/encoding/binary-keys.ts";
import { type CollectionType, DESCRIPTORS } from "#base/keyspace/collection-types.ts";
import { RESET } from "#core/contracts/api/backup.ts";
import { flushedBy, type Mark } from "#core/contracts/api/changes.ts";
import type { Step } from "#tools/cli/archive/archive.ts";
import { type Batch, carryOut, type Sent } from "#tools/cli/undo/apply.ts";
import { type LaterStep, Plan, type PlanOptions } from "#tools/cli/undo/plan.ts";

/** A line as JSON. The lines of keys that exist get their step's version, unless they have one. */
export type Line = string | Record<string, unknown>;
type Member = Record<string, unknown> & { unixMs?: number };

export const START_MS = 1_000_000;
export const GAP = { afterMs: 5_000, late: true } as const;

const expiry = (unixMs: number | undefined) => unixMs !== undefined && { unixMs, ends: unixMs };
function named(key: string, db = 0) {
  const { keyBase64 } = keyFields(key);
  return keyBase64 === undefined ? { ...(db > 0 && { db }), key } : { keyBase64, db };
}

interface Details {
  readonly db?: number;
  readonly unixMs?: number | undefined;
  readonly version?: string;
}

export function put(key: string, value: unknown, { db, unixMs, version }: Details = {}): Line {
  return { ...named(key, db), value, ...expiry(unixMs), version };
}

export const del = (key: string, db = 0): Line => named(key, db);

/** Lines that add these members to the collection `number`, which then has `size` of them. */
export function collection(
  key: string,
  [type, number]: readonly [CollectionType, number],
  members: readonly Member[],
  size = members.length,
): Line[] {
  const id = DESCRIPTORS[type].code + String(number).padStart(11, "0");
  const lines = members.map(({ unixMs, removed, ...member }) =>
    removed ? { in: id, removed: btoa(String(removed)) } : { in: id, member, ...expiry(unixMs) },
  );
  return [...lines, { db: 0, key, type, id, size }];
}

export class Timeline {
  readonly steps: LaterStep[] = [];
  readonly batches: Batch[] = [];
  /** Runs before the group takes each batch, as a client could. It may throw to end the undo. */
  beforeBatch: (number: number) => void = () => {};
  /** The last line of each key, and the sequence number of its step. */
  readonly #keys = new Map<string, { line: Record<string, unknown>; sequence: number }>();
  #atMs = START_MS;
  #window = [0, 0];

  constructor(...base: Line[]) {
    this.add([RESET, ...base]);
  }

  add(lines: Line[], { afterMs = 100, late = false } = {}): this {
    const sequence = this.steps.length + 1;
    const texts = lines.map((line) => this.#apply(line, sequence));
    this.#atMs += afterMs;
    const mark = { at: this.#atMs, position: `group.${sequence}`, ...(late && { late }) };
    this.steps.push({ lines: texts, mark });
    return this;
  }

  /** Adds the steps that `undo` takes back. */
  window(...steps: Line[][]): this {
    const from = this.steps.length;
    for (const lines of steps) this.add(lines);
    this.#window = [from, this.steps.length];
    return this;
  }

  /** The value of a string, the size of a collection, or undefined. */
  value(key: string, db = 0): unknown {
    const { value, size } = this.#live(db, key) ?? {};
    return value ?? size;
  }

  expiry(key: string): unknown {
    return this.#live(0, key)?.unixMs;
  }

  /** Resolves with a line such as `skip key written` for each listed key. */
  async undo({ dryRun = false, ...options }: Partial<PlanOptions> & { dryRun?: boolean } = {}) {
    const [from = 0, to = 0] = this.#window;
    const before = () => this.steps.slice(0, from);
    const within = () => this.steps.slice(from, to);
    const end = this.steps[to - 1]?.mark as Mark;
    using plan = await Plan.of({ before, within, end }, { prefix: "", ...options });
    const archived = this.steps.length;
    for (const step of this.steps.slice(to)) plan.observe(step);
    const send = dryRun ? undefined : async (batch: Batch) => this.#take(batch);
    const advances = await Array.fromAsync(carryOut(plan, { steps: this.#after(archived), send }));
    const outcomes = advances.flatMap((it) => it.outcomes);
    return outcomes.map(({ action, key, reason = "" }) => `${action} ${key} ${reason}`.trim());
  }

  async *#after(first: number): AsyncGenerator<Step> {
    for (let at = first; ; at++) {
      if (at === this.steps.length) this.add([]);
      yield this.steps[at] as Step;
    }
  }

  #live(db: number, key: string) {
    const line = this.#keys.get(JSON.stringify(named(key, db)))?.line;
    return line?.version && Number(line.unixMs ?? Infinity) > this.#atMs ? line : undefined;
  }

  #apply(given: Line, sequence: number): string {
    if (typeof given === "string") {
      for (const name of this.#keys.keys()) {
        const isGone = given === RESET || flushedBy(given)?.includes(JSON.parse(name).db ?? 0);
        if (isGone) this.#keys.delete(name);
      }
      return given;
    }
    if ("in" in given) return JSON.stringify(given);
    const exists = "value" in given || "id" in given;
    const line = exists ? { ...given, version: given.version ?? `1.${sequence}` } : given;
    const { db, key, keyBase64 } = given;
    const name = JSON.stringify(
      keyBase64 !== undefined ? { keyBase64, db } : { db: db || undefined, key },
    );
    this.#keys.set(name, { line, sequence });
    return JSON.stringify(line);
  }

  #take(batch: Batch): Sent {
    const { db, expected, absentSince = Infinity, operations } = batch;
    this.beforeBatch(this.batches.push(batch));
    for (const [key, wanted] of expected) {
      const version = (this.#live(db, key)?.version as string | undefined) ?? null;
      const sequence = this.#keys.get(JSON.stringify(named(key, db)))?.sequence ?? 0;
      if (version !== wanted || (!version && sequence > absentSince))
        return { conflict: key, version };
    }
    const loaded = new Map<string, { number: number; size: number }>();
    const lines = operations.flatMap(({ key, text }, index): Line[] => {
      const { value, expiresAtMs: unixMs, type, members, replace } = JSON.parse(text);
      if (type === undefined)
        return [value === undefined ? del(key, db) : put(key, value, { db, unixMs })];
      const old = this.#live(db, key);
      const stored = { number: Number(String(old?.id).slice(1)), size: Number(old?.size) };
      const fresh = { number: 10_000 * this.steps.length + index, size: 0 };
      const { number, size } = replace ? fresh : (loaded.get(key) ?? stored);
      loaded.set(key, { number, size: size + members.length });
      const added = members.map(({ expiresAtMs, ...it }: Member, at: number) => {
        return { ...(type === "list" && { position: size + at }), ...it, unixMs: expiresAtMs };
      });
      return collection(key, [type, number], added, size + members.length);
    });
    this.add(lines);
    return { version: `1.${this.steps.length}` };
  }
}
