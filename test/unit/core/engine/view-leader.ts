/** A ManualLeader whose requests are functions over the view. */
import type { CollectionType } from "#base/keyspace/collection-types.ts";
import type { RedisCall } from "#core/contracts/requests/operations.ts";
import type { Interpreter } from "#core/engine/interpreter.ts";
import { SeparateMembers } from "#core/engine/types/separate-members.ts";
import { MemberSet } from "#core/engine/types/sets.ts";
import { View } from "#core/engine/view.ts";
import type { CollectionMember } from "#core/entries/collections/member-entry.ts";
import type { Replica } from "#core/entries/replica.ts";
import { ManualLeader } from "./manual-leader.ts";

type Work = (view: View) => void;
type Keys = string | readonly string[];

export class ViewLeader extends ManualLeader {
  readonly #works: Work[];

  constructor(replica?: Replica) {
    const works: Work[] = [];
    const run: Interpreter["run"] = ({ args }, view) => {
      works[Number(args[0])]?.(view);
      return { reply: "", messages: undefined };
    };
    super(replica, { run });
    this.#works = works;
  }

  /** The operation that runs this function, with these declared keys. */
  callOf(keys: Keys, work: Work): RedisCall {
    return callAt(keys, this.#works.push(work) - 1);
  }

  async start(keys: Keys, work: Work): Promise<void> {
    await this.redis(this.callOf(keys, work));
  }

  /** Sends the command with this index, counted from the first `start`. */
  async repeat(keys: Keys, index: number): Promise<void> {
    await this.redis(callAt(keys, index));
  }

  /** Like `start`, and commits it. */
  run(keys: Keys, work: Work): Promise<void> {
    return this.finish(this.start(keys, work));
  }

  /** Lets the background cleanup take enough steps for a few thousand members. */
  cleanUp(): void {
    for (let step = 0; step < 10; step++) {
      this.commit();
      this.tick();
    }
  }
}

function callAt(declared: Keys, index: number): RedisCall {
  const keys = [declared].flat();
  return {
    do: "call",
    key: keys[0] ?? "",
    keys,
    args: [String(index)],
    writes: true,
    protocol: 2,
    database: 0,
    script: undefined,
    grant: undefined,
  };
}

/** A view of the leader's replica, for a command that has declared these keys. */
export function viewOf(leader: ViewLeader, keys: Keys): View {
  const view = new View(leader);
  view.checked.reset(keys);
  return view;
}

/**
 * Creates a collection with an entry for each member, however small it is, as releases 0.3 and 0.4
 * stored it. It leaves an existing key alone.
 */
export function putUnpacked(
  view: View,
  { key, type, extra = "" }: { key: string; type: CollectionType; extra?: string },
  members: readonly CollectionMember[] = [],
): void {
  if (view.has(key)) return;
  const id = view.types.pending.newId(type);
  const entries = new SeparateMembers(view, id);
  for (const { name, value } of members) entries.set(name, value);
  view.types.putMetadata({ key, type, value: `${id}${entries.size},${entries.bytes},${extra}` });
}

export function unpackedSet(view: View, key: string): MemberSet {
  putUnpacked(view, { key, type: "set" });
  return new MemberSet(view, key);
}
