/** A client that writes continuously through restarts, and records each write's outcome. */
import { expect } from "bun:test";
import { OK, Wire } from "../redis/wire.ts";
import { runCommands } from "../support/data/redis-dataset.ts";
import { call } from "../support/http/call.ts";
import { untilBody } from "../support/http/until-answer.ts";
import { backgroundPause } from "../support/runner/background-pause.ts";
import { byTier } from "../support/runner/tier.ts";
import { waitUntil } from "../support/runner/wait-until.ts";

const KEYS = 50;
/** A writer at full speed would take the CPU from the node that is restarting. */
const PAUSE_MS = byTier({ all: 60, long: 5 });

/** Writes a number, and returns why that failed, or undefined. */
type Write = (key: string, value: number) => Promise<string | undefined>;

/** Sends a plain `PUT` to the node at the URL that `url` returns. */
export function httpWrite(url: () => string): Write {
  return async (key, value) => {
    const { status, text } = await call("PUT", `${url()}/kv/${key}`, { value });
    return status === 200 ? undefined : text;
  };
}

/** Sends `SET … EX` to the node at the port that `port` returns. */
export function redisWrite(port: () => number): Write {
  return async (key, value) => {
    using wire = new Wire(port());
    const reply = await wire.ask(`SET ${key} ${value} EX 3600`);
    return reply === OK ? undefined : reply;
  };
}

/** Such a value crosses a link in many fragments. */
const LARGE = byTier({
  all: { bytes: 200_000, every: 5 },
  long: { bytes: 5_000_000, every: 50 },
});

/** Like `redisWrite`, but some writes also replace a large value. */
export function largeWrite(port: () => number): Write {
  return async (key, value) => {
    using wire = new Wire(port());
    const large = ["SET", "large", `${value}`.padEnd(LARGE.bytes, ".")];
    const replies = await wire.oneByOne([
      ...(value % LARGE.every === 0 ? [large] : []),
      `SET ${key} ${value}`,
    ]);
    return replies.find((reply) => reply !== OK);
  };
}

/** Runs a script that sets the key, and adds its value to a sorted set and a hash. */
export function scriptWrite(port: () => number): Write {
  const script = `redis.call('zadd', KEYS[2], ARGV[1], ARGV[1])
    redis.call('hincrby', KEYS[3], 'writes', 1)
    return redis.call('set', KEYS[1], ARGV[1])`;
  return async (key, value) => {
    using wire = new Wire(port());
    const keys = [key, `{${key}}values`, `{${key}}counts`];
    const reply = await wire.ask(["EVAL", script, "3", ...keys, String(value)]);
    return reply === OK ? undefined : reply;
  };
}

/** A list of all writes. It shows a lost write even if a later one has replaced the key's value. */
export class Journal {
  readonly #key: string;
  readonly #acknowledged = new Set<string>();

  constructor(key: string) {
    this.#key = key;
  }

  /** Sets the key and appends the value to the list, in one transaction. */
  writeAt(port: () => number): Write {
    return async (key, value) => {
      using wire = new Wire(port());
      const lines = ["MULTI", `SET ${key} ${value}`, `RPUSH ${this.#key} ${value}`, "EXEC"];
      const reply = (await wire.pipelined(lines)).at(-1);
      if (!reply?.startsWith(`*2\r\n${OK}:`)) return reply;
      this.#acknowledged.add(String(value));
      return undefined;
    };
  }

  /** The list has each acknowledged write once, in order. No write may be in flight. */
  async checkAt(port: number): Promise<void> {
    const [values] = (await runCommands(port, [["LRANGE", this.#key, 0, -1]])) as [string[]];
    expect(this.#acknowledged.size).toBeGreaterThan(0);
    expect(values.filter((it) => this.#acknowledged.has(it))).toEqual([...this.#acknowledged]);
  }
}

export class Writer {
  readonly #write: Write;
  readonly #prefix: string;
  readonly #acknowledged = new Map<string, number>();
  /** The last value that may have been written without an answer. */
  readonly #attempted = new Map<string, number>();
  #count = 0;
  /** Up to this count, the writer keeps its full rate even on a crowded machine. */
  #goal = 0;
  #stopped = false;
  /** Odd while writes may fail. */
  #phase = 0;
  readonly #failures: string[] = [];
  /** The current write or pause. */
  #turn: Promise<unknown> = Promise.resolve();
  readonly #ended: Promise<void>;

  constructor(write: Write, prefix = "http") {
    this.#write = write;
    this.#prefix = prefix;
    this.#ended = this.#run();
  }

  /** Asks for this many more acknowledged writes at the full rate. */
  hurry(count: number): void {
    this.#goal = this.#count + count;
  }

  /** Like `hurry`, but resolves when they are acknowledged. */
  more(count: number): Promise<void> {
    this.hurry(count);
    return this.untilCaughtUp();
  }

  async untilCaughtUp(): Promise<void> {
    await waitUntil(() => this.#count >= this.#goal, { what: `${this.#goal} acknowledged writes` });
  }

  /** Writes that overlap this step may fail, because their node is down. */
  async excuse(step: () => Promise<void>): Promise<void> {
    this.#phase += 1;
    await step();
    this.#phase += 1;
  }

  /** Runs this step while no write is in flight. */
  pause<Result>(step: () => Promise<Result>): Promise<Result> {
    const result = this.#turn.then(step);
    this.#turn = result.catch(() => {});
    return result;
  }

  /** Every write that was not excused has succeeded. */
  async stop(): Promise<void> {
    await waitUntil(() => this.#acknowledged.size === KEYS, { what: "a write to each key" });
    this.#stopped = true;
    await this.#ended;
    expect(this.#failures).toEqual([]);
  }

  /** Each node has the last acknowledged value of each key, or a later attempt. */
  async verify(urls: readonly string[]): Promise<void> {
    expect(this.#acknowledged.size).toBe(KEYS);
    for (const url of urls) {
      for (const [key, value] of this.#acknowledged) {
        const found = await untilBody(`${url}/kv/${key}`, (body) => Number(body.value) >= value);
        expect(Number(found.value)).toBeLessThanOrEqual(this.#attempted.get(key) ?? 0);
      }
    }
  }

  async #run(): Promise<void> {
    for (let value = 1; !this.#stopped; value++) {
      const key = `${this.#prefix}${value % KEYS}`;
      this.#attempted.set(key, value);
      const phase = this.#phase;
      const failure = await this.pause(() => this.#write(key, value).catch(String));
      if (failure === undefined) {
        this.#acknowledged.set(key, value);
        this.#count += 1;
      } else if (phase % 2 === 0 && phase === this.#phase) this.#failures.push(failure);
      await backgroundPause(PAUSE_MS, () => this.#count < this.#goal);
    }
  }
}
