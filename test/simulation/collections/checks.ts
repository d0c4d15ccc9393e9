/** Creates the engines of a run, and checks the collections that they write and nodes show. */

import type { Engine } from "../../../src/api/engine.ts";
import type { Proposer, ReadSource } from "../../../src/api/proposer.ts";
import { MemberOrder } from "../../../src/engine/collections/member-order.ts";
import { createEngine } from "../../../src/engine/engine.ts";
import type { Interpreter } from "../../../src/engine/view.ts";
import { CHUNKED_ABOVE, joined } from "../../../src/entries/chunks.ts";
import {
  GROUP_MARK,
  parentOf,
  parseRecord,
  RECORDS,
} from "../../../src/entries/collections/group-records.ts";
import { chunkOf, membersIn } from "../../../src/entries/collections/member-chunks.ts";
import { type CollectionMember, prefixOf } from "../../../src/entries/collections/member-entry.ts";
import { MEMBER_BYTES, parseMetadata } from "../../../src/entries/collections/metadata.ts";
import { nameOfId, splitId } from "../../../src/entries/collections/stream-entry.ts";
import { hasMetadata } from "../../../src/entries/value.ts";
import { createInterpreter } from "../../../src/redis/interpreter/interpreter.ts";
import type { InterpreterParts } from "../../../src/redis/interpreter/script-session.ts";
import type { Group } from "../../../src/replication/group.ts";
import { Changes } from "../invariants/changes.ts";
import type { Rule } from "../invariants/violation.ts";
import { SCRIPT_INTERPRETER } from "../transactions/scripts.ts";
import { isClientError } from "../world/node-call.ts";
import type { SimulatedWorld } from "../world/simulated-world.ts";
import { History } from "./history.ts";

type Replica = ReadSource["replica"];

/** Commands other than scripts use no more of the server than this. */
const SERVER = { maxValueBytes: 2 ** 26, counts: { hits: 0, misses: 0 } };
const REDIS = createInterpreter({ server: SERVER } as InterpreterParts);

const INTERPRETER: Interpreter = {
  run: (call, view) => (call.script ? SCRIPT_INTERPRETER : REDIS).run(call, view),
};

export class CollectionChecks {
  readonly keys: readonly string[];
  /** The lists of the blocked clients. The history has the other keys. */
  readonly blockingKeys: readonly string[];
  readonly history: History;
  readonly #broken: (rule: Rule, message: string, key?: string) => void;
  /** Every collection as a leader had it after a batch. */
  readonly #written = new Set<string>();
  /** What each replica was like when it was last checked. */
  readonly #checked = new WeakMap<Replica, string>();
  readonly #changes = new Changes();
  /** The groups that showed all their strings at the last look. */
  readonly #showingStrings = new WeakSet<Group>();

  constructor(keys: readonly string[], world: Pick<SimulatedWorld, "broken" | "forgotten">) {
    this.keys = keys;
    this.history = new History(keys.slice(0, -2), world.forgotten);
    this.blockingKeys = keys.slice(-2);
    this.#broken = (rule, message, key) => world.broken(rule, message, key);
  }

  createEngine(leader: Proposer, process: { readonly alive: boolean }): Engine {
    const propose = leader.propose.bind(leader);
    leader.propose = (writes, waiter) => {
      const sequence = propose(writes, waiter);
      for (const { key, type, value = "" } of writes) {
        if (value.length > CHUNKED_ABOVE) this.#written.add(textOf(key, value));
        if (!hasMetadata(type)) continue;
        const { text = "", records = [] } = read(leader.replica, key) ?? {};
        this.#written.add(text);
        if (!agree(records)) this.#broken("pending", `the group records disagree: ${text}`, key);
      }
      return sequence;
    };
    const engine = createEngine(leader, INTERPRETER);
    this.history.observe(engine, leader.epoch, process);
    return engine;
  }

