/**
 * Clients that change keys together: batches with and without conditions, plain writes between
 * them, sums, requests that are sent twice, and doubts that they settle.
 *
 * `ta` and `tb` are only ever written together, so nobody may ever see them differ. `tn` counts
 * these batches. `tc` is written by plain writes, and each batch reads it.
 */

import type { Condition, Settled } from "../../../src/api/transaction.ts";
import type { Random } from "../../../src/base/random.ts";
import { compareVersions, formatVersion } from "../../../src/entries/version.ts";
import { between, chance, createStream, untilNextMs } from "../draw.ts";
import { addressOf, type SimulatedProcess } from "../world/member.ts";
import { type CallEnd, callNode } from "../world/node-call.ts";
import { readShown, type World } from "../world/world.ts";
import { Lives } from "./lives.ts";
import { Locks } from "./locks.ts";
import { RequestLog } from "./request-log.ts";
import { PAIR, type Request } from "./requests.ts";
import { Watcher } from "./watcher.ts";
import { drawWish, type Known, MIXED, READ_ALL, SUM, type Wish } from "./wishes.ts";

const [ONE] = PAIR;
/** How often a request is sent whose answer does not come. */
const TRIES = 3;
/** How soon after the end of all misfortunes everything is answered. */
const PROGRESS_MS = 60_000;
const ASK_EVERY_MS = 100;

/** What a client was told of each operation. */
interface Told {
  readonly results: readonly (string | undefined)[];
  /** Of what it wrote; null: of nothing. */
  readonly version: string | null;
}

interface Errand {
  readonly request: Request;
  readonly conditions: readonly Condition[];
  /** Undefined: it is sent once, and stays in doubt. */
  readonly idempotencyKey: string | undefined;
  /** A plain write, removal or read. */
  readonly isPlain: boolean;
  tries: number;
  /** Some try may have been carried out. */
  inDoubt: boolean;
}

export class TransactionClients {
  readonly log: RequestLog;
  readonly #world: World;
  readonly #random: Random;
  readonly #beliefs: number[];
  /** What each client was told last of ONE. */
  readonly #known = new Map<number, Known>();
  readonly #doubts = new Set<Errand>();
  readonly #lives: Lives;
  readonly #locks: Locks;
  readonly #watcher: Watcher;
  #working = true;
  #underWay = 0;

  constructor(world: World) {
    const { seed, transactions } = world.parameters;
    this.#world = world;
    this.#random = createStream(seed, "transactions");
    this.#beliefs = new Array(transactions.clients).fill(0);
    this.log = new RequestLog(world);
    this.#lives = new Lives(world);
    this.#locks = new Locks(world);
    this.#watcher = new Watcher(world, this.log);
    if (transactions.clients > 0) {
      world.observers.push((process) => this.#look(process));
    }
  }

  get underWay(): number {
    return this.#underWay;
  }

  start(): void {
    for (const client of this.#beliefs.keys()) {
      this.#later(client);
    }
    if (this.#beliefs.length > 0) {
      this.#lives.start();
      void this.#locks.start();
      this.#watcher.start();
    }
  }

  stop(): void {
    this.#working = false;
    this.#lives.stop();
    this.#locks.stop();
  }

  /** Asks this at a node, once; the returned function tells whether it was answered. */
  ask(slot: number, wish: Wish): () => boolean {
    const errand = { ...this.#errand(0, wish), idempotencyKey: undefined };
    this.#send(errand, slot, () => {});
    return () => errand.request.outcome === "ok";
  }

  /** When all has healed: settles every doubt, reads everything, and judges all that was said. */
  conclude(): number {
    if (this.#beliefs.length === 0) {
      return 0;
    }
    const { trace } = this.#world;
    trace.tell("clients settle their doubts");
    for (const errand of this.#doubts) {
      this.#untilAnswered((slot, done) => this.#settle(errand, slot, done));
    }
    this.#untilAnswered((slot, done) => {
      const errand = this.#errand(0, { operations: READ_ALL });
      this.#send(errand, slot, () => done(errand.request.outcome === "ok"));
    });
    this.#lives.conclude();
    this.#watcher.conclude();
    if (this.#world.violation !== undefined) {
      return 0;
    }
    this.#judgeSum();
    return this.log.judge();
  }

