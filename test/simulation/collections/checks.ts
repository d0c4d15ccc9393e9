/** Creates the engines of a run, and checks the collections that they write and nodes show. */

import type { Engine } from "#core/contracts/interfaces/engine.ts";
import type { Proposer } from "#core/contracts/interfaces/proposer.ts";
import { createEngine } from "#core/engine/engine.ts";
import type { Interpreter } from "#core/engine/interpreter.ts";
import { parseMetadata, TTL_TAG } from "#core/entries/collections/metadata.ts";
import { typeAt } from "#core/entries/formats/body.ts";
import { CHUNKED_ABOVE } from "#core/entries/formats/chunks.ts";
import type { Write } from "#core/entries/formats/entry.ts";
import type { Group } from "#core/replication/group/group.ts";
import { createInterpreter } from "#server/redis/interpreter/interpreter.ts";
import type { InterpreterParts } from "#server/redis/interpreter/script-session.ts";
import { Counts } from "#server/redis/session/counts.ts";
import type { Rule } from "../invariants/violation.ts";
import { LossChecks } from "../losses/loss-checks.ts";
import { SCRIPT_INTERPRETER, SIMULATED_SCRIPTS } from "../transactions/scripts.ts";
import { isClientError } from "../world/node-call.ts";
import type { SimulatedWorld } from "../world/simulated-world.ts";
import { History } from "./history.ts";
import { agree, findMalformed, type Replica, readStored, textOfString } from "./stored.ts";
import { LASTING_MS } from "./workload.ts";

/** The simulated commands use no more of the server than this. */
const SERVER = { maxValueBytes: 2 ** 26, counts: new Counts(), scripts: SIMULATED_SCRIPTS };
const REDIS = createInterpreter({ server: SERVER } as InterpreterParts);

const INTERPRETER: Interpreter = {
  run: (call, view) => (call.script?.sha === "" ? SCRIPT_INTERPRETER : REDIS).run(call, view),
};

export class CollectionChecks {
  readonly keys: readonly string[];
  /** The lists of the blocked clients. The history has the other keys. */
  readonly blockingKeys: readonly string[];
  /** The collections of other clients, whose members are no orphans. */
  otherKeys: readonly string[] = [];
  readonly history: History;
  readonly loss = new LossChecks();
  readonly #broken: (rule: Rule, message: string, key?: string) => void;
  /** Every collection as a leader had it after a batch. */
  readonly #written = new Set<string>();
  /** What each replica was like when it was last checked. */
  readonly #checked = new WeakMap<Replica, string>();

  constructor(keys: readonly string[], world: Pick<SimulatedWorld, "broken" | "forgotten">) {
    this.keys = keys;
    this.history = new History(keys.slice(0, -2), world.forgotten);
    this.blockingKeys = keys.slice(-2);
    this.#broken = (rule, message, key) => world.broken(rule, message, key);
  }

  createEngine(leader: Proposer, process: { readonly alive: boolean }): Engine {
    const propose = leader.propose.bind(leader);
    leader.propose = (writes, waiter) => {
      for (const write of writes) this.#checkBuildsOnCommitted(leader, write);
      const sequence = propose(writes, waiter);
      if (!leader.partition) this.loss.proposed(leader, writes);
      for (const { key, value = "" } of writes) {
        if (value.length > CHUNKED_ABOVE) this.#written.add(textOfString(key, String(value)));
        if (this.keys.includes(key)) this.#record(leader, key);
      }
      return sequence;
    };
    // Only an election that loses writes may produce a collection that no earlier leader had.
    if (this.loss.isOpen && !leader.partition) {
      for (const key of this.keys) this.#record(leader, key, this.loss.mayDiffer(leader));
    }
    const engine = createEngine(leader, INTERPRETER);
    this.history.observe(engine, leader.epoch, process);
    return engine;
  }

