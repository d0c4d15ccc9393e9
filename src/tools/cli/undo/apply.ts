/** Carries out a plan in conditional batches, while it keeps the plan up to date. */
import { keyFromBytes } from "#base/encoding/binary-keys.ts";
import { invariant } from "#base/invariant.ts";
import { minOf, pushAll } from "#base/structures/arrays.ts";
import type { BulkOperation } from "../transfer/bulk-writer.ts";
import { deleteOperation, loadOperation } from "../transfer/operations.ts";
import { DRIFT_MS } from "../transfer/own-writes.ts";
import { TooLargeError } from "../transfer/post-batch.ts";
import type { ChangedKey } from "./changed-keys.ts";
import type { Held } from "./contents.ts";
import { BATCH_UNITS, inWriteOrder, mustBeAtomic, partsToWrite, unitsOf } from "./large-keys.ts";
import { News } from "./news.ts";
import type { Decision, LaterStep, Plan } from "./plan.ts";

export interface Batch {
  readonly db: number;
  /** The version that each key must have, or null if it must be absent. */
  readonly expected: ReadonlyMap<string, string | null>;
  /** If set, the absent keys must not have been written or deleted after this sequence number. */
  readonly absentSince?: number | undefined;
  readonly operations: readonly BulkOperation[];
}

export interface Sent {
  /** Set if this key's condition has failed, so that nothing was written. */
  readonly conflict?: string;
  /** The version of the batch's writes or of the conflicting key, if there is one. */
  readonly version: string | null;
}

export type Send = (batch: Batch) => Promise<Sent>;

export interface Group {
  /** The leader's steps after the plan's newest mark. They must not end. */
  readonly steps: AsyncIterator<LaterStep>;
  /** Applies a batch at most once. Undefined in a dry run. */
  readonly send: Send | undefined;
}

export interface Outcome {
  readonly db: number;
  readonly key: string;
  readonly action: Decision["action"];
  /** Why a key was skipped. With "torn", it was written between two batches of its undo. */
  readonly reason?: "written" | "gap" | "torn";
  /** Set with "written" if the key is gone. The stream shows an eviction as a delete. */
  readonly isAbsent?: boolean;
}

/** What has become of the next `examined` keys of the plan. */
export interface Advance {
  readonly examined: number;
  readonly outcomes: readonly Outcome[];
}

interface Draft extends Batch, Advance {
  readonly keys: ReadonlyMap<string, ChangedKey>;
  readonly last: ChangedKey;
  /** Set if the only key to write is too large to share a batch. It has no operations then. */
  readonly large?: Held;
}

/** Every node accepts this many operations and conditions in a batch. */
const KEYS_MAX = 1_000;
/** How long to wait for a delete that may not exist, and how often for one batch. */
const DOUBT_MS = 300;
const UNEXPLAINED_MAX = 5;

export async function* carryOut(plan: Plan, { steps, send }: Group): AsyncGenerator<Advance> {
  const news = new News(plan, steps);
  await news.nextMark();
  let keysMax = KEYS_MAX;
  let conflicts = { all: 0, unexplained: 0 };
  for (let draft = draftOf(plan, keysMax); draft; draft = draftOf(plan, keysMax)) {
    const absentSince = conflicts.unexplained < UNEXPLAINED_MAX ? news.sequence : undefined;
    const { conflict, version, outcomes } =
      send && draft.keys.size > 0
        ? await write({ plan, news, send }, { ...draft, absentSince })
        : DONE;
    if (conflict === undefined) {
      plan.keys.finishUpTo(draft.last);
      yield { examined: draft.examined, outcomes: outcomes ?? draft.outcomes };
      await news.keepUp(version);
      keysMax = Math.min(KEYS_MAX, 2 * keysMax);
      conflicts = { all: 0, unexplained: 0 };
      continue;
    }
    // The stream shows all conflicts at once, although a refusal names only one.
    const key = draft.keys.get(conflict);
    invariant(key !== undefined, "a failed condition names a key of its batch");
    if (version === null && draft.expected.get(conflict) === null) {
      // The leader may only have forgotten its deletes since the mark, or be sweeping a flush.
      if (!(await news.about(key, DOUBT_MS))) conflicts.unexplained += 1;
    } else if (!(await news.about(key))) plan.keys.giveUp(key);
    // If other clients keep writing these keys, a smaller batch is more likely to get through.
    if (++conflicts.all > 1) keysMax = Math.ceil(keysMax / 2);
  }
}

