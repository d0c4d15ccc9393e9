/**
 * The hot-key clients. They send bursts of requests for one or two keys, so that the requests wait
 * for each other and share batches. They ask any node that considers itself the leader.
 */

import type { KvError } from "#base/errors.ts";
import type { Random } from "#base/random.ts";
import type { Operation } from "#core/contracts/requests/operations.ts";
import type { Transaction, TransactionAnswer } from "#core/contracts/requests/transaction.ts";
import { mayWrite } from "#core/engine/operations/table.ts";
import { formatVersion } from "#core/entries/formats/version.ts";
import { createStream } from "#playground/simulation/draw.ts";
import type { SimulatedProcess } from "#playground/simulation/group-machine.ts";
import { decoded } from "../../support/data/decoded.ts";
import { between, pick, untilNextMs } from "../draw.ts";
import { callNode, isClientError } from "../world/node-call.ts";
import type { World } from "../world/world.ts";
import { resultText, valueText } from "./model.ts";
import { type Arrival, type End, findEarlyAnswer, replay } from "./replay.ts";
import { drawTransaction, HOT_KEYS } from "./workload.ts";

const BURST_MAX = 8;
/** The final read must succeed within this time after the faults heal. */
const PROGRESS_MS = 60_000;

const READ_ALL: Transaction = {
  conditions: [],
  operations: HOT_KEYS.map((key) => ({ do: "get", key })),
};

export class HotKeyClients {
  readonly #world: World;
  readonly #random: Random;
  readonly #arrivals: Arrival[] = [];
  /** By key, the last version that a client was told. */
  readonly #versions = new Map<string, string>();
  /** By key and version, the value that a client was told. */
  readonly #values = new Map<string, string>();
  /** By version, how many acknowledged writes had it. */
  readonly #writers = new Map<string, number>();
  #working = true;
  #inFlight = 0;

  constructor(world: World) {
    this.#world = world;
    this.#random = createStream(world.parameters.seed, "hot keys");
  }

  get inFlight(): number {
    return this.#inFlight;
  }

  /** How many batches held the acknowledged writes of several requests. */
  get sharedBatches(): number {
    return [...this.#writers.values()].filter((count) => count > 1).length;
  }

  start(): void {
    for (let client = 0; client < this.#world.parameters.hotKeys.clients; client++) {
      this.#later();
    }
  }

  stop(): void {
    this.#working = false;
  }

  /** After recovery, reads the keys and checks the history. Returns 1 if that is inconclusive. */
  conclude(): number {
    const world = this.#world;
    if (world.parameters.hotKeys.clients === 0) {
      return 0;
    }
    const isRead = world.pollUntil(() => {
      const last = this.#arrivals.at(-1);
      if (last?.transaction === READ_ALL && last.end?.is === "ok") return true;
      if (this.#inFlight === 0) this.#send([READ_ALL], () => {});
      return false;
    }, PROGRESS_MS);
    if (!isRead) {
      world.broken("progress", `the hot keys could not be read within ${PROGRESS_MS} ms`);
      return 0;
    }
    const violation = findEarlyAnswer(this.#arrivals) ?? replay(this.#arrivals);
    if (violation !== undefined && violation !== "undecided") {
      world.broken("order", violation);
    }
    return violation === "undecided" ? 1 : 0;
  }

  #later(): void {
    const random = this.#random;
    const parameters = this.#world.parameters.hotKeys;
    this.#world.clock.after(untilNextMs(random, 1_000 / parameters.thinkMs), () => {
      if (!this.#working) return;
      const drawing = { random, parameters, versionOf: (key: string) => this.#versions.get(key) };
      const length = between(random, 1, BURST_MAX);
      const burst = Array.from({ length }, () => drawTransaction(drawing));
      this.#send(burst, () => this.#later());
    });
  }

  /** Sends requests that arrive together, like a pipeline. */
  #send(burst: readonly Transaction[], done: () => void): void {
    const leaders = this.#world.processes.filter(({ node }) => node.group.leader !== undefined);
    if (leaders.length === 0) {
      done();
      return;
    }
    this.#inFlight += 1;
    callNode(this.#world, {
      slot: pick(this.#random, leaders).slot,
      latency: this.#random.next(),
      perform: (process) => Promise.all(burst.map((each) => this.#perform(process, each))),
      ended: () => {
        this.#inFlight -= 1;
        done();
      },
    });
  }

  /** Records the outcome even if the client has given up, which leaves fewer states to check. */
  async #perform(process: SimulatedProcess, transaction: Transaction): Promise<void> {
    const { clock } = this.#world;
    const epoch = process.node.group.leader?.epoch;
    if (epoch === undefined) return;
    const [condition] = transaction.conditions;
    const arrival: Arrival = {
      id: this.#arrivals.length,
      epoch,
      transaction,
      arrivedAtMs: clock.nowMs(),
      trustedAtMs: this.#world.wrongClockTrustedAtMs,
      expected:
        condition && (this.#values.get(`${condition.key} ${condition.version}`) ?? "absent"),
      end: undefined,
    };
    this.#arrivals.push(arrival);
    try {
      const answer = await this.#world.serviceOf(process).execute(transaction);
      if (process.gate.alive) arrival.end = this.#answered(transaction, answer);
    } catch (error) {
      if (!isClientError(error)) throw error;
      if (process.gate.alive) arrival.end = this.#rejected(error);
    }
  }

  #answered({ operations, unversioned }: Transaction, answer: TransactionAnswer): End {
    if (answer.version !== null) {
      const version = formatVersion(answer.version);
      this.#writers.set(version, (this.#writers.get(version) ?? 0) + 1);
    }
    const written = new Set<string>();
    const results = answer.results.map((result, index) => {
      const operation = operations[index] as Operation;
      const { key, version, failed, existed } = result;
      if (mayWrite(operation) && failed === undefined && existed !== false) written.add(key);
      // A value that the request wrote itself and then replaced never had a version.
      const isReplaced = written.has(key) && operations.slice(index + 1).some(isOn(key));
      if (!unversioned && version !== null && !isReplaced && operation.do !== "append") {
        const value = valueText(operation.do === "put" ? decoded(operation) : result);
        this.#told(key, formatVersion(version), value);
      }
      return resultText(operation, result);
    });
    const [forgotten, atMs] = [this.#world.forgotten.epochs, this.#world.clock.nowMs()];
    return { is: "ok", results, written: [...written], forgotten, atMs };
  }

  #rejected({ code, details, outcome }: KvError): End | undefined {
    if (code !== "condition_failed") {
      return outcome === "refused" ? { is: "refused" } : undefined;
    }
    const { key, version, value, base64 } = details;
    const found = base64 === undefined ? JSON.stringify(value) : `base64 "${base64}"`;
    if (found !== undefined) this.#told(String(key), String(version), found);
    return { is: "failed", found: found ?? "absent", atMs: this.#world.clock.nowMs() };
  }

  #told(key: string, version: string, value: string): void {
    this.#versions.set(key, version);
    const name = `${key} ${version}`;
    const stored = this.#world.proposals.writesOf(key, version).map(decoded).map(valueText);
    const toldBefore = this.#values.get(name) ?? value;
    this.#values.set(name, value);
    if (toldBefore !== value || !stored.includes(value)) {
      const other = toldBefore === value ? (stored[0] ?? "nothing") : toldBefore;
      const message = `a client was told that ${key} is ${value} at version ${version}`;
      this.#world.broken("names", `${message}, but that version names ${other}`, key);
    }
  }
}

function isOn(key: string): (operation: Operation) => boolean {
  return (operation) => operation.key === key;
}
