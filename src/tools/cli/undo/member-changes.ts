/** Follows one key's collections, and finds the members that differ from one mark to the next. */
import type { CollectionType } from "#base/keyspace/collection-types.ts";
import { isMemberLine, RESET } from "#core/contracts/api/backup.ts";
import { PACKED_ID_PREFIX } from "#core/contracts/api/changes.ts";
import type { BackupCollection, EndingMember } from "../transfer/backup-format.ts";
import { SortedBackup } from "../transfer/sorted-backup.ts";
import { isSameExpiry } from "./contents.ts";

export interface MemberChanges {
  readonly added: EndingMember[];
  readonly changed: { readonly from: EndingMember; readonly to: EndingMember }[];
  readonly removed: EndingMember[];
  /** How many changes the lists leave out. */
  more: number;
}

type Members = Iterable<EndingMember>;

/** The collection that the key held at the previous mark. */
interface Shown {
  readonly id: string;
  readonly type: CollectionType;
  /** All members of a small collection, which gets another ID when it grows. */
  readonly members: Members | undefined;
}

export class MemberTracker implements Disposable {
  state = new SortedBackup("all");
  /** While a base is read, the state before it. */
  #replaced: SortedBackup | undefined;
  #shown: Shown | undefined;
  /**
   * The handles that lines have changed since the previous mark, with what they held then. So a
   * version of a large collection costs only as much as has changed.
   */
  readonly #handles = new Map<string, EndingMember[]>();

  add(line: string): void {
    if (line === RESET && this.#replaced === undefined) {
      [this.#replaced, this.state] = [this.state, new SortedBackup("all")];
      return;
    }
    const shown = this.#shown;
    if (shown && !shown.members && !this.#replaced && isMemberLine(line)) {
      const { id, handle } = SortedBackup.handleOf(line);
      if (id === shown.id)
        this.#handles.getOrInsertComputed(handle, () => this.state.underHandle(id, handle));
    }
    this.state.add(line, "");
  }

  /** Ends a step, after which the key has this collection. Lists at most `limit` of each kind. */
  changesTo(collection: BackupCollection | undefined, limit: number): MemberChanges | undefined {
    const changes = collection && differences(...this.#sides(collection), limit);
    const { id = "" } = collection ?? {};
    const members = id.startsWith(PACKED_ID_PREFIX) ? byName(this.state.members(id)) : undefined;
    this.#shown = collection && { id, type: collection.type, members };
    this.#handles.clear();
    this.#replaced?.[Symbol.dispose]();
    this.#replaced = undefined;
    return changes;
  }

  /** The members that may differ, before and after, sorted by name. */
  #sides({ id, type }: BackupCollection): [Members, Members] {
    const { state } = this;
    const shown = this.#shown;
    if (shown?.type !== type) return [[], state.membersByName(id)];
    if (shown.members) return [shown.members, state.membersByName(id)];
    if (shown.id !== id || this.#replaced) {
      return [(this.#replaced ?? state).membersByName(shown.id), state.membersByName(id)];
    }
    const now = this.#handles.keys().flatMap((handle) => state.underHandle(id, handle));
    return [byName([...this.#handles.values()].flat()), byName(now)];
  }

  [Symbol.dispose](): void {
    this.state[Symbol.dispose]();
    this.#replaced?.[Symbol.dispose]();
  }
}

/** Of members with the same name, the first counts. */
function byName(members: Members): EndingMember[] {
  const unique = new Map<string, EndingMember>();
  for (const member of members) unique.getOrInsert(member.name, member);
  return [...unique.values()].sort((one, other) => (one.name < other.name ? -1 : 1));
}

function differences(before: Members, after: Members, limit: number): MemberChanges {
  const changes: MemberChanges = { added: [], changed: [], removed: [], more: 0 };
  const list = <Item>(items: Item[], item: Item) => {
    if (items.length < limit) items.push(item);
    else changes.more += 1;
  };
  const olds = Iterator.from(before);
  let old = olds.next().value;
  for (const member of after) {
    for (; old && old.name < member.name; old = olds.next().value) list(changes.removed, old);
    if (old?.name !== member.name) {
      list(changes.added, member);
      continue;
    }
    const isSame = old.value === member.value && isSameExpiry(old, member);
    if (!isSame) list(changes.changed, { from: old, to: member });
    old = olds.next().value;
  }
  for (; old; old = olds.next().value) list(changes.removed, old);
  return changes;
}
