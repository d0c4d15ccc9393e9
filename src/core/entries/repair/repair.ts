/**
 * Makes every collection and large string well formed after an election that lost writes. The
 * winner may then have any subset of the entries above its watermark. See DESIGN.md.
 */
import { type CollectionType, hasIds, hasPositions } from "#base/keyspace/collection-types.ts";
import { madeProgress } from "#base/work/progress.ts";
import { idOfMember, isMemberKey, prefixOf } from "../collections/member-entry.ts";
import { formatMetadata, type Metadata, parseMetadata, TTL_TAG } from "../collections/metadata.ts";
import { Chunks, chunkKey } from "../formats/chunks.ts";
import type { Entry, Write } from "../formats/entry.ts";
import { hasMetadata } from "../formats/value.ts";
import { compareVersions, type Version } from "../formats/version.ts";
import type { Replica } from "../replica.ts";
import { memberEntriesOf, membersFrom, put, type RepairDraft } from "./draft.ts";
import { repairOrder } from "./overlaps.ts";
import { repairStream } from "./streams.ts";

export interface Repair {
  /** The stored names of the keys that the repair changes or deletes. */
  readonly keys: readonly string[];
  readonly writes: readonly Write[];
}

const PAGE_BUDGET = 256 * 1024;

/** Plans the repair without changing the replica, which must have every write up to `watermark`. */
export function planRepair(replica: Replica, watermark: number): Repair {
  const changed = changedAbove(replica, watermark);
  const keys: string[] = [];
  const writes: Write[] = [];
  for (const [id, names] of replica.collections.keysOf(changed)) {
    const owners = names.map((key) => replica.getStored(key) as Entry).sort(compareVersions);
    const owner = owners.pop() as Entry;
    // Two keys share a collection ID only after a rename whose delete of the old key was lost. So
    // delete all but the newest key.
    for (const { key } of owners) {
      keys.push(key);
      writes.push({ key, value: undefined });
    }
    // Skip a key that a flush hides, because a new version would make it visible again.
    if (replica.isHidden(owner.key)) continue;
    const draft: RepairDraft = { replica, owner, prefix: prefixOf(id), writes: new Map() };
    const metadata = repaired(draft, parseMetadata(owner.value as string));
    const value = metadata && formatMetadata(metadata);
    const hasNewerMembers = compareVersions(changed.get(id) as Version, owner) > 0;
    if (!hasNewerMembers && draft.writes.size === 0 && value === owner.value) continue;
    const { key, type, expiresAtMs } = owner;
    keys.push(key);
    for (const write of draft.writes.values()) writes.push(write);
    writes.push(value === undefined ? { key, value } : { key, value, type, expiresAtMs });
  }
  return { keys, writes };
}

/**
 * Returns the IDs of the collections that have an entry above the watermark, each with its newest
 * version.
 */
function changedAbove(replica: Replica, watermark: number): Map<string, Version> {
  const changed = new Map<string, Version>();
  for (let from = watermark; replica.firstAbove(from) !== undefined;) {
    const page = replica.above(from, Number.POSITIVE_INFINITY, PAGE_BUDGET);
    for (const { key, value = "", type, epoch, sequence } of page) {
      from = sequence;
      if (!hasMetadata(type) && !isMemberKey(key)) continue;
      const id = hasMetadata(type) ? parseMetadata(value).id : idOfMember(key);
      const known = changed.get(id);
      const version = { epoch, sequence };
      if (known === undefined || compareVersions(version, known) > 0) changed.set(id, version);
    }
  }
  return changed;
}

/**
 * Returns the metadata that describes the repaired members, or undefined if the key must be
 * deleted.
 */
function repaired(draft: RepairDraft, metadata: Metadata): Metadata | undefined {
  if (draft.owner.type === "chunks") return repairString(draft, metadata);
  const type = draft.owner.type as CollectionType;
  if (metadata.isPacked) {
    // Delete any separate member entries, which a packed collection must not have. They come from a
    // later conversion to a large collection, whose metadata was lost. They would reappear when the
    // collection grows again.
    for (const { key } of memberEntriesOf(draft)) put(draft, key, undefined);
    return metadata;
  }
  if (hasIds(type)) return repairStream(draft, metadata);
  const counted = hasPositions(type) ? repairOrder(draft, metadata) : recounted(draft, metadata);
  return counted.size === 0 ? undefined : counted;
}

/**
 * Repairs a hash, set or sorted set. Its members do not depend on each other, so only the metadata
 * is recomputed.
 */
function recounted(draft: RepairDraft, metadata: Metadata): Metadata {
  let size = 0;
  let bytes = 0;
  let { extra } = metadata;
  for (const { name, value, expiresAtMs } of membersFrom(draft, "")) {
    if (expiresAtMs !== undefined) extra = TTL_TAG;
    size += 1;
    bytes += name.length + value.length;
  }
  return { ...metadata, size, bytes, extra };
}

/**
 * Repairs a string in chunks. Missing bytes become zeros, as after a write past the end, and chunks
 * beyond the end are deleted.
 */
function repairString(draft: RepairDraft, metadata: Metadata): Metadata | undefined {
  const { id, size, bytes } = metadata;
  const chunks = new Chunks(draft.owner.value as string, draft.replica);
  let found = 0;
  for (const { key } of memberEntriesOf(draft)) {
    if (key < chunkKey(id, size)) found += 1;
    else put(draft, key, undefined);
  }
  // Delete the key if all chunks are lost, or if the value is JSON and any chunk is. Filling those
  // with zeros would make up a value that nobody has written.
  if (found === 0 || (found < size && chunks.type === undefined)) return undefined;
  const { chunkBytes } = chunks;
  for (let at = 0; at < bytes; at += chunkBytes) {
    madeProgress();
    const key = chunkKey(id, at / chunkBytes);
    const chunk = chunks.slice(at, at + chunkBytes);
    if (chunk !== draft.replica.get(key)?.value) put(draft, key, chunk);
  }
  return metadata;
}
