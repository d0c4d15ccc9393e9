/**
 * In some runs, clients use a database like a cache with tags, and keep flushing it. Each write is
 * a transaction that appends its number to the tag and to one of the pages. So a read of all keys
 * shows which writes are kept, and whether any is kept only in part.
 */
import type { Random } from "#base/random.ts";
import type { KvService } from "#core/contracts/interfaces/service.ts";
import type { PeerMessage } from "#core/contracts/protocol/messages.ts";
import type { Operation } from "#core/contracts/requests/operations.ts";
import type { TransactionAnswer } from "#core/contracts/requests/transaction.ts";
import { bytesOf } from "#core/entries/formats/value.ts";
import { compareVersions, type Version } from "#core/entries/formats/version.ts";
import { storedKey } from "#core/entries/keys/databases.ts";
import type { Node } from "#core/replication/node/node.ts";
import { createStream } from "#playground/simulation/draw.ts";
import {
  FLUSH_OPTIONS,
  isSweeping,
  mayReplyEarly,
} from "#server/redis/commands/keys/flush-call.ts";
import { chance, pick, untilNextMs } from "./draw.ts";
import { countsRightly, showsOldKey } from "./invariants/flushed-replicas.ts";
import { keyOf } from "./partitioned/world/keys.ts";
import { asScript } from "./transactions/scripts.ts";
import { callNode } from "./world/node-call.ts";
import type { NodeMachine } from "./world/node-machine.ts";
import type { ProcessOf, SimulatedWorld } from "./world/simulated-world.ts";

const SHARE_OF_RUNS = 0.25;
const CLIENTS = 3;
const REQUESTS_PER_SECOND = 20;
const CONCLUDING_MS = 60_000;
/** No other client uses it. */
const DATABASE = 9;
const PAGES = ["page-a", "page-b", "page-c"];

/** `sweep` is a flush that is treated as too large for one batch. */
const KINDS = [
  "write",
  "write",
  "write",
  "read",
  "read",
  "read",
  "flush",
  "sweep",
  "sweep",
] as const;
export type FlushRequest = (typeof KINDS)[number];

type Parts = Readonly<{ service: KvService; node: Node }>;
type Ended = (answer: TransactionAnswer | undefined, isRefused?: boolean) => void;

/** Whether the run of this seed has flushes, unless it starts with a schedule. */
export function hasFlushes(seed: number, random = createStream(seed, "flushes")): boolean {
  return chance(random, SHARE_OF_RUNS);
}

export class FlushClients<M extends NodeMachine> {
  readonly #world: SimulatedWorld<M>;
  readonly #partsOf: (process: ProcessOf<M>) => Parts;
  readonly #random: Random;
  readonly #isUsed: boolean;
  /** The pages, and then the tag. All are in partition 0. */
  readonly #keys: readonly string[];
  #writes = 0;
  /** The writes that have been acknowledged or read, and those of them that must stay deleted. */
  readonly #applied = new Set<number>();
  #gone = new Set<number>();
  /** No acknowledged flush can have deleted a later write than this one. */
  #flushedUpTo = 0;
  /** A flush without an answer may be applied at any later time. */
  #flushesInDoubt = 0;
  /** The version of the last flush that has replied before its sweep. */
  #answered: Version | undefined;
  #checking: Disposable | undefined;
  #isWorking = false;

  constructor(world: SimulatedWorld<M>, partitions: number, partsOf: (of: ProcessOf<M>) => Parts) {
    const { seed, schedule } = world.parameters;
    this.#world = world;
    this.#partsOf = partsOf;
    this.#random = createStream(seed, "flushes");
    this.#isUsed = schedule === "none" && hasFlushes(seed, this.#random);
    this.#keys = [...PAGES, "tag"].map((name) => storedKey(DATABASE, keyOf(name, 0, partitions)));
  }

