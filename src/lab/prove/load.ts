/**
 * Clients that write, read and delete a few keys, one operation at a time, and record the results.
 * Each written value is unique, so a read identifies the write that it saw. Requests are never
 * retried, because a late duplicate would count as a second write.
 */

import { CommandError } from "../../base/exit-code.ts";
import { type Random, randomBelow } from "../../base/random.ts";
import { NeverSentError } from "../../cli/call-errors.ts";
import { type NodeRequest, pathOfKey, type Reply } from "../../cli/node-client.ts";
import { pause } from "../../client/time.ts";
import { type Answer, type Question, toOperation } from "../linearizability/answered-call.ts";
import type { Operation } from "../linearizability/history.ts";
import type { TestedNode, TestedNodes } from "./tested-nodes.ts";

export interface LoadOptions {
  readonly nodes: TestedNodes;
  readonly keys: readonly string[];
  /** The TTL of each value, so that the keys disappear even if this process is killed. */
  readonly ttlMs: number;
  /** The request timeout. A client that waits on a frozen node can't observe the others. */
  readonly timeoutMs: number;
  readonly random: Random;
}

const CLIENTS = 12;
const READ_SHARE = 0.5;
const DELETE_SHARE = 0.1;
/** The time between a client's operations. This tests correctness, not throughput. */
const PACE_MS = 10;
/** The pause after a refusal, which gives the group time to regain a leader or a quorum. */
const REFUSED_PACE_MS = 50;

const METHODS = { write: "PUT", read: "GET", delete: "DELETE" } as const;

export class Load {
  /** In order of completion. */
  readonly history: Operation[] = [];
  readonly #options: LoadOptions;
  #written = 0;

  constructor(options: LoadOptions) {
    this.#options = options;
  }

  /** Starts operations until the signal aborts, and resolves when the last ones have completed. */
  async run(signal: AbortSignal): Promise<void> {
    const clients = Array.from({ length: CLIENTS }, (_, client) => this.#work(client, signal));
    await Promise.all(clients);
  }

  /** Reads the final value of every key from every node. */
  async readAll(): Promise<void> {
    const { nodes, keys } = this.#options;
    for (const [index, node] of nodes.all.entries()) {
      const reads = keys.map((key) =>
        this.#ask(node, { client: CLIENTS + index, key, kind: "read" }),
      );
      await Promise.all(reads);
    }
  }

  async #work(client: number, signal: AbortSignal): Promise<void> {
    const { nodes, random } = this.#options;
    while (!signal.aborted) {
      const question = this.#nextQuestion(client);
      const began = performance.now();
      const outcome = await this.#ask(nodes.choose(question.kind !== "read", random), question);
      const paceMs = outcome === "refused" ? REFUSED_PACE_MS : PACE_MS;
      await pause(began + paceMs - performance.now(), signal);
    }
  }

  #nextQuestion(client: number): Question {
    const { keys, random } = this.#options;
    const key = keys[randomBelow(random, keys.length)] as string;
    const chance = random.next();
    if (chance < READ_SHARE) return { client, key, kind: "read" };
    if (chance < READ_SHARE + DELETE_SHARE) return { client, key, kind: "delete" };
    this.#written += 1;
    return { client, key, kind: "write", value: JSON.stringify(`value-${this.#written}`) };
  }

  async #ask(node: TestedNode, question: Question): Promise<Operation["outcome"]> {
    const invokedAtMs = performance.now();
    const [reply, answer] = await this.#send(node, question);
    const asked = { ...question, node: node.id };
    const operation = toOperation(asked, answer, [invokedAtMs, performance.now()]);
    this.#options.nodes.observe(node, reply);
    this.history.push(operation);
    return operation.outcome;
  }

  async #send(node: TestedNode, question: Question): Promise<[Reply | undefined, Answer]> {
    try {
      const client = node.client.within(this.#options.timeoutMs);
      const reply = await client.request(this.#toRequest(question));
      return [reply, { status: reply.status, body: reply.text, neverSent: false }];
    } catch (error) {
      if (!(error instanceof CommandError)) throw error;
      return [undefined, { status: 0, body: "", neverSent: error instanceof NeverSentError }];
    }
  }

  #toRequest({ kind, key, value }: Question): NodeRequest {
    const path = pathOfKey(key);
    if (kind === "read") return { path: `${path}?level=linearizable` };
    if (value === undefined) return { method: METHODS[kind], path };
    const body = `{"value":${value},"ttl":"${this.#options.ttlMs}ms"}`;
    return { method: METHODS[kind], path, body };
  }
}
