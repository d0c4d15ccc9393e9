/** A client that writes continuously through restarts, and records each write's outcome. */
import { expect } from "bun:test";
import { call } from "../support/call.ts";
import { waitUntil } from "../support/wait-until.ts";

const KEYS = 50;

export class Writer {
  readonly #address: () => string;
  readonly #acknowledged = new Map<string, number>();
  /** The last value that may have been written without an answer. */
  readonly #attempted = new Map<string, number>();
  #count = 0;
  #stopped = false;
  /** Odd while writes may fail. */
  #phase = 0;
  readonly #failures: string[] = [];
  readonly #ended: Promise<void>;

  constructor(address: () => string) {
    this.#address = address;
    this.#ended = this.#run();
  }

  /** Resolves when a total of `count` writes has been acknowledged. */
  async reaches(count: number): Promise<void> {
    await waitUntil(() => this.#count >= count, {
      what: `${count} acknowledged writes`,
      timeoutMs: 30_000,
    });
  }

  more(count: number): Promise<void> {
    return this.reaches(this.#count + count);
  }

  /** Writes that overlap this step may fail, because their node is down. */
  async excuse(step: () => Promise<void>): Promise<void> {
    this.#phase += 1;
    await step();
    this.#phase += 1;
  }

  /** Every write that was not excused has succeeded. */
  async stop(): Promise<void> {
    this.#stopped = true;
    await this.#ended;
    expect(this.#failures).toEqual([]);
  }

  /** Each node has the last acknowledged value of each key, or a later attempt. */
  async verify(urls: readonly string[], level = "?level=local"): Promise<void> {
    expect(this.#acknowledged.size).toBe(KEYS);
    for (const url of urls) {
      for (const [key, value] of this.#acknowledged) {
        const found = await waitUntil(
          async () => {
            const { body } = await call("GET", `${url}/kv/${key}${level}`);
            return body.value >= value ? body : undefined;
          },
          { what: `${key} = ${value} at ${url}` },
        );
        expect(found.value).toBeLessThanOrEqual(this.#attempted.get(key) ?? 0);
      }
    }
  }

  async #run(): Promise<void> {
    for (let value = 1; !this.#stopped; value++) {
      const key = `{key}${value % KEYS}`;
      this.#attempted.set(key, value);
      const phase = this.#phase;
      const failure = await this.#write(key, value);
      if (failure === undefined) {
        this.#acknowledged.set(key, value);
        this.#count += 1;
      } else if (phase % 2 === 0 && phase === this.#phase) {
        this.#failures.push(failure);
      }
    }
  }

  /** Why it failed, or undefined. */
  async #write(key: string, value: number): Promise<string | undefined> {
    try {
      const { status, text } = await call("PUT", `${this.#address()}/kv/${key}`, { value });
      return status === 200 ? undefined : text;
    } catch (error) {
      // The node is being restarted.
      await Bun.sleep(5);
      return String(error);
    }
  }
}