  /** Removing a field does harm only if an election then loses the write that it rests on. */
  #checkBuildsOnCommitted(leader: Proposer, { key, value = "", type }: Write): void {
    const old = type === "hash" ? leader.replica.get(key) : undefined;
    if (old?.type !== "hash" || leader.isCommitted(old.sequence)) return;
    const { id, earliestMs, extra } = parseMetadata(old.value as string);
    if (!String(value).startsWith(id) || (earliestMs === undefined && extra !== TTL_TAG)) return;
    this.#broken("collection", `the hash ${key} changes before its last write commits`, key);
  }

  #record(leader: Proposer, key: string, isWritten = true): void {
    const stored = readStored(leader.replica, key);
    this.loss.led(leader, key, stored);
    if (stored === undefined || !isWritten) return;
    this.#written.add(stored.text);
    if (agree(stored.records)) return;
    this.#broken("pending", `the group records disagree: ${stored.text}`, key);
  }

  /** Call it after each step. It checks what a command would read at this node. */
  look(name: string, group: Group): void {
    this.loss.stepped(name, group);
    if (this.#written.size > 0 && !group.empty && !group.reads.showsPartlyApplied)
      this.#lookAtStrings(name, group);
    const replica = this.#written.size > 0 ? group.reads.readSource()?.replica : undefined;
    if (replica === undefined || group.empty) return;
    const state = `${group.follower.core.contents.epoch} ${replica.newest} ${replica.bytes}`;
    if (this.#checked.get(replica) === state) return;
    this.#checked.set(replica, state);
    const shown = this.#readAll(replica);
    for (const stored of shown) {
      const isKnown = this.#written.has(stored.text);
      const fault = findMalformed(stored, shown) ?? (isKnown ? undefined : "no leader had");
      if (fault === undefined) continue;
      const message = `${name} shows a collection that ${fault}: ${stored.text}`;
      this.#broken("collection", message, stored.key);
    }
    const fault = this.loss.findFault(group, shown);
    if (fault !== undefined) this.#broken("confirmed", `at ${name}, ${fault}`);
  }

  #readAll(replica: Replica) {
    return this.keys.flatMap((key) => readStored(replica, key) ?? []);
  }

  /** Unlike a collection, a string in chunks is also read where there are gaps. */
  #lookAtStrings(name: string, group: Group): void {
    for (const key of this.keys) {
      const body = group.replica.peek(key);
      if (body === undefined || typeAt(body.bytes, body.bodyStart) !== "chunks") continue;
      try {
        const { value = "" } = group.reads.read(key) ?? {};
        if (value.length <= CHUNKED_ABOVE || this.#written.has(textOfString(key, value))) continue;
        this.#broken("collection", `${name} shows a string that no leader had`, key);
      } catch (error) {
        if (!isClientError(error)) throw error;
      }
    }
  }

  /** Describes why these replicas of one group are not yet at rest, if they are not. */
  findUnsettled(replicas: readonly Replica[]): string | undefined {
    const texts = new Set<string>();
    for (const replica of replicas) {
      const held = this.#readAll(replica);
      const all = [...held, ...this.otherKeys.flatMap((key) => readStored(replica, key) ?? [])];
      const owned = all.reduce((sum, it) => sum + it.entries.length + it.records.length, 0);
      const orphans = replica.collections.members - owned;
      if (orphans !== 0) return `a replica has ${orphans} members that belong to no key`;
      const expiring = this.keys.find((key) => replica.get(key)?.expiresAtMs !== undefined);
      if (expiring !== undefined) return `${expiring} has not expired`;
      const timed = held.find(({ members }) =>
        members.some(({ expiresAtMs = Infinity }) => expiresAtMs < LASTING_MS),
      );
      if (timed !== undefined) return `a field of ${timed.key} has not been removed`;
      texts.add(held.map(({ text }) => text).join(", "));
    }
    return texts.size > 1 ? `the replicas differ: ${[...texts].join(" and ")}` : undefined;
  }
}
