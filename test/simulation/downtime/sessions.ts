/**
 * Keys with TTLs of up to two hours, each written with an idempotency key. No node may show one as
 * expired before its time, or show one that expired during an outage. No outage may evict the
 * idempotency keys.
 */
import type { Random } from "../../../src/base/random.ts";
import { recordKeyOf } from "../../../src/engine/request-record.ts";
import { logUniform } from "../draw.ts";
import type { SimulatedProcess } from "../world/member.ts";
import { callNode } from "../world/node-call.ts";
import { readShown, type World } from "../world/world.ts";
import { HOUR_MS, WRONG_CLOCK } from "./outage.ts";

/** How much time the group clock may lose in the elections around an outage. */
const LATE_MS = 30_000;

interface Session {
  readonly key: string;
  readonly ttlMs: number;
  /** The true time at which the request was sent. */
  readonly sentMs: number;
  /** `World.skippedMs` at that time. */
  readonly skippedMs: number;
}

export class Sessions {
  readonly #world: World;
  readonly #random: Random;
  /** Those that were acknowledged. */
  readonly #sessions: Session[] = [];
  #count = 0;

  constructor(world: World, random: Random) {
    this.#world = world;
    this.#random = random;
  }

  /** Writes a session at the leader, and waits for the response. */
  write(): void {
    const world = this.#world;
    const key = `session${this.#count++}`;
    const ttlMs = Math.round(logUniform(this.#random, 10_000, 2 * HOUR_MS));
    const session = { key, ttlMs, sentMs: world.trueMs, skippedMs: world.skippedMs };
    const operations = [{ do: "put", key, value: "1", ttlMs }] as const;
    const once = { idempotencyKey: key, fingerprint: key };
    let hasEnded = false;
    callNode(world, {
      ...{ slot: world.leader?.slot ?? 0, latency: this.#random.next() },
      perform: (process) => world.serviceOf(process).execute({ conditions: [], operations, once }),
      ended: (end) => {
        hasEnded = true;
        if (typeof end === "object" && "answer" in end) this.#sessions.push(session);
      },
    });
    world.runUntil(() => hasEnded, Number.POSITIVE_INFINITY);
  }

  /** Checks what a node shows. Call it after each of its steps. */
  look({ node, service, name }: SimulatedProcess): void {
    const world = this.#world;
    const { replica } = node.group;
    const mayBeLate = world.events.has(WRONG_CLOCK) || world.events.has("clock.unconfirmed");
    for (const { key, ttlMs, sentMs, skippedMs } of this.#sessions) {
      const held = replica.get(key);
      const shown = readShown(service, key);
      const isWhole = node.group.leader !== undefined || !node.group.follower.core.catchingUp;
      const ageMs = Math.round(world.trueMs - sentMs);
      if (shown !== "refused" && shown?.value !== undefined) {
        if (!mayBeLate && world.skippedMs - skippedMs > ttlMs + LATE_MS) {
          world.broken("downtime", `${name} shows ${key} after ${ageMs} of ${ttlMs} ms`, key);
        }
      } else if (shown !== "refused" && held !== undefined && isWhole && ageMs < ttlMs) {
        world.broken("downtime", `${key} expired at ${name} after ${ageMs} of ${ttlMs} ms`, key);
      }
      const record = replica.get(recordKeyOf(key));
      if (record !== undefined && record.value === undefined) {
        world.broken("once", `${name} has evicted the idempotency key of ${key}`, key);
      }
    }
  }
}
