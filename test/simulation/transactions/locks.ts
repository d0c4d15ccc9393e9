/**
 * Locks as clients of Redis take them, by lenient transactions: one WATCHes a free lock, two race
 * for it with SET NX, it is removed, and the first sends its EXEC. At most one of the two gets the
 * lock, and then the EXEC fails, whoever has led meanwhile.
 */
import type { Condition, Operation, TransactionAnswer } from "../../../src/api/transaction.ts";
import type { Random } from "../../../src/base/random.ts";
import { createStream, logUniform } from "../draw.ts";
import { callNode } from "../world/node-call.ts";
import type { World } from "../world/world.ts";

/** Before each call: long enough for a takeover, and for a tombstone to go. */
const PAUSE_MS_MAX = 1_500;

export class Locks {
  readonly #world: World;
  readonly #random: Random;
  #working = true;

  constructor(world: World) {
    this.#world = world;
    this.#random = createStream(world.parameters.seed, "locks");
  }

  async start(): Promise<void> {
    for (let count = 0; this.#working; count++) {
      await this.#contest(`lock${count}`);
    }
  }

  stop(): void {
    this.#working = false;
  }

  async #contest(key: string): Promise<void> {
    const watched = (await this.#ask([{ do: "get", key }]))?.span;
    if (watched === undefined) {
      return;
    }
    const [one, other] = await Promise.all([this.#take(key, "1"), this.#take(key, "2")]);
    if (one && other) {
      this.#world.broken("lock", `two have got ${key}`, key);
    }
    await this.#ask([{ do: "delete", key }]);
    const unchanged = { key, exists: false, unchangedSince: watched.from };
    const executed = await this.#ask([{ do: "get", key }], [unchanged]);
    if (executed !== undefined && (one || other)) {
      this.#world.broken("lock", `${key} came and went, and WATCH has not noticed it`, key);
    }
  }

  async #take(key: string, value: string): Promise<boolean> {
    const answer = await this.#ask([
      { do: "test", key, is: "absent", guards: 1 },
      { do: "put", key, value },
    ]);
    return answer !== undefined && answer.version !== null;
  }

  /** Asks whoever leads after a pause; undefined: it was refused, or there is no answer. */
  async #ask(operations: readonly Operation[], conditions: readonly Condition[] = []) {
    const world = this.#world;
    const pauseMs = logUniform(this.#random, 1, PAUSE_MS_MAX);
    await new Promise<void>((resolve) => world.clock.after(pauseMs, resolve));
    if (!this.#working) {
      return undefined;
    }
    return new Promise<TransactionAnswer | undefined>((resolve) => {
      callNode<TransactionAnswer>(world, {
        ...{ slot: world.leader?.slot ?? 0, way: this.#random.next() },
        perform: (process) =>
          world.serviceOf(process).transact({ conditions, operations, lenient: true }),
        ended: (end) =>
          resolve(typeof end === "object" && "answer" in end ? end.answer : undefined),
      });
    });
  }
}