  /** Call it after each step. It checks what a command would read at this node. */
  look(name: string, group: Group): void {
    if (this.#written.size > 0 && !group.blank && !group.showsHalf)
      this.#lookAtStrings(name, group);
    const replica = this.#written.size > 0 ? group.readSource()?.replica : undefined;
    if (replica === undefined || group.blank) return;
    const state = `${group.follower.core.holding.epoch} ${replica.newest} ${replica.bytes}`;
    if (this.#checked.get(replica) === state) return;
    this.#checked.set(replica, state);
    for (const key of this.keys) {
      const shown = read(replica, key);
      if (shown === undefined || (shown.isWhole && this.#written.has(shown.text))) continue;
      const fault = shown.isWhole ? "no leader had" : "does not match its metadata";
      this.#broken("collection", `${name} shows a collection that ${fault}: ${shown.text}`, key);
    }
  }

  /** Unlike a collection, a string in chunks is also read where there are gaps. */
  #lookAtStrings(name: string, group: Group): void {
    if (this.#changes.keepsValues(group) && this.#showingStrings.has(group)) return;
    this.#showingStrings.add(group);
    for (const key of this.keys.filter((each) => group.replica.get(each)?.type === "chunks")) {
      try {
        const { value = "" } = group.read(key) ?? {};
        if (value === "") this.#showingStrings.delete(group);
        if (value.length <= CHUNKED_ABOVE || this.#written.has(textOf(key, value))) continue;
        this.#broken("collection", `${name} shows a string that no leader had`, key);
      } catch (error) {
        if (!isClientError(error)) throw error;
        this.#showingStrings.delete(group);
      }
    }
  }

  /** Describes why these replicas of one group are not yet at rest, if they are not. */
  findUnsettled(replicas: readonly Replica[]): string | undefined {
    const texts = new Set<string>();
    for (const replica of replicas) {
      const held = this.keys.flatMap((key) => read(replica, key) ?? []);
      const orphans = held.reduce((left, { size }) => left - size, replica.collections.members);
      if (orphans !== 0) return `a replica has ${orphans} members that belong to no key`;
      const expiring = this.keys.find((key) => replica.get(key)?.expiresAtMs !== undefined);
      if (expiring !== undefined) return `${expiring} has not expired`;
      texts.add(held.map(({ text }) => text).join(", "));
    }
    return texts.size > 1 ? `the replicas differ: ${[...texts].join(" and ")}` : undefined;
  }
}

/** The collection under this key, even if it has expired. `size` counts its own entries. */
function read(replica: Replica, key: string) {
  const entry = replica.get(key);
  if (entry?.value === undefined || !hasMetadata(entry.type)) return undefined;
  const { id, size, bytes, extra, isPacked, ends } = parseMetadata(entry.value);
  if (entry.type === "chunks") {
    return { text: textOf(key, joined(entry, replica).value), records: [], size, isWhole: true };
  }
  const stored = (start: string) => {
    const order = new MemberOrder(replica.collections, prefixOf(id) + start);
    return Array.from({ length: order.size }, (_, rank) => order.at(rank));
  };
  const entries = stored("");
  const [head, tail] = [chunkOf(isPacked ? extra : ends?.head).all(), chunkOf(ends?.tail).all()];
  const own = [...head, ...entries.flatMap(membersIn), ...tail];
  const records = entry.type === "stream" ? stored(GROUP_MARK) : [];
  const members = [...own, ...records];
  const found = members.reduce((sum, { name, value }) => sum + name.length + value.length, 0);
  const items = members.map(({ name, value }) => (entry.type === "list" ? value : [name, value]));
  const text = `${key}, a ${entry.type} of ${size}, has ${JSON.stringify(items)}`;
  const isWhole =
    own.length === size &&
    found + records.length * MEMBER_BYTES === bytes &&
    entries.length === (isPacked ? 0 : (ends?.entries ?? size));
  return { text, records, size: entries.length + records.length, isWhole };
}

function textOf(key: string, value = ""): string {
  return `${key}, a string, has the checksum ${Bun.hash.crc32(value)}`;
}

/** Whether each record has its group and consumer, and the derived ones match the pending ones. */
function agree(records: readonly CollectionMember[]): boolean {
  const names = records.map(({ name }) => name);
  const derived = names.filter((name) => name.startsWith(RECORDS.derived));
  const primary = records.filter(({ name }) => !derived.includes(name));
  const expected = primary
    .map(parseRecord)
    .flatMap((it) =>
      "id" in it ? RECORDS.owned(it.group, it.consumer) + nameOfId(splitId(it.id)) : [],
    );
  const hasParents = primary.every((record) => names.includes(parentOf(record) ?? record.name));
  return hasParents && expected.sort().join() === derived.join();
}
