/**
 * The simulated clients of a cluster. Each sends one request at a time to any worker: a write of a
 * unique value, a delete, a linearizable read, a local read or a list. It times out when no
 * response arrives, and never retries a request.
 */
import type { Writes } from "../../../src/api/service.ts";
import { KvError } from "../../../src/base/errors.ts";
import type { Random } from "../../../src/base/random.ts";
import type { Entry } from "../../../src/entries/entry.ts";
import type { OperationOutcome } from "../../../src/lab/linearizability/history.ts";
import { deleteAt, putAt } from "../../support/writes.ts";
import { between, chance, createStream, pick, untilNextMs } from "../draw.ts";
import { type LoggedOperation, nameOf } from "../invariants/operation-log.ts";
import type { ClusterWorld } from "./world/cluster-world.ts";
import type { WorkerProcess } from "./world/surroundings.ts";

/** The maximum time that a request takes to reach its worker. */
const LATENCY_MS_MAX = 2;
/** The fraction of requests that are local reads or lists, which are not part of the history. */
const ASIDE = 0.15;

export interface ClientRequest {
  readonly client: number;
  readonly slot: number;
  readonly kind: LoggedOperation["kind"];
  readonly key: string;
  readonly done?: (operation: LoggedOperation) => void;
}

export class Clients {
  readonly #world: ClusterWorld;
  readonly #random: Random;
  /** The preferred worker of each client. */
  readonly #preferred: number[];
  readonly #timeoutMs: number;
  #working = true;
  #inFlight = 0;

  constructor(world: ClusterWorld) {
    const { seed, clients, replicationTimeoutMs, calls } = world.parameters;
    this.#world = world;
    this.#random = createStream(seed, "clients");
    this.#preferred = Array.from({ length: clients.count }, () => this.#anySlot());
    // Longer than any timeout in a worker.
    this.#timeoutMs = 3 * replicationTimeoutMs + calls.forwardTimeoutMs;
  }

  /** The number of requests that have neither completed nor timed out. */
  get inFlight(): number {
    return this.#inFlight;
  }

  /** Every request completes or times out within this time. */
  get timeoutMs(): number {
    return this.#timeoutMs + 100;
  }

  start(): void {
    for (const client of this.#preferred.keys()) {
      this.#later(client);
    }
  }

  /** Stops sending new requests. */
  stop(): void {
    this.#working = false;
  }

