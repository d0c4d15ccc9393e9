/**
 * Clients that send each write once, to any node. Only that node's own retries can repeat it. They
 * also break call links, which other faults rarely do during a call.
 */

import type { Cancel } from "#base/clock.ts";
import type { Random } from "#base/random.ts";
import type { Engine } from "#core/contracts/interfaces/engine.ts";
import type { Writes } from "#core/contracts/interfaces/service.ts";
import {
  type Once,
  type Transaction,
  type TransactionAnswer,
  transactionOf,
} from "#core/contracts/requests/transaction.ts";
import { bytesOf } from "#core/entries/formats/value.ts";
import { createStream } from "#playground/simulation/draw.ts";
import type { Process } from "#playground/simulation/machine.ts";
import { between, chance, logUniform, pick, untilNextMs } from "../draw.ts";
import { type CallEnd, callNode } from "../world/node-call.ts";
import type { SimulatedWorld } from "../world/simulated-world.ts";
import { KINDS, type Kind, Ledger, type LedgerRequest, outcomeOf } from "./ledger.ts";

/** The ledger that schedules use. All keys of these clients start with its name. */
export const LEDGER = "tl";
/** The time limit for each final read. */
const PROGRESS_MS = 60_000;
/** How much likelier a link is to break during shared writes, so that probes are common. */
const SHARED_BREAKS = 3;
/** These have no precondition. A `renew` that aborts gets its whole transaction refused. */
const SHARED_KINDS: readonly Kind[] = ["append", "append", "try-lock", "renew"];

interface ForwardingWorld extends SimulatedWorld {
  /** The forwarding service of the process that runs in this slot. */
  forwardingAt(slot: number): Writes;
}

export class ForwardedClients {
  readonly keys: readonly string[];
  /** How many transactions of shared writes, and how many probes, have reached a leader. */
  readonly sums = { sharedWrites: 0, probes: 0 };
  readonly #world: ForwardingWorld;
  readonly #random: Random;
  /** With two, a retry ID is reused for requests that do not wait for each other. */
  readonly #ledgers: readonly [Ledger, Ledger];
  #working = true;
  #inFlight = 0;
  /** The slots that were sent writes in one turn, and have received no reply since. */
  readonly #sharing = new Set<number>();
  /** Set while it sends requests that start in one turn, so that they may be shared. */
  #turn: (PromiseWithResolvers<void> & { left: number }) | undefined;
  /** Set while it sends requests whose node must respond within this time. */
  #limitMs: number | undefined;

  /** `keyOf` puts the keys of each ledger into one partition. */
  constructor(world: ForwardingWorld, keyOf = (name: string, _ledger: number) => name) {
    this.#world = world;
    this.#random = createStream(world.parameters.seed, "forwarded");
    const ledgerOf = (name: string, at: number) =>
      new Ledger(keyOf(name, at), keyOf(`${name}-lock`, at));
    this.#ledgers = [ledgerOf(LEDGER, 0), ledgerOf(`${LEDGER}2`, 1)];
    this.keys = this.#ledgers.flatMap(({ key, lockKey }) => [key, lockKey]);
  }

