/** Streamed responses from real servers. */
import { describe, expect, onTestFinished, test } from "bun:test";
import { createServer, type Server } from "node:net";
import { streamFrom } from "#base/net/http-stream.ts";
import { waitUntil } from "../../../support/runner/wait-until.ts";
import { listenLocally } from "../../../support/stand-ins/local-server.ts";

const GET = { method: "GET", path: "/" };
const HEAD = "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n";

/** Starts a server that writes these pieces in order, wherever they split the response. */
async function answering(pieces: readonly string[]): Promise<string> {
  const server: Server = createServer(async (socket) => {
    socket.on("error", () => {});
    for (const piece of pieces) {
      await new Promise((resolve) => socket.write(piece, resolve));
      await new Promise((resolve) => setImmediate(resolve));
    }
    socket.end();
  });
  onTestFinished(() => void server.close());
  return `http://127.0.0.1:${await listenLocally(server)}`;
}

async function textFrom(url: string): Promise<string> {
  let text = "";
  for await (const bytes of streamFrom(url, GET, new AbortController().signal)) text += bytes;
  return text;
}

describe("a streamed response", () => {
  const whole = `${HEAD}5\r\nhello\r\na;x=y\r\n, world\r\n!\r\n0\r\n\r\n`;

  test("is the same however it is split", async () => {
    const cuts = [[whole], [...whole], whole.split(/(?<=\r)/), whole.split(/(?<=\n)/)];
    for (const pieces of cuts) {
      expect(await textFrom(await answering(pieces))).toBe("hello, world\r\n!");
    }
  });

  test.each([
    ["is truncated", [whole.slice(0, -10)]],
    ["has a chunk without a length", [`${HEAD}\r\n`]],
    ["has another status", ["HTTP/1.1 404 Not Found\r\nContent-Length: 0\r\n\r\n"]],
  ])("that %s is an error", async (_how, pieces) => {
    const url = await answering(pieces);
    await expect(textFrom(url)).rejects.toThrow(/stream/);
  });

  test("reaches a slow reader whole, although the server has closed long before", async () => {
    const chunks = `400\r\n${"x".repeat(1_024)}\r\n`.repeat(300);
    const url = await answering([HEAD, chunks, chunks, "0\r\n\r\n"]);
    let bytes = 0;
    for await (const { length } of streamFrom(url, GET, new AbortController().signal)) {
      bytes += length;
      await Bun.sleep(5);
    }
    expect(bytes).toBe(600 * 1_024);
  });

  test("waits for a slow reader, and is closed when the reader stops", async () => {
    let [sent, isClosed] = [0, false];
    const chunk = new Uint8Array(1024 * 1024);
    const server = Bun.serve({
      hostname: "127.0.0.1",
      port: 0,
      idleTimeout: 0,
      fetch: () =>
        new Response(
          new ReadableStream({
            async pull(controller) {
              await new Promise((resolve) => setImmediate(resolve));
              sent += 1;
              controller.enqueue(chunk);
            },
            cancel() {
              isClosed = true;
            },
          }),
        ),
    });
    onTestFinished(() => void server.stop());
    const end = new AbortController();
    const stream = streamFrom(`http://127.0.0.1:${server.port}`, GET, end.signal);
    expect((await stream.next()).done).toBe(false);
    let before = -1;
    await waitUntil(
      () => {
        const stands = sent === before;
        before = sent;
        return stands;
      },
      { what: "the server to wait" },
    );
    expect(sent).toBeLessThan(64);
    end.abort();
    await waitUntil(() => isClosed, { what: "the server to notice" });
  });
});
