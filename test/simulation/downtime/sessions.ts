/**
 * Keys with long TTLs, each written with an idempotency key. No node may show one as
 * expired before its time, or show one that expired during an outage. No outage may evict the
 * idempotency keys.
 */
import { recordKeyOf } from "#core/engine/once/request-record.ts";
import type { SimulatedProcess } from "#playground/simulation/group-machine.ts";
import { callNode } from "../world/node-call.ts";
import { readShown, type World } from "../world/world.ts";
import { keptErrorMs, WRONG_CLOCK } from "./outage.ts";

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

/** Checks every node after each of its steps, until it is disposed of. */
export class Sessions implements Disposable {
  readonly #world: World;
  /** Those that were acknowledged. */
  readonly #sessions: Session[] = [];

  constructor(world: World) {
    this.#world = world;
    world.observers.push(this.#look);
  }

  [Symbol.dispose](): void {
    const { observers } = this.#world;
    observers.splice(observers.indexOf(this.#look), 1);
  }

  /** Writes a session at the leader, and waits for the response. */
  write(ttlMs: number): void {
    const world = this.#world;
    const key = `session${Math.floor(world.clock.nowMs() * 10)}`;
    const session = { key, ttlMs, sentMs: world.trueMs, skippedMs: world.skippedMs };
    const operations = [{ do: "put", key, value: "1", ttlMs }] as const;
    const once = { idempotencyKey: key, fingerprint: key };
    let hasEnded = false;
    callNode(world, {
      slot: world.leader?.slot ?? 0,
      latency: 0.5,
      perform: (process) => world.serviceOf(process).execute({ conditions: [], operations, once }),
      ended: (end) => {
        hasEnded = true;
        if (typeof end === "object" && "answer" in end) this.#sessions.push(session);
      },
    });
    world.runUntil(() => hasEnded, Number.POSITIVE_INFINITY);
  }

  readonly #look = ({ node, service, name }: SimulatedProcess): void => {
    const world = this.#world;
    const { replica } = node.group;
    const mayBeLate = world.events.has(WRONG_CLOCK) || world.events.has("clock.unconfirmed");
    for (const { key, ttlMs, sentMs, skippedMs } of this.#sessions) {
      const held = replica.get(key);
      const shown = readShown(service, key);
      const isWhole = node.group.leader !== undefined || !node.group.follower.core.catchingUp;
      const ageMs = Math.round(world.trueMs - sentMs);
      const mustExist = ageMs < ttlMs && sentMs > world.wrongClockTrustedAtMs;
      if (shown !== "refused" && shown?.value !== undefined) {
        const overdueMs = world.skippedMs - skippedMs - ttlMs - LATE_MS;
        if (!mayBeLate && overdueMs > 0 && overdueMs > keptErrorMs(world)) {
          world.broken("downtime", `${name} shows ${key} after ${ageMs} of ${ttlMs} ms`, key);
        }
      } else if (shown !== "refused" && held !== undefined && isWhole && mustExist) {
        world.broken("downtime", `${key} expired at ${name} after ${ageMs} of ${ttlMs} ms`, key);
      }
      const record = replica.get(recordKeyOf(key));
      if (record !== undefined && record.value === undefined) {
        world.broken("once", `${name} has evicted the idempotency key of ${key}`, key);
      }
    }
  };
}