  /** Sends one request without retries. Returns its log entry, which later receives the outcome. */
  ask(request: ClientRequest): LoggedOperation {
    const { log, clock, parameters, trace } = this.#world;
    const { client, slot, kind, key } = request;
    const operation = log.invoked({ client, kind, key, length: parameters.clients.valueLength });
    this.#inFlight += 1;
    const finish = (outcome: OperationOutcome, value?: string, why = "") => {
      if (operation.outcome !== undefined) {
        return;
      }
      cancel();
      this.#inFlight -= 1;
      log.returned(operation, outcome, value);
      const what = kind === "delete" ? "(tombstone)" : nameOf(operation.value);
      trace.log(`client ${client}: ${kind} ${key} ${what} at w${slot}: ${outcome}${why}`);
      if (outcome === "refused" && kind === "write") {
        this.#world.watchOf(key).refused(operation);
      }
      request.done?.(operation);
    };
    const cancel = clock.after(this.#timeoutMs, () => finish("unknown", undefined, " (no answer)"));
    clock.after(this.#random.next() * LATENCY_MS_MAX, () => {
      const { process } = this.#world.machine(slot);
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
    const { parameters, keys } = this.#world;
    const { readShare, removeShare, wrongNodeShare } = parameters.clients;
    const random = this.#random;
    const slot = chance(random, wrongNodeShare) ? this.#anySlot() : (this.#preferred[client] ?? 0);
    if (chance(random, ASIDE)) {
      this.#askAside(slot);
      this.#later(client);
      return;
    }
    const kind = chance(random, readShare)
      ? "read"
      : chance(random, removeShare)
        ? "delete"
        : "write";
    const done = (operation: LoggedOperation) => {
      if (operation.outcome !== "ok" && chance(random, 0.5)) {
        this.#preferred[client] = this.#anySlot();
      }
      this.#later(client);
    };
    this.ask({ client, slot, kind, key: pick(random, keys.client), done });
  }

  #anySlot(): number {
    return between(this.#random, 0, this.#world.machines.length - 1);
  }

  #call(call: {
    process: WorkerProcess;
    operation: LoggedOperation;
    finish(outcome: OperationOutcome, value?: string, why?: string): void;
  }): void {
    const { process, operation, finish } = call;
    const died = () => finish("unknown", undefined, " (its process died)");
    process.unanswered.add(died);
    // A dead process cannot respond, even if its pending code still runs.
    const respond = (say: () => void) => {
      process.unanswered.delete(died);
      if (process.gate.alive) {
        say();
      }
    };
    process.gate.run(() => {
      this.#perform(process, operation).then(
        ({ value }) => respond(() => finish("ok", value)),
        (error) =>
          respond(() => finish(this.#outcomeOf(error, process, operation), undefined, why(error))),
      );
    });
  }

  async #perform(
    process: WorkerProcess,
    operation: LoggedOperation,
  ): Promise<{ value?: string | undefined }> {
    const world = this.#world;
    const { service } = process.worker;
    const { key, kind, value } = operation;
    if (kind === "read") {
      return { value: (await service.readLinearizable(key))?.value };
    }
    const watched: Writes = { execute: (asked) => world.execute(process, service, asked) };
    if (kind === "write") {
      await putAt(watched, key, value as string);
      return {};
    }
    const { existed, entry } = await deleteAt(watched, key);
    if (existed && entry !== undefined) {
      world.removed(operation, entry);
    }
    return {};
  }

  /** Sends a local read or a list. It must return no refused write and no unwritten value. */
  #askAside(slot: number): void {
    const { process } = this.#world.machine(slot);
    const random = this.#random;
    const key = pick(random, this.#world.keys.client);
    const lists = chance(random, 0.5);
    process?.gate.run(() => {
      const { service } = process.worker;
      const ask = async () =>
        lists
          ? (await service.list({ prefix: "", after: null, limit: 100 })).items
          : [await service.readLocal(key)];
      ask().then(
        (items) => this.#seen(process, items),
        (error) => this.#outcomeOf(error, process, { kind: "read" }),
      );
    });
  }

  #seen({ machine }: WorkerProcess, items: readonly (Entry | undefined)[]): void {
    const { log, restoring, collections } = this.#world;
    // A listing that is still running may find the keys that are written after the final checks.
    for (const item of restoring ? [] : items) {
      if (item?.value === undefined || collections.keys.includes(item.key)) {
        continue;
      }
      const writer = log.writerOf(item.value);
      if (writer?.key !== item.key) {
        this.#world.broken("invented", `${machine.id} returned ${nameOf(item.value)}`, item.key);
      } else if (writer.outcome === "refused") {
        const what = `${machine.id} returned ${nameOf(item.value)}, which was refused`;
        this.#world.broken("refused", what, item.key);
      }
    }
  }

  /** The outcome that HTTP would report (see ERROR_STATUS). Any error but a KvError is a bug. */
  #outcomeOf(
    error: unknown,
    process: WorkerProcess,
    { kind }: Pick<LoggedOperation, "kind">,
  ): OperationOutcome {
    if (!(error instanceof KvError) || error.status === 500) {
      this.#world.unexpectedError(process.name, error);
      return "unknown";
    }
    if (kind !== "read" && error.outcome === "indeterminate") {
      return "unknown";
    }
    return error.status === 504 ? "unknown" : "refused";
  }
}

function why(error: unknown): string {
  return error instanceof KvError ? ` (${error.code})` : "";
}
