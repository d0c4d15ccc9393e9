/**
 * Every state that the group has committed, and when. It reads the leaders' replicas after each
 * batch, so it shares no code with watches or backups.
 */
import type { Proposer } from "#core/contracts/interfaces/proposer.ts";
import { idOfMember, isMemberKey } from "#core/entries/collections/member-entry.ts";
import { FLUSH_KEY } from "#core/entries/flush-entry.ts";
import type { Write } from "#core/entries/formats/entry.ts";
import { isInternal, isLibraryKey } from "#core/entries/keys/internal-keys.ts";
import { type Contents, type Held, heldAt, isSame, type TtlText } from "./contents.ts";

interface World {
  readonly trueMs: number;
}

interface Proposed {
  readonly contents: Contents;
  readonly sequence: number;
  /** Numbers the leaderships in the order in which they began. */
  readonly term: number;
}

export interface State extends Proposed {
  /** The true time of its commit. It was current until that of the next state. */
  readonly sinceMs: number;
}

interface Leadership {
  readonly leader: Proposer;
  readonly uncommitted: Proposed[];
}

export class CommittedStates {
  /** In the order of the group's history. */
  readonly all: State[] = [];
  /** The states that a loss has taken back, and the first one after it. */
  readonly lost = new Set<State>();
  /** When a request last created a key and deleted it again, which no state shows. */
  readonly fleetingAtMs = new Map<string, number>();
  readonly ttlText: TtlText;
  readonly #world: World;
  /** Those that have uncommitted states. */
  readonly #waiting = new Set<Leadership>();
  #terms = 0;
  #isAfterLoss = false;

  constructor(world: World, ttlText: TtlText) {
    this.#world = world;
    this.ttlText = ttlText;
  }

  /** Intercepts the proposals of a new leader. */
  observe(leader: Proposer): void {
    const leadership: Leadership = { leader, uncommitted: [] };
    const term = this.#terms++;
    let contents: Contents | undefined;
    const record = (keys: readonly string[]) => {
      const next = this.#updated(contents ?? new Map(), leader, keys);
      if (next === contents) return;
      contents = next;
      leadership.uncommitted.push({ contents, sequence: leader.sequence, term });
      this.#waiting.add(leadership);
    };
    const keysOf = ({ key }: Pick<Write, "key">): string[] => {
      if (key === FLUSH_KEY) return [...(contents?.keys() ?? [])];
      const owner = isMemberKey(key) ? leader.replica.collections.ownerOf(idOfMember(key)) : key;
      return owner !== undefined && (!isInternal(owner) || isLibraryKey(owner)) ? [owner] : [];
    };
    record([...leader.replica.all()].flatMap(keysOf));
    const [propose, evict] = [leader.propose.bind(leader), leader.proposeEviction.bind(leader)];
    leader.propose = (writes, waiter) => {
      const sequence = propose(writes, waiter);
      for (const { key, value } of waiter ? writes : []) {
        if (value === undefined && !contents?.has(key))
          this.fleetingAtMs.set(key, this.#world.trueMs);
      }
      record(writes.flatMap(keysOf));
      return sequence;
    };
    // A single node's evictions may bypass `propose`.
    leader.proposeEviction = (victims) => {
      const keys = victims.tombstones.flatMap(keysOf);
      evict(victims);
      record(keys);
    };
  }

  /** Call it after each step of a node. */
  noteCommits(): void {
    for (const leadership of this.#waiting) {
      const { leader, uncommitted } = leadership;
      while ((uncommitted[0]?.sequence ?? Number.POSITIVE_INFINITY) <= leader.commitWatermark) {
        this.#insert(uncommitted.shift() as Proposed);
      }
      if (uncommitted.length === 0) this.#waiting.delete(leadership);
    }
  }

  /** Call it just before the group loses the writes since this true time. */
  noteLoss(fromMs: number): void {
    for (const state of this.all) if (state.sinceMs >= fromMs) this.lost.add(state);
    this.#isAfterLoss = true;
  }

  /** Returns the states that were current at some time in this range, newest first. */
  between(fromMs: number, toMs: number): State[] {
    const first = this.all.findLastIndex(({ sinceMs }) => sinceMs < fromMs);
    const last = this.all.findLastIndex(({ sinceMs }) => sinceMs <= toMs);
    return this.all.slice(Math.max(0, first), last + 1).reverse();
  }

  /** A replaced leader may learn of a commit after its successor, whose first state includes it. */
  #insert(state: Proposed): void {
    const at = this.all.findLastIndex(({ term }) => term <= state.term) + 1;
    this.all.splice(at, 0, { ...state, sinceMs: this.all[at]?.sinceMs ?? this.#world.trueMs });
    if (this.#isAfterLoss) this.lost.add(this.all[at] as State);
    this.#isAfterLoss = false;
  }

  /** Returns `old` itself if none of these keys has changed. */
  #updated(old: Contents, leader: Proposer, keys: readonly string[]): Contents {
    let next: Map<string, Held> | undefined;
    for (const key of new Set(keys)) {
      const read = heldAt(leader, key, this.ttlText);
      const held = read && isLibraryKey(key) ? { ...read, version: "" } : read;
      if (isSame(held, old.get(key))) continue;
      next ??= new Map(old);
      if (held === undefined) next.delete(key);
      else next.set(key, held);
    }
    return next ?? old;
  }
}
