/**
 * A client that writes keys or fields with a TTL and reads each until it expires. None may expire
 * early, its remaining TTL must not grow by more than LATE_MS, and all keys must eventually expire,
 * regardless of leader changes.
 */

import type { Random } from "#base/random.ts";
import type { Operation, OperationResult } from "#core/contracts/requests/operations.ts";
import { INLINE_LENGTH } from "#core/entries/collections/member-entry.ts";
import { createStream } from "#playground/simulation/draw.ts";
import type { SimulatedProcess } from "#playground/simulation/group-machine.ts";
import { call } from "../collections/workload.ts";
import { logUniform, pick, untilNextMs } from "../draw.ts";
import type { Member } from "../world/member.ts";
import { callNode } from "../world/node-call.ts";
import type { World } from "../world/world.ts";

const TTL_MS_MAX = 2_000;
/** An election can extend a TTL by this much, because the group clock is stored once a second. */
const LATE_MS = 2_000;
/** All keys must be gone this long after the last write, even if the leader's clock is slow. */
const GONE_MS = 20_000;
/** The average number of reads of a key during its TTL. */
const READS = 3;
/** Besides keys, some runs use the fields of packed hashes, or those of large ones. */
const FIELDS = [[], [], [], ["f"], ["f".repeat(INLINE_LENGTH + 1)]];

interface ExpiringKey {
  readonly key: string;
  readonly ttlMs: number;
  readonly writtenAtMs: number;
}

/** The clients of this run. */
export function expiringClientsOf(world: World): ExpiringKeys[] {
  const fields = pick(createStream(world.parameters.seed, "lives of fields"), FIELDS);
  return ["", ...fields].map((field) => new ExpiringKeys(world, field));
}

export class ExpiringKeys {
  readonly #world: World;
  readonly #random: Random;
  /** True if no clock jumps or drifts, so that expiry times can be checked. */
  readonly #isExact: boolean;
  /** Empty if it uses keys. */
  readonly #field: string;
  #count = 0;
  #working = true;

  constructor(world: World, field: string) {
    const { seed, clockDrift, rates } = world.parameters;
    this.#world = world;
    this.#random = createStream(seed, field === "" ? "lives" : "expiring fields");
    this.#field = field;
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

  /** Checks that all keys eventually expire. */
  conclude(): void {
    let left: readonly string[] = [];
    const isOver = this.#world.pollUntil(() => {
      left = this.#world.processes.flatMap(({ node, name }) => {
        const keys = [...node.group.replica.walk({ prefix: this.#prefix, after: null })];
        return keys.map(({ key }) => `${key} at ${name}`);
      });
      return left.length === 0;
    }, GONE_MS);
    if (!isOver) {
      this.#world.broken("expiry", `not expired after ${GONE_MS} ms: ${left.join(", ")}`);
    }
  }

  /** fresh-reads.ts reads the keys that expire themselves. */
  get #prefix(): string {
    return this.#field === "" ? "life" : "fields-of-life";
  }

  #begin(): void {
    const key = `${this.#prefix}${this.#count++}`;
    const ttlMs = Math.round(logUniform(this.#random, 50, TTL_MS_MAX));
    const written: ExpiringKey = { key, ttlMs, writtenAtMs: this.#world.trueMs };
    this.#ask(
      (process) => {
        const operations: Operation[] = [
          this.#field === ""
            ? { do: "put", key, value: "1", ttlMs }
            : call("HSETEX", key, "PX", `${ttlMs}`, "FIELDS", "1", this.#field, "1"),
        ];
        return this.#world.serviceOf(process).execute({ conditions: [], operations });
      },
      (answer) => (answer === undefined ? this.start() : this.#follow(written)),
    );
  }

  /** Reads the key at random intervals until it has expired. */
  #follow(written: ExpiringKey): void {
    const { clock } = this.#world;
    const { key, ttlMs, writtenAtMs } = written;
    clock.after(this.#random.next() * 2 * (ttlMs / READS), () => {
      if (!this.#working) {
        return;
      }
      const field = this.#field;
      const operations: Operation[] =
        field === ""
          ? [{ do: "get", key }]
          : [call("HPTTL", key, "FIELDS", "1", field), call("HVALS", key)];
      this.#ask(
        (process) => this.#world.serviceOf(process).execute({ conditions: [], operations }),
        (answer) => {
          const result = answer && (field ? this.#asKey(key, answer.results) : answer.results[0]);
          const ageMs = this.#world.trueMs - writtenAtMs;
          if (result === undefined) {
            this.#follow(written);
          } else if (result.value === undefined) {
            this.#checkExpiredAfter(written, ageMs);
            this.start();
          } else {
            this.#checkRemaining(written, result.ttlMs ?? Number.POSITIVE_INFINITY);
            this.#follow(written);
          }
        },
      );
    });
  }

  /** Both commands must agree on whether the field exists. */
  #asKey(
    key: string,
    [ttl, values]: readonly OperationResult[],
  ): Pick<OperationResult, "value" | "ttlMs"> {
    const ttlMs = Number(ttl?.value?.split(":")[1]);
    const isShown = values?.value !== "*0\r\n";
    if (isShown !== ttlMs >= 0) {
      this.#world.broken("expiry", `${key} has ${values?.value} with a TTL of ${ttlMs} ms`, key);
    }
    return isShown ? { value: "1", ttlMs } : { value: undefined };
  }

  #checkExpiredAfter({ key, ttlMs, writtenAtMs }: ExpiringKey, ageMs: number): void {
    if (this.#isExact && ageMs < ttlMs && writtenAtMs > this.#world.wrongClockTrustedAtMs) {
      this.#world.broken(
        "expiry",
        `${key} expired after ${ageMs} ms, but its TTL is ${ttlMs} ms`,
        key,
      );
    }
  }

  #checkRemaining({ key, ttlMs }: ExpiringKey, leftMs: number): void {
    if (leftMs > ttlMs + LATE_MS) {
      this.#world.broken("expiry", `${key} has ${leftMs} ms left, but its TTL is ${ttlMs} ms`, key);
    }
  }

  /** Sends a request to the leader. `ended` receives undefined if the request fails. */
  #ask<Answer>(
    perform: (process: SimulatedProcess) => Promise<Answer>,
    ended: (answer: Answer | undefined) => void,
  ): void {
    const slot = this.#world.leader?.slot ?? 0;
    callNode<Answer, Member>(this.#world, {
      slot,
      latency: this.#random.next(),
      perform,
      ended: (end) => ended(typeof end === "object" && "answer" in end ? end.answer : undefined),
    });
  }
}