  start(): void {
    this.#isWorking = true;
    if (this.#isUsed) this.#checking = this.checkReplicas();
    for (let client = 0; this.#isUsed && client < CLIENTS; client++) this.#next();
  }

  stop(): void {
    this.#isWorking = false;
  }

  /** Checks each follower's replica whenever it acknowledges a message. */
  checkReplicas(): Disposable {
    const world = this.#world;
    const check = (message: PeerMessage, from: number) => {
      if (message.type !== "acknowledge") return;
      const process = world.machines[from]?.process as ProcessOf<M> | undefined;
      const replica = process && this.#partsOf(process).node.groups.get(0)?.replica;
      if (process === undefined || replica === undefined) return;
      // Until it is synced, a follower may have a lost flush entry beside the next leader's
      // entries.
      if (message.ack.synced && !countsRightly(replica, DATABASE)) {
        world.broken("flush", `${process.name} miscounts the keys of a flushed database`);
      }
      const answered = this.#answered;
      if (answered !== undefined && showsOldKey(replica, DATABASE, answered)) {
        world.broken("flush", `${process.name} shows a key again that a flush has hidden`);
      }
    };
    world.listeners.push(check);
    return { [Symbol.dispose]: () => world.listeners.splice(world.listeners.indexOf(check), 1) };
  }

  /**
   * Called when the faults have healed. Every sweep and flush entry must end, and leave no old key.
   */
  conclude(): void {
    if (!this.#isUsed) return;
    let [isDone, isAsking] = [false, false];
    const ended: Ended = (answer) => {
      [isDone, isAsking] = [answer !== undefined, false];
    };
    const isConcluded = () => {
      if (isDone || isAsking) return isDone;
      isAsking = true;
      const { slot } = pick(this.#random, this.#world.machines);
      this.#send(slot, [callOf([FLUSH_OPTIONS.poll], false)], (answer) => {
        if (answer === undefined || isSweeping(answer.results)) ended(undefined);
        else this.#read(slot, ended);
      });
      return false;
    };
    if (!this.#world.pollUntil(isConcluded, CONCLUDING_MS)) {
      this.#world.broken("flush", "a sweep does not end after the faults have healed");
    }
    const leadsWithFlush = (process: ProcessOf<M>) =>
      this.#partsOf(process).node.groups.get(0)?.leader?.replica.flushes !== undefined;
    if (!this.#world.pollUntil(() => !this.#world.processes.some(leadsWithFlush), CONCLUDING_MS)) {
      this.#world.broken("flush", "a flush entry does not end after the faults have healed");
    }
    this.#checking?.[Symbol.dispose]();
  }

  ask(slot: number, kind: FlushRequest, ended: Ended = () => {}): void {
    if (kind === "write") this.#write(slot, ended);
    else if (kind === "read") this.#read(slot, ended);
    else this.#flush(slot, kind === "sweep" ? 0 : this.#keys.length, ended);
  }

  /** A client stays with a node that answers. */
  #next(slot = pick(this.#random, this.#world.machines).slot): void {
    const random = this.#random;
    this.#world.clock.after(untilNextMs(random, REQUESTS_PER_SECOND), () => {
      if (!this.#isWorking) return;
      const kind = pick(random, KINDS);
      this.ask(slot, kind, (answer) => this.#next(answer && slot));
      // These few keys are swept at once, so only a request that waits for the flush entry meets
      // them.
      if (kind === "sweep") this.ask(slot, "write", () => this.ask(slot, "read"));
    });
  }

  #write(slot: number, ended: Ended): void {
    const write = ++this.#writes;
    const keys = this.#keys.filter((_, at) => at === write % PAGES.length || at === PAGES.length);
    const append = { do: "append", value: `${write} `, type: "string", bytesMax: 2 ** 20 } as const;
    const operations = keys.map((key) => ({ ...append, key }));
    this.#send(slot, operations, (answer) => {
      if (answer !== undefined) this.#applied.add(write);
      ended(answer);
    });
  }

  #flush(slot: number, keysMax: number, ended: Ended): void {
    const earlier = new Set(this.#applied);
    this.#flushesInDoubt += 1;
    const options = [FLUSH_OPTIONS.mayHide, `${keysMax}`, `${keysMax}`];
    this.#send(slot, [callOf(options, true)], (answer, isRefused) => {
      if (answer !== undefined || isRefused) this.#flushesInDoubt -= 1;
      if (answer !== undefined) {
        this.#gone = this.#gone.union(earlier);
        this.#flushedUpTo = this.#writes;
        const version = mayReplyEarly(answer.results) ? answer.version : null;
        const isLast = version && compareVersions(version, this.#answered ?? version) >= 0;
        if (isLast) this.#answered = version;
      }
      ended(answer);
    });
  }

  #read(slot: number, ended: Ended): void {
    const [applied, gone] = [new Set(this.#applied), this.#gone];
    const operations = this.#keys.map((key) => ({ do: "get", key }) as const);
    this.#send(slot, operations, (answer) => {
      if (answer !== undefined) this.#check(answer, applied, gone);
      ended(answer);
    });
  }

  /** `applied` and `gone` are from the time at which the read was sent. */
  #check({ results }: TransactionAnswer, applied: Set<number>, gone: Set<number>): void {
    const lists = results.map((found) => bytesOf(found).split(" ").slice(0, -1).map(Number));
    const tagged = new Set(lists.pop());
    const missing = applied.difference(tagged);
    const mustStay = (write: number) => write > this.#flushedUpTo && this.#flushesInDoubt === 0;
    const findings = {
      "is kept only in part": tagged.symmetricDifference(new Set(lists.flat())),
      "is back after a flush has deleted it": tagged.intersection(gone),
      "is missing, but no flush came after it": missing.values().filter(mustStay),
    };
    for (const [what, [write]] of Object.entries(findings)) {
      if (write !== undefined) this.#world.broken("flush", `transaction ${write} ${what}`);
    }
    this.#gone = this.#gone.union(missing);
    for (const write of tagged) this.#applied.add(write);
  }

  #send(slot: number, operations: readonly Operation[], ended: Ended): void {
    const transaction = { conditions: [], operations, unversioned: true, partition: 0 };
    callNode(this.#world, {
      slot,
      latency: this.#random.next(),
      perform: (process) => this.#partsOf(process).service.execute(transaction),
      ended(end) {
        if (typeof end === "string") ended(undefined, end === "no-process");
        else if ("error" in end) ended(undefined, end.error.outcome === "refused");
        else ended(end.answer);
      },
    });
  }
}

function callOf(options: readonly string[], writes: boolean): Operation {
  const args = ["FLUSHDB", ...options];
  return { ...asScript([]), args, writes, database: DATABASE, script: undefined };
}
