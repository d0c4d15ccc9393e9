/**
 * Enters the states of states.ts in a fleet whose release keeps changing. A real Redis runs the
 * same commands and never stops, so it has the data that the fleet must have.
 */
import { expect } from "bun:test";
import { type Line, Wire } from "../redis/wire.ts";
import { type DumpedKey, dumpServer } from "../support/data/redis-dataset.ts";
import { untilStatus } from "../support/http/until-answer.ts";
import { untilReplicated } from "../support/http/until-replicated.ts";
import { type Server, start } from "../support/processes/beside-files.ts";
import { REFERENCES } from "../support/processes/references.ts";
import { newDirectory } from "./deployments.ts";
import type { Fleet, Place } from "./fleet.ts";
import type { Release } from "./releases.ts";
import { STATES } from "./states.ts";

/** Redis gets no samples, which have checks of their own. */
const SAMPLE_DATABASES = [0, 2];
const SAMPLE_LIBRARY = "#!lua name=get_sample";

/** Nodes keep expiry times by their group clock, and compare it with the wall clock at a start. */
const CLOCK_ERROR_MS = 5_000;
/** Redis and the fleet each read their own clock when they deliver a stream's entry. */
const DELIVERY_ERROR_MS = 60_000;

export class Stages implements AsyncDisposable {
  readonly #redis: Server;
  #count = 0;

  private constructor(redis: Server) {
    this.#redis = redis;
  }

  static async start(): Promise<Stages> {
    const { program } = REFERENCES["Redis 7.4"];
    return new Stages(await start(newDirectory(), ["--save", ""], { program }));
  }

  /** Enters every state once more. */
  async write(fleet: Fleet, release: Release): Promise<void> {
    const entry = await fleet.entry();
    const number = this.#count++;
    for (const [name, state] of Object.entries(STATES)) {
      const write = async (database: number, lines: readonly Line[]) => {
        using node = new Wire(entry.redisPort);
        using redis = new Wire(this.#redis.port);
        const all = [`SELECT ${database}`, ...lines];
        const expected = await redis.pipelined(all);
        const errors = expected.filter((reply) => reply.startsWith("-"));
        expect(errors, name).toEqual([]);
        expect(await node.pipelined(all), `${name}, in stage ${number}`).toEqual(expected);
      };
      await state.enter({ number, release, fleet, entry, write });
    }
  }

  /** The fleet has exactly Redis's data. */
  async check(fleet: Fleet): Promise<void> {
    const entry = await fleet.entry();
    if (fleet.isPartitioned) await untilReplicated(fleet.replicas);
    const { keys, libraries } = await dumpServer(entry.redisPort, {}, (database) => {
      if (SAMPLE_DATABASES.includes(database)) return Promise.resolve([]);
      return fleet.isPartitioned ? keysAt(entry, database) : undefined;
    });
    const expected = await dumpServer(this.#redis.port);
    const when = `after stage ${this.#count - 1}`;
    expect(Object.keys(keys), when).toEqual(Object.keys(expected.keys));
    for (const [name, key] of Object.entries(expected.keys)) {
      expect(keys[name], `${name}, ${when}`).toEqual(withErrors(key));
    }
    const own = libraries.filter((source) => !source.startsWith(SAMPLE_LIBRARY));
    expect(own, when).toEqual(expected.libraries);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#redis[Symbol.asyncDispose]();
  }
}

/** A page that passes over many flushed keys ends early, and may be empty. */
async function keysAt({ url }: Place, database: number): Promise<string[]> {
  const items: { key: string; keyBase64?: string }[] = [];
  const query = new URLSearchParams({ db: String(database), limit: "1000" });
  for (;;) {
    const { body } = await untilStatus(200, "GET", `${url}/kv?${query}`);
    items.push(...body.items);
    if (body.next === null) break;
    query.set("after", body.next);
  }
  return items.map(({ key, keyBase64 }) =>
    (keyBase64 === undefined ? Buffer.from(key) : Buffer.from(keyBase64, "base64")).toString(
      "latin1",
    ),
  );
}

export function withErrors({ type, expiresAtMs, value }: DumpedKey, errorMs = CLOCK_ERROR_MS) {
  const errorsMs: Record<string, number> = { hash: errorMs, stream: errorMs + DELIVERY_ERROR_MS };
  return { type, expiresAtMs: near(expiresAtMs, errorMs), value: near(value, errorsMs[type] ?? 0) };
}

declare module "bun:test" {
  interface AsymmetricMatchers {
    toBeNear(expected: number, error: number): unknown;
  }
}

// `closeTo` takes only a whole number of digits, which would turn an error of 120 s into 50 s.
expect.extend({
  toBeNear: (actual: unknown, expected: number, error: number) => ({
    pass: typeof actual === "number" && Math.abs(actual - expected) < error,
    message: () => `expected ${actual} to be within ${error} of ${expected}`,
  }),
});

/** Replaces each Unix time in the value with a matcher. */
// biome-ignore lint/suspicious/noExplicitAny: a matcher stands for a value of any type.
function near(value: unknown, errorMs: number): any {
  if (errorMs === 0) return value;
  if (Array.isArray(value)) return value.map((item) => near(item, errorMs));
  if (typeof value === "object" && value !== null) {
    return Object.fromEntries(Object.entries(value).map(([name, it]) => [name, near(it, errorMs)]));
  }
  const isTime = typeof value === "number" && value > 1e12;
  return isTime ? expect.toBeNear(value, errorMs) : value;
}
