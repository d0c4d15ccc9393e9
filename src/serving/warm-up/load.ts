/** The clients of a warm-up: each sends its next call as soon as anything has come back. */
import type { Socket } from "bun";
import { requestTo } from "../../base/http-connection.ts";

const CLIENTS = 16;
const KEYS = 4_096;
/** One call of so many reads. */
const READ_EVERY = 5;

/** The bytes of a write, or without a value of a read. */
type Calls = (key: string, value: string | undefined) => string | Uint8Array;

export const HTTP_CALLS: Calls = (key, value) => {
  const call =
    value === undefined ? { method: "GET" } : { method: "PUT", body: `{"value":"${value}"}` };
  return requestTo("http://127.0.0.1", { ...call, path: `/kv/${key}`, headers: [] });
};

export const REDIS_CALLS: Calls = (key, value) =>
  value === undefined
    ? command("GET", key)
    : command("SET", key, value) + command("WAIT", "1", "10");

/** Resolves when the signal has ended and each client has had its last answer. */
export async function load(port: number, calls: Calls, signal: AbortSignal): Promise<void> {
  const made: ReturnType<Calls>[] = [];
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
  await Promise.all(Array.from({ length: CLIENTS }, client));
}

function command(...words: readonly string[]): string {
  return `*${words.length}\r\n${words.map((word) => `$${word.length}\r\n${word}\r\n`).join("")}`;
}
