/**
 * The part of a view that the classes in types/ build on: the members of collections, the chunks of
 * large strings, and the metadata of both. Each write counts toward the request's limits.
 */

import { madeProgress } from "#base/work/progress.ts";
import type { ReadSource } from "../contracts/interfaces/proposer.ts";
import { chunkSize } from "../entries/collections/member-chunks.ts";
import type { CollectionMember } from "../entries/collections/member-entry.ts";
import { CHUNK_BYTES } from "../entries/formats/chunks.ts";
import type { DecodedWrite, EntryHeader, Write } from "../entries/formats/entry.ts";
import { DecodedMetadata } from "./collections/decoded-metadata.ts";
import type { MemberOrder } from "./collections/member-order.ts";
import type { PendingMembers } from "./collections/pending-members.ts";
import type { Polls } from "./polls.ts";
import type { Work } from "./work.ts";

/** What this file needs of a View, which it can't import. */
interface RequestView {
  readonly work: Work;
  written(key: string): DecodedWrite | undefined;
}

/** The state that the requests of one batch share. */
export interface SharedInBatch {
  readonly pending: PendingMembers;
  readonly polls?: Polls;
}

/** Adds to a view's writes, without counting them toward the request's limits. */
export interface ViewWriter<View> {
  /** Returns whether this is the request's first write of the key. */
  write(view: View, write: Write): boolean;
  /** Adds a new member of the collection with this prefix. */
  append(view: View, write: Write, prefix: string): void;
}

export class TypeAccess<View extends RequestView> {
  readonly #view: View;
  readonly #work: Work;
  readonly #source: ReadSource;
  readonly #batch: SharedInBatch;
  readonly #writer: ViewWriter<View>;

  constructor(view: View, source: ReadSource, batch: SharedInBatch, writer: ViewWriter<View>) {
    this.#view = view;
    this.#work = view.work;
    this.#source = source;
    this.#batch = batch;
    this.#writer = writer;
  }

  get pending(): PendingMembers {
    return this.#batch.pending;
  }

  /** Undefined outside the leader's engine. */
  get polls(): Polls | undefined {
    return this.#batch.polls;
  }

  orderOf(prefix: string): MemberOrder {
    return this.#batch.pending.orderOf(prefix, this.#source.replica.collections);
  }

  getMember(key: string): DecodedWrite | undefined {
    return this.#view.written(key) ?? this.#source.replica.get(key);
  }

  memberHeader(key: string): EntryHeader | undefined {
    return this.#view.written(key) ?? this.#source.replica.header(key);
  }

  /** Stores or deletes a member's entry. */
  putMember(key: string, value: string | undefined, expiresAtMs?: number): void {
    const write: Write = value === undefined ? { key, value } : { key, value, type: "bytes" };
    const isNew = this.#writer.write(
      this.#view,
      expiresAtMs === undefined ? write : { ...write, expiresAtMs },
    );
    this.#work.wrote("members", isNew, key.length + (value?.length ?? 0));
    if (isNew) this.#work.membersInChunks += chunkSize(key);
    if (value !== undefined) this.#work.stored();
  }

  /** Like `putMember`, for one of many new members of the collection with this prefix. */
  addMember(prefix: string, key: string, value: string): void {
    this.#writer.append(this.#view, { key, value, type: "bytes" }, prefix);
    this.#work.wrote("members", true, key.length + value.length);
    this.#work.stored();
  }

  /**
   * Writes a chunk of a large string. Its size counts once, however often the request changes it.
   */
  putChunk(key: string, value: string): void {
    const isNew = this.#writer.write(this.#view, { key, value, type: "bytes" });
    if (isNew) this.#work.writtenBytes += Math.max(CHUNK_BYTES, value.length);
    this.#work.stored();
    madeProgress();
  }

  /**
   * Writes a key's metadata. Unlike `put`, only the first write of the key counts toward the
   * request's limits, because the write is repeated for each changed member or TTL.
   */
  putMetadata(item: EntryHeader & { readonly value: string }): void {
    if (!this.#writer.write(this.#view, item)) return;
    this.#work.wrote("keys", true, item.key.length + DecodedMetadata.lengthOf(item));
  }

  /** Counts the change of a member that has no entry of its own. */
  countPacked(id: string, name: string, value: string | undefined): void {
    this.#work.readMember(id, name);
    this.#work.writtenBytes += name.length + (value?.length ?? 0);
    if (value === undefined) this.#work.removedPacked();
    else this.#work.stored();
  }

  /** Counts a lookup in the collection with this ID. */
  countRead(id: string, member: CollectionMember | undefined): void {
    this.#work.readMember(id, member?.name);
    if (member !== undefined) this.#work.touched(member.name.length + member.value.length);
    this.#work.checkTouched();
  }
}
