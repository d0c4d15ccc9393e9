/**
 * The transaction clients. They send batches with and without preconditions, plain writes,
 * increments and duplicate requests, and they settle indeterminate outcomes.
 *
 * `ta` and `tb` are always written together, so they must never be seen to differ. `tn` counts
 * these batches. `tc` is written by plain writes and read by each batch.
 */

import type { Random } from "#base/random.ts";
import type { Operation } from "#core/contracts/requests/operations.ts";
import type { Condition, Settlement } from "#core/contracts/requests/transaction.ts";
import { compareVersions, formatVersion } from "#core/entries/formats/version.ts";
import { createStream } from "#playground/simulation/draw.ts";
import type { SimulatedProcess } from "#playground/simulation/group-machine.ts";
import { deleteAt, putAt } from "../../support/in-process/writes.ts";
import { between, chance, untilNextMs } from "../draw.ts";
import type { Member } from "../world/member.ts";
import { type CallEnd, callNode } from "../world/node-call.ts";
import { readShown, type World } from "../world/world.ts";
import { type ExpiringKeys, expiringClientsOf } from "./expiring-keys.ts";
import { Locks } from "./locks.ts";
import { RequestLog } from "./request-log.ts";
import { PAIR, type Request } from "./requests.ts";
import { asScript, valuesOfScript } from "./scripts.ts";
import { Watcher } from "./watcher.ts";
import { drawRequest, type Known, MIXED, READ_ALL, type RequestSpec, SUM } from "./workload.ts";

const [ONE] = PAIR;
/** The maximum number of attempts for a request that gets no response. */
const TRIES = 3;
/** Each request must succeed within this time after the faults heal. */
const PROGRESS_MS = 60_000;
const RETRY_EVERY_MS = 100;

/** The response to a request, with one result per operation. */
interface Reply {
  readonly results: readonly (string | undefined)[];
  /** The version of the write, or null if there is none. */
  readonly version: string | null;
}

interface Submission {
  readonly request: Request;
  readonly conditions: readonly Condition[];
  /** If undefined, the request is not retried and its outcome may remain unknown. */
  readonly idempotencyKey: string | undefined;
  /** A plain write, delete or read instead of a batch. */
  readonly isPlain: boolean;
  readonly isScript: boolean;
  tries: number;
  /** An earlier attempt may have been applied. */
  inDoubt: boolean;
}

export class TransactionClients {
  readonly log: RequestLog;
  readonly #world: World;
  readonly #random: Random;
  readonly #leaderGuesses: number[];
  /** The last value and version of ONE that each client received. */
  readonly #known = new Map<number, Known>();
  readonly #indeterminate = new Set<Submission>();
  readonly #expiring: readonly ExpiringKeys[];
  readonly #locks: Locks;
  readonly #watcher: Watcher;
  #working = true;
  #inFlight = 0;

