/** The warm-up's clients. Each sends its next request as soon as it receives any data. */

import type { Socket } from "bun";
import { delay } from "#base/clock.ts";
import { KvError } from "#base/errors.ts";
import { systemClock } from "#base/scheduling/system-clock.ts";
import type { Writes } from "#core/contracts/interfaces/service.ts";
import { transactionOf } from "#core/contracts/requests/transaction.ts";

const KEYS = 6_000;
/** One in this many requests is a read. */
const READ_EVERY = 5;

/** Encodes a write, or a read if there is no value. */
type Calls = (key: string, value: string | undefined) => string;

export const HTTP_CALLS: Calls = (key, value) => {
  const target = `/kv/${key} HTTP/1.1\r\nhost: 127.0.0.1\r\n`;
  if (value === undefined) return `GET ${target}\r\n`;
  const body = `{"value":"${value}"}`;
  const headers = `content-type: application/json\r\ncontent-length: ${body.length}\r\n`;
  return `PUT ${target}${headers}\r\n${body}`;
};

/**
 * The key's last digit selects the kind of write, so that the code for TTLs and counters is warmed
 * up too.
 */
export const REDIS_CALLS: Calls = (key, value) => {
  if (value === undefined) return command("GET", key);
  if (key.endsWith("2")) return command("INCR", key);
  if (key.endsWith("0")) return command("SET", key, value, "EX", "60");
  return command("SET", key, value) + command("WAIT", "1", "10");
};

/** Resolves once the signal has aborted and every client has received its last response. */
export async function load(
  port: number,
  calls: Calls,
  clients: number,
  signal: AbortSignal,
): Promise<void> {
  const made: string[] = [];
  function next(socket: Socket): void {
    const number = Math.floor(Math.random() * KEYS);
    const reads = number % READ_EVERY === 1;
    made[number] ??= reads
      ? calls(`key-${number - 1}`, undefined)
      : calls(`key-${number}`, "x".repeat(number % 200));
    if (signal.aborted) socket.end();
    else socket.write(made[number]);
  }
  const client = async () => {
    const { promise, resolve } = Promise.withResolvers<unknown>();
    const socket = { open: next, data: next, close: resolve };
    await Bun.connect({ hostname: "127.0.0.1", port, socket });
    await promise;
  };
  await Promise.all(Array.from({ length: clients }, client));
}

/** Like `load`, but calls the service directly and only writes. */
export async function writeDirectly(
  service: Writes,
  clients: number,
  signal: AbortSignal,
): Promise<void> {
  const client = async () => {
    while (!signal.aborted) {
      const number = Math.floor(Math.random() * KEYS);
      try {
        const value = `"${"x".repeat(number % 200)}"`;
        await service.execute(transactionOf({ do: "put", key: `key-${number}`, value }));
      } catch (error) {
        // The group is not ready yet, or the machine is too busy.
        if (!(error instanceof KvError)) throw error;
        await delay(systemClock, 1);
      }
    }
  };
  await Promise.all(Array.from({ length: clients }, client));
}

function command(...words: readonly string[]): string {
  return `*${words.length}\r\n${words.map((word) => `$${word.length}\r\n${word}\r\n`).join("")}`;
}