/** Decides on the next keys of one database, as far as they fit into a batch. */
function draftOf(plan: Plan, keysMax: number): Draft | undefined {
  const keys = new Map<string, ChangedKey>();
  const expected = new Map<string, string | null>();
  const [operations, outcomes]: [BulkOperation[], Outcome[]] = [[], []];
  let [last, large]: [ChangedKey?, Held?] = [];
  let [examined, units] = [0, 0];
  for (const row of plan.keys.remaining()) {
    if (row.db !== (last ?? row).db) break;
    const place = { db: row.db, key: keyFromBytes(row.name) };
    const decision = plan.decide(row);
    if (decision?.action === "skip") outcomes.push({ ...place, ...decision });
    else if (decision !== undefined) {
      const earlier = decision.action === "restore" ? decision.earlier : undefined;
      const [own = []] = earlier ? partsToWrite(earlier, plan.mark.at) : [[deleteOperation(place)]];
      const ownUnits = unitsOf(own) + place.key.length;
      const fits = units + ownUnits < BATCH_UNITS && operations.length + own.length <= KEYS_MAX;
      if (!fits && keys.size > 0) break;
      if (fits) pushAll(operations, own);
      else large = earlier;
      units += ownUnits;
      keys.set(place.key, row);
      expected.set(place.key, decision.version);
      outcomes.push({ ...place, action: decision.action });
    }
    last = row;
    if (++examined === keysMax || large) break;
  }
  const batch = { expected, operations, ...(large && { large }) };
  return last && { db: last.db, ...batch, keys, last, examined, outcomes };
}

interface Writer {
  readonly plan: Plan;
  readonly news: News;
  readonly send: Send;
}

interface Written extends Sent {
  /** Set if they differ from those of the draft. */
  readonly outcomes?: readonly Outcome[];
}

const DONE: Written = { version: null };

async function write(writer: Writer, draft: Draft): Promise<Written> {
  const { plan, send } = writer;
  const { large } = draft;
  if (large === undefined) return send(draft);
  if (mustBeAtomic(large)) {
    const operations = partsToWrite(large, plan.mark.at).toArray().flat();
    try {
      return await send({ ...draft, operations });
    } catch (error) {
      // A node with little memory takes only a few MiB of JSON, which tiny members can exceed.
      if (!(error instanceof TooLargeError) || operations.length === 1) throw error;
    }
  }
  return writeInParts(writer, draft, large);
}

/** Each part is conditional on the version that the previous one has given the key. */
async function writeInParts(
  { plan, news, send }: Writer,
  draft: Draft,
  held: Held,
): Promise<Written> {
  const { db, key, unixMs: expiresAtMs, collection } = held.entry;
  const parts = partsToWrite(inWriteOrder(held), plan.mark.at);
  let operations: readonly BulkOperation[] = parts.next().value ?? [];
  if (collection !== undefined && expiresAtMs !== undefined) {
    // The last part has the TTL too, but is not written if its fields have expired by then.
    const ttl = { members: [], isFirst: false, expiresAtMs };
    operations = [...operations, loadOperation({ db, key, type: collection.type }, ttl)];
  }
  let sent = await send({ ...draft, operations });
  if (sent.conflict !== undefined) return sent;
  plan.keys.finishUpTo(draft.last);
  for (const part of parts) {
    await news.keepUp(sent.version);
    sent = await send({ db, expected: new Map([[key, sent.version]]), operations: part });
    if (sent.conflict !== undefined) {
      const firstExpiryMs = minOf(
        operations.flatMap((it) => it.fieldExpiryMs ?? []),
        expiresAtMs,
      );
      if (firstExpiryMs <= plan.mark.at + DRIFT_MS) return DONE;
      const torn = { db, key, action: "skip", reason: "torn" } as const;
      return { version: null, outcomes: draft.outcomes.with(-1, torn) };
    }
    operations = part;
  }
  return sent;
}
