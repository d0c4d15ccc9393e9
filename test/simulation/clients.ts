/**
 * The simulated clients of a group. Each sends one request at a time: a write of a unique value, a
 * delete, or a linearizable read. It usually contacts the node that it believes to be the leader,
 * and sometimes a random one. It follows leader hints, times out when no response arrives, and
 * never retries a request.
 */

import { KvError } from "../../src/base/errors.ts";
import type { Random } from "../../src/base/random.ts";
import type { OperationOutcome } from "../../src/lab/linearizability/history.ts";
import { deleteAt, putAt, type WriteAnswer } from "../support/writes.ts";
import { between, chance, createStream, pick, untilNextMs } from "./draw.ts";
import { type LoggedOperation, nameOf } from "./invariants/operation-log.ts";
import { isSame } from "./invariants/state-watch.ts";
import type { SimulatedProcess } from "./world/member.ts";
import type { World } from "./world/world.ts";

/** How long a client waits for a response. This is longer than any timeout in a node. */
const TIMEOUT_MS = 3_000;
/** The maximum time that a request takes to reach its node. */
const LATENCY_MS_MAX = 2;

export class Clients {
  readonly #world: World;
  readonly #random: Random;
  /** For each client, the slot that it believes to be the leader. */
  readonly #leaderGuesses: number[];
  #working = true;
  #inFlight = 0;

  constructor(world: World) {
    const { seed, clients } = world.parameters;
    this.#world = world;
    this.#random = createStream(seed, "clients");
    this.#leaderGuesses = new Array(clients.count).fill(0);
  }

  /** The number of requests that have neither completed nor timed out. */
  get inFlight(): number {
    return this.#inFlight;
  }

  start(): void {
    for (const client of this.#leaderGuesses.keys()) {
      this.#later(client);
    }
  }

  /** Stops sending new requests. */
  stop(): void {
    this.#working = false;
  }

  /** Sends one request without retries. Returns its log entry, which later receives the outcome. */
  ask(options: {
    readonly client: number;
    readonly slot: number;
    readonly kind: LoggedOperation["kind"];
    readonly key: string;
    readonly done?: (operation: LoggedOperation) => void;
  }): LoggedOperation {
    const { log, clock, parameters, trace } = this.#world;
    const { client, slot, kind, key } = options;
    const operation = log.invoked({ client, kind, key, length: parameters.clients.valueLength });
    this.#inFlight += 1;
    const finish = (outcome: OperationOutcome, value?: string) => {
      if (operation.outcome !== undefined) {
        return;
      }
      cancel();
      this.#inFlight -= 1;
      log.returned(operation, outcome, value);
      const what = kind === "delete" ? "(tombstone)" : nameOf(operation.value);
      trace.log(`client ${client}: ${kind} ${key} ${what} at node${slot}: ${outcome}`);
      if (outcome === "refused" && kind === "write") {
        this.#world.watch.refused(operation);
      }
      options.done?.(operation);
    };
    const cancel = clock.after(TIMEOUT_MS, () => finish("unknown"));
    clock.after(this.#random.next() * LATENCY_MS_MAX, () => {
      const { process } = this.#world.member(slot);
      if (process === undefined) {
        finish("refused");
      } else {
        this.#call({ process, operation, finish });
      }
    });
    return operation;
  }

  #later(client: number): void {
    const { clock, parameters } = this.#world;
    const waitMs = untilNextMs(this.#random, 1_000 / parameters.clients.thinkMs);
    clock.after(waitMs, () => {
      if (this.#working) {
        this.#next(client);
      }
    });
  }

  #next(client: number): void {
    const { parameters, clientKeys, members } = this.#world;
    const { readShare, removeShare, wrongNodeShare } = parameters.clients;
    const random = this.#random;
    const wrong = chance(random, wrongNodeShare);
    const slot = wrong
      ? between(random, 0, members.length - 1)
      : (this.#leaderGuesses[client] ?? 0);
    const kind = chance(random, readShare)
      ? "read"
      : chance(random, removeShare)
        ? "delete"
        : "write";
    const done = (operation: LoggedOperation) => {
      if (
        operation.outcome !== "ok" &&
        this.#leaderGuesses[client] === slot &&
        chance(random, 0.5)
      ) {
        this.#leaderGuesses[client] = between(random, 0, members.length - 1);
      }
      this.#later(client);
    };
    this.ask({ client, slot, kind, key: pick(random, clientKeys), done });
  }

  #call(call: {
    process: SimulatedProcess;
    operation: LoggedOperation;
    finish(outcome: OperationOutcome, value?: string): void;
  }): void {
    const { process, operation, finish } = call;
    const died = () => finish("unknown");
    process.unanswered.add(died);
    const fail = (error: unknown) => {
      process.unanswered.delete(died);
      if (process.gate.alive) {
        finish(this.#outcomeOf(error, process, operation));
      }
    };
    process.gate.run(() => {
      this.#perform(process, operation).then(({ value }) => {
        process.unanswered.delete(died);
        if (process.gate.alive) {
          finish("ok", value);
        }
      }, fail);
    });
  }

  /** Async, so that a synchronous exception from the service becomes a rejection. */
  async #perform(
    process: SimulatedProcess,
    operation: LoggedOperation,
  ): Promise<{ value?: string | undefined }> {
    const service = this.#world.serviceOf(process);
    const { key, kind, value } = operation;
    if (kind === "read") {
      return { value: (await service.readLinearizable(key))?.value };
    }
    if (kind === "write") {
      const answer = await putAt(service, key, value as string);
      this.#acknowledged(process, operation, answer);
      return {};
    }
    const before = process.service.readLocal(key);
    const removal = deleteAt(service, key);
    const after = process.service.readLocal(key);
    if (after !== undefined && !isSame(after, before) && after.value === undefined) {
      this.#world.watch.removed(operation, after);
    }
    const { existed, entry, acks, required } = await removal;
    if (existed && entry !== undefined) {
      this.#world.watch.removed(operation, entry);
      this.#acknowledged(process, operation, { entry, acks, required });
    }
    return {};
  }

  #acknowledged(process: SimulatedProcess, operation: LoggedOperation, answer: WriteAnswer): void {
    // A dead process cannot respond, even if its pending code still runs.
    if (process.gate.alive && operation.outcome === undefined) {
      this.#world.acknowledgements.came(process.name, operation, answer);
    }
  }

  /** The outcome that HTTP would report (see ERROR_STATUS). Any error but a KvError is a bug. */
  #outcomeOf(
    error: unknown,
    process: SimulatedProcess,
    { client, kind }: LoggedOperation,
  ): OperationOutcome {
    if (!(error instanceof KvError) || error.status === 500) {
      this.#world.unexpectedError(process.name, error);
      return "unknown";
    }
    const { leader } = error.details;
    const hinted = this.#world.members.findIndex(({ address }) => address === leader);
    if (hinted >= 0) {
      this.#leaderGuesses[client] = hinted;
    }
    if (kind !== "read" && error.outcome === "indeterminate") {
      return "unknown";
    }
    return error.status === 504 ? "unknown" : "refused";
  }
}