  /** Sends this once, or again where no answer comes; `done` when nothing more will be heard. */
  #send(errand: Errand, slot: number, done: () => void): void {
    errand.tries += 1;
    this.#underWay += 1;
    const { request } = errand;
    callNode<Told>(this.#world, {
      ...{ slot, way: this.#random.next() },
      perform: (process) => this.#perform(process, errand),
      ended: (end) => {
        this.#underWay -= 1;
        this.#hear(errand, end);
        if (request.outcome === undefined && this.#working && errand.tries < TRIES) {
          this.#underWay += 1;
          this.#world.clock.after(this.#random.next() * 200, () => {
            this.#underWay -= 1;
            this.#send(errand, this.#slotOf(request.client), done);
          });
          return;
        }
        if (request.outcome === undefined) {
          this.#doubts.add(errand);
        }
        done();
      },
    });
  }

  async #perform(process: SimulatedProcess, errand: Errand): Promise<Told> {
    const service = this.#world.serviceOf(process);
    const { request, conditions, idempotencyKey, isPlain } = errand;
    const { operations } = request;
    const [first] = operations;
    if (isPlain && first?.do === "put") {
      const { entry } = await service.write(first.key, first.value);
      return { results: [first.value], version: formatVersion(entry) };
    }
    if (isPlain && first?.do === "delete") {
      await service.remove(first.key);
      return { results: [undefined], version: null };
    }
    if (isPlain && first !== undefined) {
      return { results: [(await service.readLinearizable(first.key))?.value], version: null };
    }
    const once = idempotencyKey && { idempotencyKey, fingerprint: String(request.id) };
    const answer = await service.transact({ conditions, operations, ...(once && { once }) });
    // Of a put it says the version alone.
    const values = answer.results.map(({ value }, index) => {
      const operation = operations[index];
      return operation?.do === "put" ? operation.value : value;
    });
    for (const [index, { key, version }] of answer.results.entries()) {
      const value = values[index];
      this.log.told(key, value, version);
      if (key === ONE && value !== undefined && version !== null) {
        this.#known.set(request.client, { key, value, version: formatVersion(version) });
      }
    }
    return { results: values, version: answer.version && formatVersion(answer.version) };
  }

  /** What the end of one try says of the request. */
  #hear(errand: Errand, end: CallEnd<Told>): void {
    const { request } = errand;
    if (end === "nobody") {
      this.#believeAnother(request.client);
    } else if (end === "silence") {
      errand.inDoubt = true;
    } else if ("answer" in end) {
      this.log.returned(request, { outcome: "ok", results: end.answer.results });
      this.#sendLateCopy(errand, end.answer);
      return;
    } else {
      const { error } = end;
      const { leader, value } = error.details;
      const hinted = this.#world.members.findIndex(({ slot }) => addressOf(slot) === leader);
      this.#believeAnother(request.client, hinted);
      if (error.code === "key_reused" || error.code === "settled_void") {
        this.#world.broken("once", `request #${request.id} is answered ${error.code}`);
      }
      if (error.code === "condition_failed" && !errand.inDoubt) {
        const found = value === undefined ? undefined : JSON.stringify(value);
        this.log.returned(request, { outcome: "failed", found });
        return;
      }
      errand.inDoubt ||= error.outcome !== "refused";
    }
    if (!errand.inDoubt) {
      this.log.returned(request, { outcome: "refused" });
    } else if (errand.idempotencyKey === undefined) {
      this.log.returned(request, { outcome: "unknown" });
    }
  }

  /** The network may bring a request twice: the second time it changes nothing. */
  #sendLateCopy(errand: Errand, first: Told | "void"): void {
    const { request, idempotencyKey } = errand;
    if (idempotencyKey === undefined || !chance(this.#random, 0.3)) {
      return;
    }
    this.#underWay += 1;
    callNode<Told>(this.#world, {
      ...{ slot: this.#slotOf(request.client), way: this.#random.next() },
      perform: (process) => this.#perform(process, errand),
      ended: (end) => {
        this.#underWay -= 1;
        if (typeof end === "string") {
          return;
        }
        const again = "answer" in end ? JSON.stringify(end.answer) : end.error.code;
        const isForgotten = again === "condition_failed" || again === "key_reused";
        if (isForgotten || ("answer" in end && again !== JSON.stringify(first))) {
          const before = JSON.stringify(first);
          const message = `request #${request.id} was answered ${before} and then ${again}`;
          this.#world.broken("once", message);
        }
      },
    });
  }

  #settle(errand: Errand, slot: number, done: (answered: boolean) => void): void {
    const { request, idempotencyKey = "" } = errand;
    const ageMs = this.#world.clock.nowMs() - request.invokedAtMs;
    callNode<Settled>(this.#world, {
      ...{ slot, way: this.#random.next() },
      perform: (process) =>
        this.#world.serviceOf(process).settle({ idempotencyKey, key: ONE, ageMs }),
      ended: (end) => {
        const settled = typeof end === "object" && "answer" in end ? end.answer : undefined;
        if (settled?.outcome === "unknown") {
          this.#world.broken("once", `nobody knows what became of request #${request.id}`);
        } else if (settled !== undefined) {
          const outcome = settled.outcome === "applied" ? "ok" : "refused";
          this.log.returned(request, { outcome });
          if (outcome === "refused") {
            this.#sendLateCopy(errand, "void");
          }
        }
        done(settled !== undefined);
      },
    });
  }

  #later(client: number): void {
    const { clock, parameters } = this.#world;
    const waitMs = untilNextMs(this.#random, 1_000 / parameters.transactions.thinkMs);
    clock.after(waitMs, () => {
      if (this.#working) {
        const value = JSON.stringify(`t${this.log.requests.length}`);
        const wish = drawWish(this.#random, { value, known: this.#known.get(client) });
        this.#send(this.#errand(client, wish), this.#slotOf(client), () => this.#later(client));
      }
    });
  }

  #errand(client: number, { operations, condition, asked, isPlain = false }: Wish): Errand {
    const request = this.log.invoked({ client, condition, operations });
    const isKeyed = !isPlain && operations !== READ_ALL && chance(this.#random, 0.8);
    return {
      ...{ request, isPlain, conditions: asked === undefined ? [] : [asked] },
      idempotencyKey: isKeyed ? `request-${request.id}` : undefined,
      ...{ tries: 0, inDoubt: false },
    };
  }

  /** Asks at whoever leads until there is an answer. */
  #untilAnswered(ask: (slot: number, done: (answered: boolean) => void) => void): void {
    const { clock } = this.#world;
    let isAnswered = false;
    let isAsked = false;
    let askAtMs = clock.nowMs();
    const answered = this.#world.pollUntil(() => {
      const leader = this.#world.leader;
      if (leader !== undefined && !isAnswered && !isAsked && clock.nowMs() >= askAtMs) {
        isAsked = true;
        askAtMs = clock.nowMs() + ASK_EVERY_MS;
        ask(leader.slot, (done) => {
          isAsked = false;
          isAnswered = done;
        });
      }
      return isAnswered;
    }, PROGRESS_MS);
    if (!answered) {
      this.#world.broken("progress", `a transaction is not answered within ${PROGRESS_MS} ms`);
    }
  }

  /** The sum is exact: nothing is counted twice, and nothing that was acknowledged is missing. */
  #judgeSum(): void {
    const { requests } = this.log;
    const adds = requests.filter(({ operations }) => operations.some(({ key }) => key === SUM));
    const counted = adds.filter((each) => each.operations !== READ_ALL);
    const acknowledged = counted.filter(({ outcome }) => outcome === "ok").length;
    const unknown = counted.filter(({ outcome }) => outcome === "unknown").length;
    const last = requests.findLast((each) => each.operations === READ_ALL);
    const sum = Number(last?.results?.[READ_ALL.findIndex(({ key }) => key === SUM)] ?? 0);
    if (sum < acknowledged || sum > acknowledged + unknown) {
      const most = acknowledged + unknown;
      this.#world.broken("sum", `${sum} instead of ${acknowledged} to ${most}`, SUM);
    }
  }

  /** No node shows one key of a batch without the others. */
  #look({ service, name }: SimulatedProcess): void {
    const [one, other, mixed] = [...PAIR, MIXED].map((key) => readShown(service, key));
    if (one === "refused" || other === "refused" || mixed === "refused") {
      return;
    }
    if (one?.value !== undefined && (mixed === undefined || compareVersions(mixed, one) < 0)) {
      const shown = [one, mixed].map((entry) => (entry ? formatVersion(entry) : "nothing"));
      this.#world.broken("batch", `${name} shows ${shown.join(" and ")} of one batch`, MIXED);
    }
    if (one?.value !== other?.value) {
      const shown = [one, other].map((entry) => entry?.value ?? "nothing").join(" and ");
      this.#world.broken("batch", `${name} shows ${shown} of one batch`, ONE);
    }
    this.log.sighted(ONE, one?.value, one ?? null);
  }

  #slotOf(client: number): number {
    return this.#beliefs[client] ?? 0;
  }

  #believeAnother(client: number, hinted = -1): void {
    if (hinted >= 0) {
      this.#beliefs[client] = hinted;
    } else if (chance(this.#random, 0.5)) {
      this.#beliefs[client] = between(this.#random, 0, this.#world.members.length - 1);
    }
  }
}
