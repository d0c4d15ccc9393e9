/** Requests are never sent twice. Each one is answered, certainly unsent, or lost. */
import { afterEach, describe, expect, onTestFinished, test } from "bun:test";
import type { Socket, TCPSocketListener } from "bun";
import { DIALS_MAX } from "#base/net/dial.ts";
import { HttpPool } from "#base/net/http-pool.ts";
import { openBlackHole } from "../../../support/faults/black-hole.ts";
import { hasLinux } from "../../../support/runner/needs.ts";
import { waitUntil } from "../../../support/runner/wait-until.ts";

const REQUEST = { method: "GET", path: "/" };
const OK = "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok";

const pools: HttpPool[] = [];

afterEach(() => {
  for (const pool of pools.splice(0)) pool.close();
});

/** Starts a minimal server that passes each request's socket and number to the test. */
function serve(answer: (socket: Socket<unknown>, request: number) => void) {
  const server = { requests: 0, connections: 0, stop: () => listener.stop(true) };
  const listener: TCPSocketListener<unknown> = Bun.listen({
    hostname: "127.0.0.1",
    port: 0,
    socket: {
      open() {
        server.connections += 1;
      },
      data(socket, bytes) {
        for (const _ of bytes.toString().matchAll(/\r\n\r\n/g)) answer(socket, ++server.requests);
      },
    },
  });
  onTestFinished(server.stop);
  const pool = new HttpPool();
  pools.push(pool);
  const address = `http://127.0.0.1:${listener.port}`;
  return { server, ask: (timeoutMs = 2_000) => pool.exchange(address, REQUEST, timeoutMs) };
}

describe("a request to another node", () => {
  test("is answered, and consecutive requests share one connection", async () => {
    const { server, ask } = serve((socket) => void socket.write(OK));
    for (let request = 0; request < 5; request++) {
      expect(await ask()).toMatchObject({ kind: "answer", status: 200, body: "ok" });
    }
    expect([server.requests, server.connections]).toEqual([5, 1]);
  });

  test("gets its own connection when sent concurrently, and the connection is kept", async () => {
    const waiting: Socket<unknown>[] = [];
    const { server, ask } = serve((socket) => void waiting.push(socket));
    const asked = [ask(), ask(), ask()];
    await waitUntil(() => waiting.length === 3, { what: "three requests" });
    for (const socket of waiting.splice(0)) socket.write(OK);
    expect((await Promise.all(asked)).map(({ kind }) => kind)).toEqual(Array(3).fill("answer"));
    const again = [ask(), ask(), ask()];
    await waitUntil(() => waiting.length === 3, { what: "three more" });
    for (const socket of waiting) socket.write(OK);
    await Promise.all(again);
    expect(server.connections).toBe(3);
  });

  test("is unsent if nothing is listening", async () => {
    const { server, ask } = serve(() => {});
    server.stop();
    expect(await ask()).toEqual({ kind: "unsent" });
  });

  test("is lost, and not sent again, when a reused connection closes", async () => {
    const { server, ask } = serve((socket, request) => {
      if (request === 1) socket.write(OK);
      else socket.end();
    });
    expect(await ask()).toMatchObject({ kind: "answer" });
    expect(await ask()).toEqual({ kind: "lost" });
    expect([server.requests, server.connections]).toEqual([2, 1]);
    const { requests } = server;
    expect(await ask()).toEqual({ kind: "lost" });
    expect(server.requests).toBe(requests + 1);
  });

  test("is lost when it times out, and its connection is not reused", async () => {
    const { server, ask } = serve((socket, request) => {
      if (request > 1) socket.write(OK);
    });
    expect(await ask(50)).toEqual({ kind: "lost" });
    expect(await ask()).toMatchObject({ kind: "answer" });
    expect(server.connections).toBe(2);
  });

  test("gets its response however the response is split", async () => {
    const body = "é".repeat(40_000);
    const head = `HTTP/1.1 503 Unavailable\r\ncontent-length:${Buffer.byteLength(body)}\r\n\r\n`;
    const bytes = Buffer.from(head + body);
    const sendInPieces = async (socket: Socket<unknown>) => {
      const cuts = [0, 5, 40, 70, 71, 30_000, bytes.length];
      for (const [index, from] of cuts.slice(0, -1).entries()) {
        socket.write(bytes.subarray(from, cuts[index + 1]));
        await Bun.sleep(1);
      }
    };
    const { ask } = serve((socket) => void sendInPieces(socket));
    expect(await ask()).toMatchObject({ kind: "answer", status: 503, body });
  });

  test("is lost if the response is not a valid one from a node", async () => {
    for (const rubbish of [
      "SSH-2.0-OpenSSH_9\r\n\r\n",
      "HTTP/1.1 200 OK\r\ntransfer-encoding: chunked\r\n\r\nno length\r\n\r\n",
      "HTTP/1.1 100 Continue\r\n\r\n",
    ]) {
      const { ask } = serve((socket) => void socket.write(rubbish));
      expect(await ask(500)).toEqual({ kind: "lost" });
    }
  });

  test("does not reuse a connection that the other end is about to close", async () => {
    const { server, ask } = serve((socket) => {
      socket.write(OK.replace("\r\n\r\n", "\r\nConnection: close\r\n\r\n"));
    });
    expect(await ask()).toMatchObject({ kind: "answer", body: "ok" });
    expect(await ask()).toMatchObject({ kind: "answer", body: "ok" });
    expect(server.connections).toBe(2);
  });

  test("queues behind many others, and is unsent if it times out in the queue", async () => {
    const waiting: Socket<unknown>[] = [];
    const { server, ask } = serve((socket) => void waiting.push(socket));
    const first = Array.from({ length: 128 }, () => ask());
    await waitUntil(() => waiting.length === 128, { what: "128 requests" });
    expect(await ask(50)).toEqual({ kind: "unsent" });
    const behind = ask();
    waiting[0]!.write(OK);
    await waitUntil(() => waiting.length === 129, { what: "the queued request" });
    for (const socket of waiting.slice(1)) socket.write(OK);
    await Promise.all([...first, behind]);
    expect(server.connections).toBe(128);
  });
});

describe.if(hasLinux("/proc"))("a node whose network drops packets", () => {
  test("gets few connection attempts at a time, and none remains after a timeout", async () => {
    const hole = await openBlackHole();
    /** Sends 100 requests, and resolves to the most connection attempts seen until they end. */
    const mostAttempts = async (pool: HttpPool) => {
      const ask = () => pool.exchange(hole.address, REQUEST, 300);
      const asked = Promise.all(Array.from({ length: 100 }, ask));
      let most = 0;
      const watch = setInterval(() => {
        most = Math.max(most, hole.halfOpen());
      }, 10);
      const answers = await asked.finally(() => clearInterval(watch));
      expect(new Set(answers.map(({ kind }) => kind))).toEqual(new Set(["unsent"]));
      await waitUntil(() => hole.halfOpen() === 0, { what: "all connects to end" });
      return most;
    };
    // On a busy machine, the attempts can time out before they are seen.
    const { pool, most } = await waitUntil(
      async () => {
        const pool = new HttpPool();
        pools.push(pool);
        const most = await mostAttempts(pool);
        return most > 0 ? { pool, most } : undefined;
      },
      { what: "a connection attempt" },
    );
    expect(most).toBeLessThanOrEqual(DIALS_MAX);
    expect(await mostAttempts(pool)).toBeLessThanOrEqual(1);
    hole.close();
  });
});
