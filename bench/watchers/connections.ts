/** Watchers as raw connections. Parsing their events would take CPU time from the nodes. */
import type { Socket } from "bun";
import { toTarget } from "../load/load.ts";
import { BenchError } from "../runner/bench-error.ts";

const WAIT_MS_MAX = 30_000;

/**
 * Resolves when all watchers have caught up. With `expectChanges`, disposing of them throws
 * BenchError unless each has received a change.
 */
export async function connectWatchers(
  node: string,
  prefix: string,
  count: number,
  expectChanges: boolean,
): Promise<AsyncDisposable> {
  const caughtUp = new Set<Socket>();
  const notified = new Set<Socket>();
  const data = (socket: Socket, chunk: Buffer) => {
    if (!caughtUp.has(socket) && chunk.includes("event: caught-up")) caughtUp.add(socket);
    if (!notified.has(socket) && chunk.includes("event: put")) notified.add(socket);
  };
  const waitForAll = async (sockets: Set<Socket>, what: string) => {
    const deadline = performance.now() + WAIT_MS_MAX;
    while (sockets.size < count && performance.now() < deadline) await Bun.sleep(20);
    if (sockets.size < count) throw new BenchError(`${count - sockets.size} watchers ${what}.`);
  };
  await using stack = new AsyncDisposableStack();
  const path = `/watch?after=now&prefix=${encodeURIComponent(prefix)}`;
  for (let index = 0; index < count; index++) {
    const socket = await Bun.connect({ ...toTarget(node), socket: { data } });
    stack.defer(() => socket.terminate());
    socket.write(`GET ${path} HTTP/1.1\r\nHost: ${new URL(node).host}\r\n\r\n`);
  }
  await waitForAll(caughtUp, "did not catch up");
  if (expectChanges) stack.defer(() => waitForAll(notified, "received no change"));
  return stack.move();
}