  start(): void {
    const { parameters, listeners, clock, network } = this.#world;
    const { clients, breakShare, turnsPerSecond } = parameters.forwarded;
    const random = this.#random;
    if (clients === 0) return;
    for (let left = clients; left > 0; left--) this.#later();
    if (turnsPerSecond > 0) this.#turnLater();
    listeners.push(({ type }, from, to) => {
      if (type !== "calls" || !this.#working) return;
      const follows = this.#sharing.delete(to) || this.#sharing.has(from);
      if (!chance(random, breakShare * (follows ? SHARED_BREAKS : 1))) return;
      const route = chance(random, 0.5) ? { from, to } : { from: to, to: from };
      clock.after(logUniform(random, 1, 1_000), network.breakCalls(route));
    });
  }

  stop(): void {
    this.#working = false;
  }

  /** Counts the shared writes of all clients at this engine. */
  observe(engine: Engine): Engine {
    const execute = engine.execute.bind(engine);
    engine.execute = (transaction, timing, recovery) => {
      const { shared, conditions } = transaction;
      if (shared) this.sums[conditions.length > 0 ? "probes" : "sharedWrites"] += 1;
      return execute(transaction, timing, recovery);
    };
    return engine;
  }

  /** Sends requests in one turn for a schedule. */
  askTogether(slot: number, kinds: readonly Kind[]): LedgerRequest[] {
    const requests = kinds.map((kind) => this.#ledgers[0].create(kind, true));
    this.#sendTogether(slot, requests);
    return requests;
  }

  /** Sends a read, and random writes that may be shared. */
  askSeveral(slot: number): void {
    const { key } = pick(this.#random, this.#ledgers);
    this.#call(slot, transactionOf({ do: "get", key }), () => {});
    this.#sendTogether(slot, this.#drawTurn());
  }

  /** Checks that each request which `ask` sends gets its response within this time. */
  timed(limitMs: number, ask: () => void): void {
    this.#limitMs = limitMs;
    ask();
    this.#limitMs = undefined;
  }

  /** Sends one request for a schedule. */
  ask(slot: number, kind: Kind): LedgerRequest {
    const request = this.#ledgers[0].create(kind);
    this.#send(slot, request);
    return request;
  }

  /** After recovery, checks every reply. Returns the final values. */
  conclude(): Map<string, string> {
    const values = new Map<string, string>();
    for (const ledger of this.#ledgers.filter(({ requests }) => requests.length > 0)) {
      const { key } = ledger;
      const value = this.#read(key);
      if (value === undefined) break;
      values.set(key, value);
      const wrong = ledger.judge(value);
      if (wrong) this.#world.broken("forwarded", `${wrong}: ${key} is ${value || "empty"}`, key);
    }
    return values;
  }

  /** Reads the key once all requests have ended. */
  #read(key: string): string | undefined {
    const world = this.#world;
    let value: string | undefined;
    const ended = (end: CallEnd<TransactionAnswer>) => {
      if (typeof end === "object" && "answer" in end) value = bytesOf(end.answer.results[0] ?? {});
    };
    const isRead = world.pollUntil(() => {
      if (value === undefined && this.#inFlight === 0) {
        this.#call(
          pick(this.#random, world.machines).slot,
          transactionOf({ do: "get", key }),
          ended,
        );
      }
      return value !== undefined;
    }, PROGRESS_MS);
    if (!isRead) world.broken("progress", `${key} could not be read`);
    return value;
  }

  #later(): void {
    const random = this.#random;
    const { clock, parameters, machines } = this.#world;
    clock.after(untilNextMs(random, 1_000 / parameters.forwarded.thinkMs), () => {
      if (!this.#working) return;
      const { slot } = pick(random, machines);
      let open = between(random, 1, 3);
      for (let left = open; left > 0; left--) {
        const request = pick(random, this.#ledgers).create(
          pick(random, KINDS),
          chance(random, 0.6),
        );
        const idempotencyKey = `${request.name}-${request.transaction.operations.at(-1)?.key}`;
        const once = left === 2 ? { idempotencyKey, fingerprint: "" } : undefined;
        this.#send(slot, request, once, () => --open === 0 && this.#later());
      }
    });
  }

  /** These do not wait for earlier replies, or a run with many faults would have hardly any. */
  #turnLater(): void {
    const random = this.#random;
    const { clock, parameters, machines } = this.#world;
    clock.after(untilNextMs(random, parameters.forwarded.turnsPerSecond), () => {
      if (!this.#working) return;
      const { slot } = pick(random, machines);
      this.#sharing.add(slot);
      this.#sendTogether(slot, this.#drawTurn());
      this.#turnLater();
    });
  }

  #drawTurn(): LedgerRequest[] {
    const random = this.#random;
    const common = pick(random, SHARED_KINDS);
    return Array.from({ length: between(random, 2, 3) }, () =>
      pick(random, this.#ledgers).create(chance(random, 0.8) ? common : pick(random, KINDS), true),
    );
  }

  #sendTogether(slot: number, requests: readonly LedgerRequest[]): void {
    this.#turn = { left: requests.length, ...Promise.withResolvers<void>() };
    for (const request of requests) this.#send(slot, request);
    this.#turn = undefined;
  }

  #send(slot: number, request: LedgerRequest, once?: Once, done?: () => void): void {
    const { name, transaction } = request;
    const { trace } = this.#world;
    const what = `${name} for ${transaction.operations.at(-1)?.key} at machine ${slot}`;
    trace.note([slot], () => `${what} is sent`);
    this.#call(slot, { ...transaction, once, bytesMax: 2 ** 20 }, (end) => {
      Object.assign(request, outcomeOf(end));
      trace.note([slot], () => `${what} ends with ${JSON.stringify(end)}`);
      done?.();
    });
  }

  /** Uses the node's clock, which may drift. The returned function reports the response. */
  #expectResponse(slot: number, limitMs: number): Cancel {
    const { name, clock } = this.#world.machine(slot).process as Process;
    const message = `${name} has not responded to a request for ${Math.round(limitMs)} ms`;
    return clock.after(limitMs, () => this.#world.broken("deadline", message));
  }

  #call(
    slot: number,
    transaction: Transaction,
    ended: (end: CallEnd<TransactionAnswer>) => void,
  ): void {
    this.#inFlight += 1;
    const turn = this.#turn;
    const limitMs = this.#limitMs;
    const execute = () => {
      const answer = this.#world.forwardingAt(slot).execute(transaction);
      return limitMs === undefined ? answer : answer.finally(this.#expectResponse(slot, limitMs));
    };
    callNode(this.#world, {
      slot,
      latency: this.#random.next() * (turn ? 0 : 1),
      perform() {
        if (turn && --turn.left === 0) turn.resolve();
        return turn ? turn.promise.then(execute) : execute();
      },
      ended: (end) => {
        this.#inFlight -= 1;
        ended(end);
      },
    });
  }
}
