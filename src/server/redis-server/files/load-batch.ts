/**
 * The keys that one turn of a load writes. Strings and small collections go past the engine, which
 * would double their time. No client is there whose requests would have to be ordered.
 */
import { type CollectionType, hasIds, hasPositions, hasScores } from "#base/collection-types.ts";
import type { Proposer } from "#core/contracts/interfaces/proposer.ts";
import type { KvService } from "#core/contracts/interfaces/service.ts";
import type { Load, Operation } from "#core/contracts/requests/operations.ts";
import { View } from "#core/engine/view.ts";
import { collectionId, formatMetadata } from "#core/entries/collections/metadata.ts";
import { PackedMembers } from "#core/entries/collections/packed-members.ts";
import type { Write } from "#core/entries/formats/entry.ts";
import { operationsOf } from "../../redis-files/record-operations.ts";
import type { MembersRecord, StringRecord } from "../../redis-files/records.ts";

/** What a key or member counts toward `bytes` besides its own size. */
const ITEM_BYTES = { key: 128, member: 256 };

interface Packed extends Pick<Write, "key" | "expiresAtMs"> {
  readonly type: CollectionType;
  readonly members: PackedMembers;
}

export class LoadBatch {
  bytes = 0;
  readonly #leader: Proposer;
  readonly #clock: View;
  readonly #nowMs = Date.now();
  readonly #writes: Write[] = [];
  readonly #packed: Packed[] = [];
  readonly #operations: Operation[] = [];

  constructor(leader: Proposer) {
    this.#leader = leader;
    this.#clock = new View(leader);
  }

  add(record: StringRecord | MembersRecord): void {
    this.bytes += ITEM_BYTES.key + record.key.length;
    if (record.kind === "string") this.bytes += record.value.length;
    else for (const it of record.members) this.bytes += ITEM_BYTES.member + sizeOf(it);
    const isWhole = record.kind === "string" || (record.isFirst && record.isLast);
    // The last part of a larger collection gives it its TTL, and so removes it.
    if (isWhole && (record.expiresAtMs ?? this.#nowMs) < this.#nowMs) return;
    for (const operation of operationsOf(record)) this.#addOperation(operation, isWhole);
  }

  #addOperation(operation: Operation, isWhole: boolean): void {
    const { key } = operation;
    if (operation.do === "put") {
      const { value, type, ttlMs } = operation;
      this.#writes.push({ key, value, type, expiresAtMs: this.#clock.expiryOf(ttlMs) });
      return;
    }
    const members = operation.do === "load" && isWhole ? pack(operation) : undefined;
    if (operation.do !== "load" || members === undefined) this.#operations.push(operation);
    else {
      const { type, ttlMs } = operation;
      this.#packed.push({ key, type, members, expiresAtMs: this.#clock.expiryOf(ttlMs) });
    }
  }

  /** Resolves when all is committed. Throws KvError. */
  async write(service: KvService): Promise<void> {
    const [leader, writes, operations] = [this.#leader, this.#writes, this.#operations];
    if (operations.length > 0) {
      await service.execute({ conditions: [], operations, unversioned: true, silent: true });
    }
    if (leader.refusal !== undefined) throw leader.refusal;
    for (const [at, { key, type, members, expiresAtMs }] of this.#packed.entries()) {
      const { size, bytes, text: extra } = members;
      const id = collectionId(type, leader.sequence + 1, at);
      const value = formatMetadata({ id, size, bytes, extra, isPacked: true });
      writes.push({ key, value, type, expiresAtMs });
    }
    await new Promise((committed, indeterminate) => {
      // A stop signal needs a turn of the event loop, even if all of the keys have expired.
      if (writes.length === 0) leader.after(0, () => committed(undefined));
      else leader.propose(writes, { committed, indeterminate });
    });
  }
}

function sizeOf({ name, value }: MembersRecord["members"][number]): number {
  return name.length + value.length;
}

/** Undefined if the collection needs the engine. */
function pack({ type, members }: Load): PackedMembers | undefined {
  if (hasIds(type) || hasPositions(type) || members.length === 0) return undefined;
  const packed = new PackedMembers("", 0, 0, hasScores(type) ? "score" : "insertion");
  for (const { name, value, ttlMs } of members) {
    if (ttlMs !== undefined) return undefined;
    const fits = hasScores(type) ? packed.set(name, value) : packed.add("last", name, value);
    if (!fits) return undefined;
  }
  return packed;
}
