/** A ManualLeader whose requests are functions over the view. */
import type { CollectionType } from "#base/collection-types.ts";
import { SeparateMembers } from "#core/engine/types/separate-members.ts";
import { MemberSet } from "#core/engine/types/sets.ts";
import type { Interpreter, View } from "#core/engine/view.ts";
import type { CollectionMember } from "#core/entries/collections/member-entry.ts";
import type { Replica } from "#core/entries/replica.ts";
import { ManualLeader } from "./manual-leader.ts";

type Work = (view: View) => void;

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

  start(key: string, work: Work): Promise<void> {
    return this.repeat(key, this.#works.push(work) - 1);
  }

  /** Sends the command with this index, counted from the first `start`. */
  async repeat(key: string, index: number): Promise<void> {
    const args = [String(index)];
    await this.redis({
      do: "call",
      key,
      keys: [key],
      args,
      writes: true,
      protocol: 2,
      database: 0,
      script: undefined,
      grant: undefined,
    });
  }

  /** Like `start`, and commits it. */
  run(key: string, work: Work): Promise<void> {
    return this.finish(this.start(key, work));
  }

  /** Lets the background cleanup take enough steps for a few thousand members. */
  cleanUp(): void {
    for (let step = 0; step < 10; step++) {
      this.commit();
      this.engine.tick();
    }
  }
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
  const id = view.pending.newId(type);
  view.pending.created.push(id);
  const entries = new SeparateMembers(view, id);
  for (const { name, value } of members) entries.set(name, value);
  view.putMetadata({ key, type, value: `${id}${entries.size},${entries.bytes},${extra}` });
}

export function unpackedSet(view: View, key: string): MemberSet {
  putUnpacked(view, { key, type: "set" });
  return new MemberSet(view, key);
}
