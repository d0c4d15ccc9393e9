/**
 * The changes that an open batch has made to members, by collection. They are merged into the
 * collection's sorted order only when a command needs it. `HSET`, `SADD` and `ZADD` never do.
 */

import type { CollectionType } from "#base/keyspace/collection-types.ts";
import { madeProgress } from "#base/work/progress.ts";
import { INJECTED_BUG } from "../../contracts/injected-bug.ts";
import { collectionId } from "../../entries/collections/metadata.ts";
import type { CollectionIndex } from "../../entries/store/collection-index.ts";
import { ByKey } from "../by-key.ts";
import { type CollectionMemberChange, MemberOrder } from "./member-order.ts";

interface Changes {
  /** The prefix of the collection's members. */
  readonly key: string;
  readonly list: CollectionMemberChange[];
  order: MemberOrder | undefined;
  /** How many changes of `list` have been applied to `order`. */
  ordered: number;
}

export class PendingMembers {
  readonly #sequence: number;
  readonly #byPrefix = new ByKey<Changes>();
  /** For each change of the current request, where it was recorded. */
  readonly #undo: Changes[] = [];
  #ids = 0;

  /** `sequence` is the number that the batch will get. */
  constructor(sequence: number) {
    this.#sequence = sequence;
  }

  newId(type: CollectionType | "chunks"): string {
    const sequence = INJECTED_BUG === "collection-id-reused" ? 0 : this.#sequence;
    return collectionId(type, sequence, this.#ids++);
  }

  record(prefix: string, change: CollectionMemberChange): void {
    const changes = this.#changesOf(prefix);
    changes.list.push(change);
    this.#undo.push(changes);
  }

  orderOf(prefix: string, index: CollectionIndex): MemberOrder {
    const changes = this.#changesOf(prefix);
    changes.order ??= new MemberOrder(index, prefix);
    for (; changes.ordered < changes.list.length; changes.ordered++) {
      changes.order.apply(changes.list[changes.ordered] as CollectionMemberChange);
      madeProgress();
    }
    return changes.order;
  }

  /** Ends a request. The request's changes are dropped unless it has joined the batch. */
  endRequest(isKept: boolean): void {
    const undo = this.#undo;
    for (let at = isKept ? 0 : undo.length; at > 0; at--) {
      const changes = undo[at - 1] as Changes;
      changes.list.pop();
      changes.order = undefined;
      changes.ordered = 0;
    }
    undo.length = 0;
  }

  #changesOf(prefix: string): Changes {
    let changes = this.#byPrefix.get(prefix);
    if (changes === undefined) {
      changes = { key: prefix, list: [], order: undefined, ordered: 0 };
      this.#byPrefix.set(changes);
    }
    return changes;
  }
}
