/**
 * Keys with a time to live: each is written once, and read until it is gone. It may not go before
 * its time, its time left never grows, and in the end all of them are gone, whoever led meanwhile.
 */
import type { Random } from "../../../src/base/random.ts";
import { createStream, logUniform, untilNextMs } from "../draw.ts";
import type { SimulatedProcess } from "../world/member.ts";
import { callNode } from "../world/node-call.ts";
import type { World } from "../world/world.ts";

/** The longest time to live. */
const LIFE_MS_MAX = 2_000;
/** After a takeover a key may live so much longer: the group's clock is stored once a second. */
const LATE_MS = 2_000;
/** How long after the last write all are gone, also where the leader's clock is slow. */
const GONE_MS = 20_000;
/** How often a key is read in its time. */
const READS = 3;

interface Life {
  readonly key: string;
  readonly ttlMs: number;
  readonly writtenAtMs: number;
}

export class Lives {
  readonly #world: World;
  readonly #random: Random;
  /** No clock jumps or runs fast, so a time can be measured. */
  readonly #isExact: boolean;
  #count = 0;
  #working = true;

  constructor(world: World) {
    const { seed, clockDrift, rates } = world.parameters;
    this.#world = world;
    this.#random = createStream(seed, "lives");
    this.#isExact = clockDrift === 0 && rates.clockJump === 0;
  }

  start(): void {
    const { clock, parameters } = this.#world;
    const waitMs = untilNextMs(this.#random, 1_000 / parameters.transactions.thinkMs);
    clock.after(waitMs, () => this.#working && this.#begin());
  }

  stop(): void {
    this.#working = false;
  }

  /** Nothing lives for ever. */
  conclude(): void {
    let left: readonly string[] = [];
    const isOver = this.#world.pollUntil(() => {
      left = this.#world.processes.flatMap(({ node, name }) => {
        const keys = [...node.group.replica.ordered({ prefix: "life", after: null })];
        return keys.map(({ key }) => `${key} at ${name}`);
      });
      return left.length === 0;
    }, GONE_MS);
    if (!isOver) {
      this.#world.broken("lives", `still there after ${GONE_MS} ms: ${left.join(", ")}`);
    }
  }

  #begin(): void {
    const key = `life${this.#count++}`;
    const ttlMs = Math.round(logUniform(this.#random, 50, LIFE_MS_MAX));
    const groupId: Life = { key, ttlMs, writtenAtMs: this.#world.clock.nowMs() };
    this.#ask(
      (process) => {
        const operations = [{ do: "put", key, value: "1", ttlMs }] as const;
        return this.#world.serviceOf(process).transact({ conditions: [], operations });
      },
      (answer) => (answer === undefined ? this.start() : this.#follow(groupId)),
    );
  }

  /** Reads it now and then until it is gone. */
  #follow(groupId: Life): void {
    const { clock } = this.#world;
    const { key, ttlMs, writtenAtMs } = groupId;
    clock.after(this.#random.next() * 2 * (ttlMs / READS), () => {
      if (!this.#working) {
        return;
      }
      const operations = [{ do: "get", key }] as const;
      this.#ask(
        (process) => this.#world.serviceOf(process).transact({ conditions: [], operations }),
        (answer) => {
          const result = answer?.results[0];
          const ageMs = clock.nowMs() - writtenAtMs;
          if (result === undefined) {
            this.#follow(groupId);
          } else if (result.value === undefined) {
            this.#wentAfter(groupId, ageMs);
            this.start();
          } else {
            this.#isLeft(groupId, result.ttlMs ?? Number.POSITIVE_INFINITY);
            this.#follow(groupId);
          }
        },
      );
    });
  }

  #wentAfter({ key, ttlMs }: Life, ageMs: number): void {
    if (this.#isExact && ageMs < ttlMs) {
      this.#world.broken("lives", `${key} is gone after ${ageMs} of ${ttlMs} ms`, key);
    }
  }

  #isLeft({ key, ttlMs }: Life, leftMs: number): void {
    if (leftMs > ttlMs + LATE_MS) {
      this.#world.broken("lives", `${key} has ${leftMs} ms left of ${ttlMs}`, key);
    }
  }

  /** Asks whoever leads; undefined: there is no answer. */
  #ask<Answer>(
    perform: (process: SimulatedProcess) => Promise<Answer>,
    ended: (answer: Answer | undefined) => void,
  ): void {
    const slot = this.#world.leader?.slot ?? 0;
    callNode<Answer>(this.#world, {
      ...{ slot, way: this.#random.next(), perform },
      ended: (end) => ended(typeof end === "object" && "answer" in end ? end.answer : undefined),
    });
  }
}