  constructor(world: World) {
    const { seed, transactions } = world.parameters;
    this.#world = world;
    this.#random = createStream(seed, "transactions");
    this.#leaderGuesses = new Array(transactions.clients).fill(0);
    this.log = new RequestLog(world);
    this.#expiring = expiringClientsOf(world);
    this.#locks = new Locks(world);
    this.#watcher = new Watcher(world, this.log);
    if (transactions.clients > 0) {
      world.observers.push((process) => this.#look(process));
    }
  }

  get inFlight(): number {
    return this.#inFlight;
  }

  start(): void {
    for (const client of this.#leaderGuesses.keys()) {
      this.#later(client);
    }
    if (this.#leaderGuesses.length > 0) {
      for (const client of this.#expiring) client.start();
      void this.#locks.start();
      this.#watcher.start();
    }
  }

  stop(): void {
    this.#working = false;
    for (const client of this.#expiring) client.stop();
    this.#locks.stop();
  }

  /** Sends a request once. The returned function reports whether it has succeeded. */
  ask(slot: number, spec: RequestSpec): () => boolean {
    const submission = { ...this.#submission(0, spec), idempotencyKey: undefined };
    this.#send(submission, slot, () => {});
    return () => submission.request.outcome === "ok";
  }

  /** After recovery, settles all indeterminate requests, reads all keys and checks the history. */
  conclude(): number {
    if (this.#leaderGuesses.length === 0) {
      return 0;
    }
    const { trace } = this.#world;
    trace.log("clients settle their indeterminate requests");
    for (const submission of this.#indeterminate) {
      this.#untilAnswered((slot, done) => this.#settle(submission, slot, done));
    }
    this.#untilAnswered((slot, done) => {
      const submission = this.#submission(0, { operations: READ_ALL });
      this.#send(submission, slot, () => done(submission.request.outcome === "ok"));
    });
    for (const client of this.#expiring) client.conclude();
    this.#watcher.conclude();
    if (this.#world.violation !== undefined) {
      return 0;
    }
    this.#checkCounter();
    return this.log.judge();
  }

  /** Sends a request and retries if it is indeterminate. Calls `done` after the last attempt. */
  #send(submission: Submission, slot: number, done: () => void): void {
    submission.tries += 1;
    this.#inFlight += 1;
    const { request } = submission;
    callNode<Reply, Member>(this.#world, {
      slot,
      latency: this.#random.next(),
      perform: (process) => this.#perform(process, submission),
      ended: (end) => {
        this.#inFlight -= 1;
        this.#handle(submission, end);
        if (request.outcome === undefined && this.#working && submission.tries < TRIES) {
          this.#inFlight += 1;
          this.#world.clock.after(this.#random.next() * 200, () => {
            this.#inFlight -= 1;
            this.#send(submission, this.#slotOf(request.client), done);
          });
          return;
        }
        if (request.outcome === undefined) {
          this.#indeterminate.add(submission);
        }
        done();
      },
    });
  }

  async #perform(process: SimulatedProcess, submission: Submission): Promise<Reply> {
    const service = this.#world.serviceOf(process);
    const { request, conditions, idempotencyKey, isPlain } = submission;
    const { operations } = request;
    const [first] = operations;
    if (isPlain && first?.do === "put") {
      const { entry } = await putAt(service, first.key, String(first.value));
      return { results: [String(first.value)], version: formatVersion(entry) };
    }
    if (isPlain && first?.do === "delete") {
      await deleteAt(service, first.key);
      return { results: [undefined], version: null };
    }
    if (isPlain && first !== undefined) {
      return { results: [(await service.readLinearizable(first.key))?.value], version: null };
    }
    if (submission.isScript) {
      const script = { conditions, operations: [asScript(operations)], unversioned: true };
      const results = valuesOfScript(await service.execute(script));
      return { results: withPutValues(results, operations), version: null };
    }
    const once = idempotencyKey && { idempotencyKey, fingerprint: String(request.id) };
    const answer = await service.execute({ conditions, operations, ...(once && { once }) });
    const values = withPutValues(
      answer.results.map(({ value }) => value),
      operations,
    );
    for (const [index, { key, version }] of answer.results.entries()) {
      const value = values[index];
      this.log.told(key, value, version);
      if (key === ONE && value !== undefined && version !== null) {
        this.#known.set(request.client, { key, value, version: formatVersion(version) });
      }
    }
    return { results: values, version: answer.version && formatVersion(answer.version) };
  }

  /** Updates the request with the outcome of one attempt. */
  #handle(submission: Submission, end: CallEnd<Reply>): void {
    const { request } = submission;
    if (end === "no-process") {
      this.#guessLeader(request.client);
    } else if (end === "no-response") {
      submission.inDoubt = true;
    } else if ("answer" in end) {
      this.log.returned(request, { outcome: "ok", results: end.answer.results });
      this.#sendDuplicate(submission, end.answer);
      return;
    } else {
      const { error } = end;
      const { leader, value } = error.details;
      const hinted = this.#world.machines.findIndex(({ address }) => address === leader);
      this.#guessLeader(request.client, hinted);
      if (error.code === "key_reused" || error.code === "settled_void") {
        this.#world.broken("once", `request #${request.id} failed with ${error.code}`);
      }
      if (error.code === "condition_failed" && !submission.inDoubt) {
        const found = value === undefined ? undefined : JSON.stringify(value);
        this.log.returned(request, { outcome: "failed", found });
        return;
      }
      submission.inDoubt ||= error.outcome !== "refused";
    }
    if (!submission.inDoubt) {
      this.log.returned(request, { outcome: "refused" });
    } else if (submission.idempotencyKey === undefined) {
      this.log.returned(request, { outcome: "unknown" });
    }
  }

  /** Sometimes sends a duplicate of the request, as a network might. It must have no effect. */
  #sendDuplicate(submission: Submission, first: Reply | "void"): void {
    const { request, idempotencyKey } = submission;
    if (idempotencyKey === undefined || !chance(this.#random, 0.3)) {
      return;
    }
    this.#inFlight += 1;
    callNode<Reply, Member>(this.#world, {
      slot: this.#slotOf(request.client),
      latency: this.#random.next(),
      perform: (process) => this.#perform(process, submission),
      ended: (end) => {
        this.#inFlight -= 1;
        if (typeof end === "string") {
          return;
        }
        const again = "answer" in end ? JSON.stringify(end.answer) : end.error.code;
        const isForgotten = again === "condition_failed" || again === "key_reused";
        if (isForgotten || ("answer" in end && again !== JSON.stringify(first))) {
          const before = JSON.stringify(first);
          const message = `request #${request.id} returned ${before} and then ${again}`;
          this.#world.broken("once", message);
        }
      },
    });
  }

  #settle(submission: Submission, slot: number, done: (answered: boolean) => void): void {
    const { request, idempotencyKey = "" } = submission;
    const ageMs = this.#world.clock.nowMs() - request.invokedAtMs;
    callNode<Settlement, Member>(this.#world, {
      slot,
      latency: this.#random.next(),
      perform: (process) =>
        this.#world.serviceOf(process).settle({ idempotencyKey, key: ONE, ageMs }),
      ended: (end) => {
        const settled = typeof end === "object" && "answer" in end ? end.answer : undefined;
        if (settled?.outcome === "unknown") {
          this.#world.broken("once", `settling request #${request.id} returned an unknown outcome`);
        } else if (settled !== undefined) {
          const outcome = settled.outcome === "applied" ? "ok" : "refused";
          this.log.returned(request, { outcome });
          if (outcome === "refused") {
            this.#sendDuplicate(submission, "void");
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
        const spec = drawRequest(this.#random, { value, known: this.#known.get(client) });
        this.#send(this.#submission(client, spec), this.#slotOf(client), () => this.#later(client));
      }
    });
  }

  #submission(
    client: number,
    { operations, condition, asked, isPlain = false, isScript = false }: RequestSpec,
  ): Submission {
    const request = this.log.invoked({ client, condition, operations });
    const isKeyed = !isPlain && !isScript && operations !== READ_ALL && chance(this.#random, 0.8);
    return {
      request,
      isPlain,
      isScript,
      conditions: asked === undefined ? [] : [asked],
      idempotencyKey: isKeyed ? `request-${request.id}` : undefined,
      tries: 0,
      inDoubt: false,
    };
  }

  /** Sends a request to the current leader, and retries until it succeeds. */
  #untilAnswered(ask: (slot: number, done: (answered: boolean) => void) => void): void {
    const { clock } = this.#world;
    let isAnswered = false;
    let isAsked = false;
    let askAtMs = clock.nowMs();
    const answered = this.#world.pollUntil(() => {
      const leader = this.#world.leader;
      if (leader !== undefined && !isAnswered && !isAsked && clock.nowMs() >= askAtMs) {
        isAsked = true;
        askAtMs = clock.nowMs() + RETRY_EVERY_MS;
        ask(leader.slot, (done) => {
          isAsked = false;
          isAnswered = done;
        });
      }
      return isAnswered;
    }, PROGRESS_MS);
    if (!answered) {
      this.#world.broken("progress", `a transaction did not succeed within ${PROGRESS_MS} ms`);
    }
  }

  /** Checks that the counter includes every acknowledged increment exactly once. */
  #checkCounter(): void {
    const { requests } = this.log;
    const adds = requests.filter(({ operations }) => operations.some(({ key }) => key === SUM));
    const counted = adds.filter((each) => each.operations !== READ_ALL);
    const acknowledged = counted.filter(({ outcome }) => outcome === "ok").length;
    const unknown = counted.filter(({ outcome }) => outcome === "unknown").length;
    const last = requests.findLast((each) => each.operations === READ_ALL);
    const sum = Number(last?.results?.[READ_ALL.findIndex(({ key }) => key === SUM)] ?? 0);
    if (sum < acknowledged || sum > acknowledged + unknown) {
      const most = acknowledged + unknown;
      this.#world.broken(
        "sum",
        `the counter is ${sum}, but must be from ${acknowledged} to ${most}`,
        SUM,
      );
    }
  }

  /** Checks that this node does not show one key of a batch without the others. */
  #look({ service, name }: SimulatedProcess): void {
    const [one, other, mixed] = [...PAIR, MIXED].map((key) => readShown(service, key));
    if (one === "refused" || other === "refused" || mixed === "refused") {
      return;
    }
    if (one?.value !== undefined && (mixed === undefined || compareVersions(mixed, one) < 0)) {
      const shown = [one, mixed].map((entry) => (entry ? formatVersion(entry) : "nothing"));
      this.#world.broken("batch", `${name} shows a partial batch: ${shown.join(" and ")}`, MIXED);
    }
    if (one?.value !== other?.value) {
      const shown = [one, other].map((entry) => entry?.value ?? "nothing").join(" and ");
      this.#world.broken("batch", `${name} shows a partial batch: ${shown}`, ONE);
    }
    this.log.sighted(ONE, one?.value, one ?? null);
  }

  #slotOf(client: number): number {
    return this.#leaderGuesses[client] ?? 0;
  }

  #guessLeader(client: number, hinted = -1): void {
    if (hinted >= 0) {
      this.#leaderGuesses[client] = hinted;
    } else if (chance(this.#random, 0.5)) {
      this.#leaderGuesses[client] = between(this.#random, 0, this.#world.machines.length - 1);
    }
  }
}

/** The result of a put has only the version, so this takes its value from the request. */
function withPutValues(values: readonly (string | undefined)[], operations: readonly Operation[]) {
  return operations.map((each, index) => (each.do === "put" ? String(each.value) : values[index]));
}
