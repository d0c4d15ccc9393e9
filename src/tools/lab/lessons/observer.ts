/**
 * Records the scene of a lesson's step, which the page then animates. To do so, it queries every
 * node before and after the step, and traces writes.
 */

import type { SeenWrite } from "#core/contracts/api/write-trace.ts";
import type { LessonScene, SceneNode, SceneState } from "#server/contracts/lessons.ts";
import { keyPath } from "../../cli/nodes/node-client.ts";
import type { LabNode, LocalLab } from "../faults/local-lab.ts";
import type { ClusterBefore } from "./cluster-before.ts";
import { changeMessages, clientMessages, leaderOf, tracedMessages } from "./messages.ts";
import { askNode, statusOf, type TimedReply } from "./requests.ts";

/**
 * How long a step waits for messages in flight. After that, its scene shows the nodes as they are.
 */
const SETTLE_MS = 5_000;
const LOOK_EVERY_MS = 20;

export interface Observation {
  readonly scene: LessonScene;
  /** How long the action took. */
  readonly ms: number;
}

export type ObservedAnswer = TimedReply & Observation;

type Send = () => Promise<TimedReply>;

interface Request {
  readonly label: string;
  /** How long the node's link stayed cut after the request was sent. */
  readonly blockedMs?: number;
}

export class Observer {
  /** The JSON of the last value that was acknowledged to the client. */
  acknowledged: string | null = null;
  readonly #failedWrites = new Set<string | null>();
  readonly #lab: LocalLab;
  readonly #key: string;
  /** The names of the nodes that take part. */
  readonly #members: readonly string[];
  readonly #signal: AbortSignal;

  constructor(lab: LocalLab, { leader, followers, key }: ClusterBefore, signal: AbortSignal) {
    this.#lab = lab;
    this.#key = key;
    this.#members = [leader, ...followers].map(({ name }) => name);
    this.#signal = signal;
  }

  /** Observes a change to the nodes or links. */
  async action(act: () => Promise<unknown>): Promise<Observation> {
    const before = await this.#look();
    const startedAt = performance.now();
    await act();
    const ms = performance.now() - startedAt;
    const after = await this.#settled();
    const messages = changeMessages(before, after, () => ({ sentMs: 0, arrivedMs: ms }));
    return { ms, scene: { before, after, messages, required: null } };
  }

  /** Observes a request that is not a write. */
  async request(node: LabNode, what: Request, send: Send): Promise<ObservedAnswer> {
    const before = await this.#look();
    const startedAt = performance.now();
    const answer = await send();
    const after = await this.#settled();
    const seenMs = performance.now() - startedAt;
    const [request, reply] = clientMessages({ node: node.name, label: what.label, answer });
    // Estimate when each node changed. The responding node changed before it sent its reply. The
    // other nodes changed between that reply and the time they were observed.
    const changes = changeMessages(before, after, (name) =>
      name === node.name
        ? { sentMs: what.blockedMs ?? request.arrivedMs, arrivedMs: reply.sentMs }
        : { sentMs: reply.sentMs, arrivedMs: seenMs },
    );
    const messages = [request, ...changes, reply];
    return { ...answer, scene: { before, after, messages, required: null } };
  }

  /** Observes a write of `value`, which is JSON. */
  async write(node: LabNode, value: string, send: Send): Promise<ObservedAnswer> {
    const before = await this.#look();
    // Reading the trace makes the leader trace its next write.
    const previous = await this.#trace(node);
    const startedAt = performance.now();
    const answer = await send();
    if (answer.ok) this.acknowledged = value;
    else this.#failedWrites.add(value);
    const trace = await this.#poll(
      async () => {
        const seen = await this.#trace(node);
        return seen?.version === previous?.version ? undefined : seen;
      },
      (seen) => seen === undefined || !this.#awaitsAck(node, seen),
    );
    const after = await this.#settled();
    const exchange = { node: node.name, label: `write ${value}`, value, answer };
    if (trace !== undefined) {
      const messages = tracedMessages(exchange, trace, before);
      return { ...answer, scene: { before, after, messages, required: trace.required } };
    }
    // The leader refused the write, or it traced another client's write instead.
    const [request, reply] = clientMessages(exchange);
    const interval = { sentMs: request.arrivedMs, arrivedMs: performance.now() - startedAt };
    const messages = [request, ...changeMessages(before, after, () => interval), reply];
    return { ...answer, scene: { before, after, messages, required: null } };
  }

  async #trace(node: LabNode): Promise<SeenWrite | undefined> {
    const { body } = await askNode(node, { path: "/lab/write", signal: this.#signal });
    const write = body.write as SeenWrite | null | undefined;
    return write?.key === this.#key ? write : undefined;
  }

  #awaitsAck(leader: LabNode, { copies }: SeenWrite): boolean {
    return copies.some(({ node, confirmedMs }) => {
      return confirmedMs === null && this.#reaches(leader.name, node);
    });
  }

  #reaches(from: string, to: string): boolean {
    const runs = this.#lab.nodes.some(({ name, state }) => name === to && state === "running");
    return runs && !this.#lab.faultOf(from, to)?.cut;
  }

  /** Looks until every node that the leader reaches has the leader's epoch and value. */
  #settled(): Promise<SceneState> {
    return this.#poll(
      () => this.#look(),
      (state) => {
        const leader = leaderOf(state);
        if (leader === undefined) return true;
        return state.nodes
          .filter(({ name }) => this.#reaches(leader.name, name))
          .every(({ epoch, value }) => epoch === leader.epoch && value === leader.value);
      },
    );
  }

  async #poll<T>(look: () => Promise<T>, isFinal: (seen: T) => boolean): Promise<T> {
    const deadline = performance.now() + SETTLE_MS;
    for (;;) {
      const seen = await look();
      this.#signal.throwIfAborted();
      if (isFinal(seen) || performance.now() > deadline) return seen;
      await Bun.sleep(LOOK_EVERY_MS);
    }
  }

  async #look(): Promise<SceneState> {
    const members = this.#lab.nodes.filter(({ name }) => this.#members.includes(name));
    const nodes = await Promise.all(members.map((node) => this.#lookAt(node)));
    return { nodes, links: this.#lab.links };
  }

  async #lookAt(node: LabNode): Promise<SceneNode> {
    const { name, state } = node;
    if (state !== "running") {
      const unknown = { role: null, epoch: null, value: null, version: null };
      return { name, state, ...unknown, standing: "current" };
    }
    const path = keyPath(this.#key, { level: "local" });
    const [{ role, epoch }, { ok, body }] = await Promise.all([
      statusOf(node),
      askNode(node, { path, signal: this.#signal }),
    ]);
    const value = ok ? JSON.stringify(body.value) : null;
    const version = ok ? String(body.version) : null;
    const differs = this.#failedWrites.has(value) ? "unacknowledged" : "stale";
    const standing = value === this.acknowledged ? "current" : differs;
    return { name, state, role, epoch, value, version, standing };
  }
}
