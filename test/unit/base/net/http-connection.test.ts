/** What one connection writes to its socket, and which responses it trusts. */
import { expect, onTestFinished, test } from "bun:test";
import { once } from "node:events";
import { createServer, type Socket } from "node:net";
import { connectTo } from "#base/net/dial.ts";
import { HttpConnection } from "#base/net/http-connection.ts";
import { listenLocally } from "../../../support/stand-ins/local-server.ts";

const GET = { method: "GET", path: "/" };
const OK = "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok";
/** Longer than a test may take, so that no result below can come from a timeout. */
const TIMEOUT_MS = 600_000;

/** Connects to a server that calls `answer` whenever bytes arrive. */
async function connectToServer(answer: (socket: Socket, received: string) => unknown) {
  const seen = { received: "", connections: 0 };
  const accepted = Promise.withResolvers<Socket>();
  const server = createServer((socket) => {
    seen.connections += 1;
    accepted.resolve(socket);
    socket.on("error", () => {});
    socket.on("data", (bytes) => {
      seen.received += bytes.toString("latin1");
      answer(socket, seen.received);
    });
  });
  const url = `http://127.0.0.1:${await listenLocally(server)}`;
  const near = await connectTo(url, new AbortController().signal);
  const connection = new HttpConnection(near, url);
  onTestFinished(() => {
    connection.close();
    server.close();
  });
  return { url, connection, seen, near, far: await accepted.promise };
}

test.each(["GET", "PUT", "DELETE", "POST"])(
  "a %s that meets a reset is not resent",
  async (method) => {
    const { connection, seen } = await connectToServer((socket, received) =>
      received.includes("/second") ? socket.resetAndDestroy() : socket.write(OK),
    );
    expect(await connection.exchange(GET, TIMEOUT_MS)).toMatchObject({ body: "ok" });
    const second = { method, path: "/second" };
    expect(await connection.exchange(second, TIMEOUT_MS)).toEqual({ kind: "lost" });
    expect(await connection.exchange(second, TIMEOUT_MS)).toEqual({ kind: "unsent" });
    expect([seen.received.match(/second/g)?.length, seen.connections]).toEqual([1, 1]);
  },
);

test.each([
  ["closes", (far: Socket) => far.end()],
  ["sends a response that nobody asked for", (far: Socket) => far.write(OK)],
])("a request is unsent after the server of an idle connection %s", async (_, disturb) => {
  const { connection, seen, near, far } = await connectToServer((socket) => socket.write(OK));
  await connection.exchange(GET, TIMEOUT_MS);
  const { received } = seen;
  disturb(far);
  await once(near, "close");
  expect(await connection.exchange(GET, TIMEOUT_MS)).toEqual({ kind: "unsent" });
  expect(seen.received).toBe(received);
});

test("a request with a line break in a header is unsent", async () => {
  const { connection, seen, far } = await connectToServer(() => {});
  const request = { ...GET, headers: { name: "one\r\nother: two" } };
  expect(await connection.exchange(request, TIMEOUT_MS)).toEqual({ kind: "unsent" });
  await once(far, "close");
  expect(seen.received).toBe("");
});

test.each([
  ["is cut off", OK.slice(0, -1)],
  ["lacks its last chunk", "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nok\r\n"],
  ["has no length, and so may be cut off", "HTTP/1.1 200 OK\r\n\r\nok"],
  ["switches protocols", "HTTP/1.1 101 X\r\nUpgrade: x\r\nConnection: Upgrade\r\n\r\n"],
])("a request is lost if its response %s", async (_, response) => {
  const { connection } = await connectToServer((socket) => socket.end(response));
  expect(await connection.exchange(GET, TIMEOUT_MS)).toEqual({ kind: "lost" });
});

test("a whole response counts, even if the server closes right after it", async () => {
  const { connection } = await connectToServer((socket) => socket.end(OK));
  expect(await connection.exchange(GET, TIMEOUT_MS)).toMatchObject({ status: 200, body: "ok" });
});

test("a second response to one request never answers the next", async () => {
  const surplus = OK.replace("ok", "no");
  const { connection } = await connectToServer((socket) => socket.write(OK + surplus));
  await connection.exchange(GET, TIMEOUT_MS);
  expect(await connection.exchange(GET, TIMEOUT_MS)).toEqual({ kind: "unsent" });
});

test("the path, the headers and the body arrive byte for byte", async () => {
  const { connection, seen } = await connectToServer(
    (socket, received) => received.endsWith('"') && socket.write(OK),
  );
  const request = { method: "PUT", path: "/a/../b#c", headers: { tag: "\xe9" }, body: '"é"' };
  await connection.exchange(request, TIMEOUT_MS);
  expect(seen.received).toStartWith("PUT /a/../b#c HTTP/1.1\r\n");
  expect(seen.received).toContain("\r\ntag: \xe9\r\n");
  expect(seen.received).toEndWith('\r\ncontent-length: 4\r\n\r\n"\xc3\xa9"');
});

test("HTTP_PROXY is ignored, and an idle connection lets a process exit", async () => {
  const { url } = await connectToServer((socket) => socket.write(OK));
  const proxy = await connectToServer((socket) => socket.end());
  const script = `
    import { connectTo } from "#base/net/dial.ts";
    import { HttpConnection } from "#base/net/http-connection.ts";
    const socket = await connectTo("${url}", new AbortController().signal);
    const connection = new HttpConnection(socket.unref(), "${url}");
    console.log((await connection.exchange(${JSON.stringify(GET)}, ${TIMEOUT_MS})).body);`;
  const env = { HTTP_PROXY: proxy.url, http_proxy: proxy.url, NODE_USE_ENV_PROXY: "1" };
  await using child = Bun.spawn([process.execPath, "-e", script], { env });
  expect([await child.stdout.text(), await child.exited]).toEqual(["ok\n", 0]);
  expect(proxy.seen.received).toBe("");
});
