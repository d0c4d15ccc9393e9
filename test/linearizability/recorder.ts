/**
 * Records a history against real nodes. Each client sequentially writes, reads and deletes random
 * keys. Every written value is unique, so a read identifies the write that it saw.
 *
 * A request is never retried, because a late copy of a lost write would be a second write.
 */

import { type Random, randomBelow } from "#base/random.ts";
import type { Operation } from "#tools/lab/linearizability/history.ts";
import { type Question, toOperation } from "#tools/lab/linearizability/http-operation.ts";
import { Connection } from "../../bench/load/connection.ts";
import type { RequestResult } from "../../bench/load/protocol.ts";
import { toRequest } from "../../bench/load/request.ts";

export interface RecorderOptions {
  /** Returns the URL of the node for the next operation, such as `http://127.0.0.1:5000`. */
  readonly targetOf: (kind: Operation["kind"], client: number) => string;
  /** The read level, which is linearizable if unset. `default` leaves it to the node. */
  readonly level?: "linearizable" | "local" | "default";
  readonly clients: number;
  /** The total number of operations of all clients. */
  readonly operations: number;
  readonly keys: readonly string[];
  /** If it returns any keys, the client writes one of those next. */
  readonly dueKeysOf?: (client: number) => readonly string[];
  readonly random: Random;
  /** After this time the outcome is unknown. It must exceed the nodes' own timeout. */
  readonly timeoutMs: number;
  /** Included in every value, so that recordings on the same keys write different values. */
  readonly label?: string;
  /** Called after each operation. The client waits for it before its next operation. */
  readonly answered?: (answered: Answered) => void | Promise<void>;
}

/** An operation with its raw response. */
export interface Answered {
  readonly operation: Operation;
  /** 0 means no response. */
  readonly status: number;
  readonly body: string;
}

/** A recording in progress. */
export interface Recording {
  /** Operations that have ended so far. */
  readonly count: number;
  /** The number of responses with each status; 0 means no response. */
  readonly statuses: ReadonlyMap<number, number>;
  /** Starts no more operations. */
  stop(): void;
  /** Resolves to all operations, ordered by end time, once every client has finished. */
  readonly history: Promise<readonly Operation[]>;
}

const READ_SHARE = 0.5;
const DELETE_SHARE = 0.1;
const SWEEP_MS = 20;

/** Starts the clients and returns at once. */
export function startRecording(options: RecorderOptions): Recording {
  const { random, keys, label = "value" } = options;
  const operations: Operation[] = [];
  const statuses = new Map<number, number>();
  let left = options.operations;

  const anyOf = (among: readonly string[]) => among[randomBelow(random, among.length)] as string;
  const nextQuestion = (client: number): Question => {
    left -= 1;
    const value = JSON.stringify(`${label}-${left}`);
    const due = options.dueKeysOf?.(client) ?? [];
    if (due.length > 0) return { client, key: anyOf(due), kind: "write", value };
    const key = anyOf(keys);
    const chance = random.next();
    if (chance < READ_SHARE) return { client, key, kind: "read" };
    if (chance < READ_SHARE + DELETE_SHARE) return { client, key, kind: "delete" };
    return { client, key, kind: "write", value };
  };

  const clients = Array.from(
    { length: options.clients },
    (_, client) => new Client(client, options),
  );
  const sweep = setInterval(() => {
    for (const client of clients) client.expire();
  }, SWEEP_MS);
  const work = async (client: Client) => {
    while (left > 0) {
      const question = nextQuestion(client.id);
      const invokedAtMs = performance.now();
      const answer = await client.ask(options.targetOf(question.kind, client.id), question);
      statuses.set(answer.status, (statuses.get(answer.status) ?? 0) + 1);
      const { status, body, failure } = answer;
      const said = { status, body, neverSent: failure === "connect" };
      const operation = toOperation(question, said, [invokedAtMs, performance.now()]);
      operations.push(operation);
      await options.answered?.({ operation, status: answer.status, body: answer.body });
    }
    client.close();
  };
  const history = Promise.all(clients.map(work)).then(() => operations);
  return {
    get count() {
      return operations.length;
    },
    statuses,
    stop() {
      left = 0;
    },
    history: history.finally(() => clearInterval(sweep)),
  };
}

/** One client, with a connection to each node that it has used. */
class Client {
  readonly id: number;
  readonly #timeoutMs: number;
  readonly #level: string;
  readonly #connections = new Map<string, Connection>();
  #settle: ((settlement: RequestResult) => void) | undefined;

  constructor(id: number, { timeoutMs, level = "linearizable" }: RecorderOptions) {
    this.id = id;
    this.#timeoutMs = timeoutMs;
    this.#level = level;
  }

  /** Resolves when the node has answered or the request has failed. */
  ask(target: string, { key, kind, value }: Question): Promise<RequestResult> {
    const { promise, resolve } = Promise.withResolvers<RequestResult>();
    this.#settle = resolve;
    const query = kind === "read" && this.#level !== "default" ? `?level=${this.#level}` : "";
    const request = toRequest({
      method: METHODS[kind],
      path: `/kv/${encodeURIComponent(key)}${query}`,
      host: new URL(target).host,
      ...(value === undefined ? {} : { json: `{"value":${value}}` }),
    });
    this.#connectionTo(target).send(request, performance.now());
    return promise;
  }

  /** Abandons a request that has timed out. */
  expire(): void {
    for (const connection of this.#connections.values()) connection.expire(performance.now());
  }

  close(): void {
    for (const connection of this.#connections.values()) connection.close();
  }

  #connectionTo(target: string): Connection {
    const known = this.#connections.get(target);
    if (known !== undefined) return known;
    const { hostname, port } = new URL(target);
    const options = { hostname, port: Number(port), timeoutMs: this.#timeoutMs, keepBodies: true };
    const settled = (asked: Connection, settlement: RequestResult) => {
      // A redirect may have led the client to a deposed leader, where it would otherwise stay.
      if (settlement.status >= 500) {
        this.#connections.delete(target);
        asked.close();
      }
      this.#settle?.(settlement);
    };
    const connection = new Connection(this.id, options, settled);
    this.#connections.set(target, connection);
    return connection;
  }
}

const METHODS = { write: "PUT", read: "GET", delete: "DELETE" } as const;
