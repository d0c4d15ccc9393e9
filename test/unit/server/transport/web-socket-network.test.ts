/** The WebSocket network on real servers, including input that only this network can receive. */

import { afterAll, describe, expect, test } from "bun:test";
import { connect } from "node:net";
import type { ServerWebSocket } from "bun";
import { PEER_PATH } from "#core/contracts/interfaces/forward-port.ts";
import type { AcceptLink } from "#core/links/network.ts";
import { FrameEncoder } from "#server/transport/frames.ts";
import { FRAME_BYTES_MAX } from "#server/transport/socket.ts";
import type { LinkMeter } from "#server/transport/socket-link.ts";
import {
  createWebSocketNetwork,
  type PeerSocketData,
} from "#server/transport/web-socket-network.ts";
import { rawServer } from "../../../fuzz/raw-server.ts";
import { openingAnswer, openingRequest } from "../../../fuzz/web-socket-bytes.ts";
import { unpackedMessage } from "../../../support/checks/unpacked-message.ts";
import { helloOf } from "../../../support/data/hello.ts";
import { openBlackHole } from "../../../support/faults/black-hole.ts";
import { createMovingName } from "../../../support/faults/moving-name.ts";
import { freePort } from "../../../support/processes/free-port.ts";
import { hasLinux } from "../../../support/runner/needs.ts";
import { waitUntil } from "../../../support/runner/wait-until.ts";
import { describeNetwork, RecordingEnd, recordInto } from "./network-contract.ts";

function serve(accept: AcceptLink, network = createWebSocketNetwork()) {
  const peers = network.peerSockets(accept);
  return Bun.serve<PeerSocketData>({
    hostname: "127.0.0.1",
    port: 0,
    websocket: peers.handlers,
    fetch: (request, server) =>
      peers.upgrade(request, server) ? undefined : new Response("no link", { status: 400 }),
  });
}

async function dialUntilClosed(port: number | undefined): Promise<RecordingEnd> {
  const near = new RecordingEnd();
  createWebSocketNetwork().connect(`http://127.0.0.1:${port}`, near);
  await waitUntil(() => near.closes.length > 0, { what: "the link to be closed" });
  return near;
}

describeNetwork("WebSockets", async (accept) => {
  const network = createWebSocketNetwork();
  const server = serve(accept, network);
  return {
    network,
    address: `http://127.0.0.1:${server.port}`,
    nowhere: `http://127.0.0.1:${freePort()}`,
    stop: () => server.stop(true),
  };
});

test.each([
  ["10.0.0.7", "http://10.0.0.7:5000"],
  ["::ffff:10.0.0.7", "http://10.0.0.7:5000"],
  ["fd00::7", "http://[fd00::7]:5000"],
  ["127.0.0.1", "http://127.0.0.1:5000"],
])("a peer from %s named http://127.0.0.1:5000 is at %s", (remoteAddress, address) => {
  const accepted = new RecordingEnd();
  const { handlers } = createWebSocketNetwork().peerSockets(() => accepted);
  const socket = { remoteAddress, data: {} } as ServerWebSocket<PeerSocketData>;
  handlers.open(socket);
  const hello = helloOf("n");
  const frame = new FrameEncoder().encode({ ...hello, address: "http://127.0.0.1:5000" });
  handlers.message(socket, Buffer.from(frame));
  expect(accepted.messages).toEqual([{ ...hello, address }]);
});

test("the bytes sent by one end equal those received by the other, also for bundles", async () => {
  const far = new CountingMeter();
  const near = new CountingMeter();
  const accepted = new RecordingEnd();
  const server = serve((link) => {
    accepted.link = link;
    return accepted;
  }, createWebSocketNetwork(far));
  const end = new RecordingEnd();
  const network = createWebSocketNetwork(near);
  network.connect(`http://127.0.0.1:${server.port}`, end);
  await waitUntil(() => end.opens === 1, { what: "the link to open" });
  end.link?.send({ type: "ping" });
  network.together?.(() => {
    for (let group = 0; group < 3; group++) end.link?.send({ type: "leave", group });
  });
  await waitUntil(() => accepted.messages.length === 4, { what: "all messages" });
  accepted.link?.send({ type: "pong", receivedBytes: 1 });
  await waitUntil(() => end.messages.length === 1, { what: "the answer" });
  expect(near.sentBytes).toBeGreaterThan(0);
  expect(near.sentBytes).toBe(far.receivedBytes);
  expect(near.receivedBytes).toBe(far.sentBytes);
  await server.stop(true);
});

test("large messages arrive intact at both ends, also when the sockets are full", async () => {
  const accepted: RecordingEnd[] = [];
  const server = serve(recordInto(accepted));
  const network = createWebSocketNetwork();
  const dialed = [new RecordingEnd(), new RecordingEnd()];
  for (const end of dialed) network.connect(`http://127.0.0.1:${server.port}`, end);
  await waitUntil(() => dialed.every(({ opens }) => opens === 1), { what: "the links to open" });
  const ends = [...dialed, ...accepted];
  const sent = Array.from({ length: 40 }, (_, sequence) => {
    const value = `${sequence + 10}`.repeat(sequence % 3 === 0 ? 500_000 : 40_000);
    const entries = [{ key: "key", value, epoch: 1, sequence }];
    return { type: "entries", group: 0, epoch: 1, commitWatermark: 0, entries } as const;
  });
  for (const message of sent) for (const { link } of ends) link?.send(message);
  for (const { messages } of ends) {
    await waitUntil(() => messages.length === sent.length, { what: "all messages" });
    expect(Bun.deepEquals(messages.map(unpackedMessage), sent)).toBe(true);
  }
  await server.stop(true);
});

class CountingMeter implements LinkMeter {
  sentBytes = 0;
  receivedBytes = 0;

  sent(bytes: number): void {
    this.sentBytes += bytes;
  }

  received(bytes: number): void {
    this.receivedBytes += bytes;
  }
}

test("messages sent together to one node leave at once as one WebSocket message", async () => {
  const lengths: number[] = [];
  using server = Bun.serve({
    hostname: "127.0.0.1",
    port: 0,
    fetch: (request, self) => (self.upgrade(request) ? undefined : new Response("no link")),
    websocket: { message: (_, data) => void lengths.push(data.length) },
  });
  const network = createWebSocketNetwork();
  const end = new RecordingEnd();
  network.connect(`http://127.0.0.1:${server.port}`, end);
  await waitUntil(() => end.opens === 1, { what: "the link to open" });
  let bytes = 0;
  network.together?.(() => {
    for (let group = 0; group < 10; group++) {
      bytes += end.link?.send({ type: "leave", group }) ?? 0;
    }
  });
  const alone = end.link?.send({ type: "ping" }) ?? 0;
  await waitUntil(() => lengths.length === 2, { what: "both messages" });
  expect(lengths).toEqual([2 + 10 * 4 + bytes, alone]);
});

describe.if(hasLinux("127.0.0.2"))("a link", () => {
  test("that is closed before it is answered leaves no connection attempt running", async () => {
    const hole = await openBlackHole();
    const end = new RecordingEnd();
    const link = createWebSocketNetwork().connect(hole.address, end);
    await waitUntil(() => hole.halfOpen() === 1, { what: "the connect" });
    link.close("too late");
    await waitUntil(() => hole.halfOpen() === 0, { what: "the connect to end" });
    expect(end.closes).toEqual(["too late"]);
    hole.close();
  });

  test("resolves the name again, and uses whichever address answers", async () => {
    const heard: string[] = [];
    const serveAt = (hostname: string, port: number) =>
      Bun.serve({
        hostname,
        port,
        websocket: { message() {} },
        fetch(request, server) {
          heard.push(`${request.headers.get("host")} at ${hostname}`);
          return server.upgrade(request) ? undefined : new Response("no link");
        },
      });
    const first = serveAt("127.0.0.1", 0);
    const port = first.port as number;
    const second = serveAt("127.0.0.2", port);
    const moving = createMovingName();
    const network = createWebSocketNetwork();
    for (const addresses of [["127.0.0.1"], ["127.0.0.2"], ["127.0.0.3", "127.0.0.1"]]) {
      moving.pointTo(...addresses);
      const end = new RecordingEnd();
      network.connect(`http://${moving.name}:${port}`, end);
      await waitUntil(() => end.opens === 1, { what: `a link to ${addresses}` });
      end.link?.close("seen");
    }
    moving.restore();
    expect(heard).toEqual([
      `${moving.name}:${port} at 127.0.0.1`,
      `${moving.name}:${port} at 127.0.0.2`,
      `${moving.name}:${port} at 127.0.0.1`,
    ]);
    await Promise.all([first.stop(true), second.stop(true)]);
  });
});

describe("a peer that sends garbage", () => {
  const visitors: RecordingEnd[] = [];
  const server = serve(recordInto(visitors));
  afterAll(() => server.stop(true));

  /** Sends the data from a raw client, and returns the close event. */
  async function send(garbage: string | Uint8Array): Promise<CloseEvent> {
    const socket = new WebSocket(`ws://127.0.0.1:${server.port}${PEER_PATH}`);
    return new Promise((resolve) => {
      socket.onclose = resolve;
      socket.onopen = () => socket.send(garbage);
    });
  }

  const wrongVersion = new FrameEncoder().encode({ type: "refuse", reason: "" }).slice();
  wrongVersion[0] = 9;
  test.each([
    ["a text", "hello", "unreadable frame: expected binary data, but received text"],
    ["an empty message", new Uint8Array(), "unreadable frame: truncated"],
    ["bytes", Uint8Array.of(4, 99), "unreadable frame: unknown message kind"],
    [
      "a frame of another version",
      wrongVersion,
      "unreadable frame: protocol version 9, this node speaks 4",
    ],
  ])("is told why the link closes: %s", async (_, garbage, reason) => {
    const before = visitors.length;
    const closed = await send(garbage);
    expect({ code: closed.code, reason: closed.reason }).toEqual({ code: 1002, reason });
    expect(visitors.slice(before)).toMatchObject([{ messages: [], closes: [reason] }]);
  });
});

describe("a link to something other than a node", () => {
  const silent = Bun.listen({ hostname: "127.0.0.1", port: 0, socket: { data() {} } });
  const other = Bun.serve({ hostname: "127.0.0.1", port: 0, fetch: () => new Response("hello") });
  afterAll(async () => {
    silent.stop(true);
    await other.stop(true);
  });

  test("is closed and never opened when an HTTP server answers", async () => {
    const near = await dialUntilClosed(other.port);
    expect(near).toMatchObject({ opens: 0, eventAfterClose: false });
    expect(near.closes.length).toBe(1);
  });

  test("can be written to and closed while the server does not answer", () => {
    const near = new RecordingEnd();
    const link = createWebSocketNetwork().connect(`http://127.0.0.1:${silent.port}`, near);
    expect(link.send({ type: "refuse", reason: "hello" })).toBe(0);
    link.close("nobody answers");
    expect(near).toMatchObject({ opens: 0, closes: ["nobody answers"] });
  });
});

test.each([
  [false, "end"],
  [true, "ECONNRESET"],
])("a link that is closed with resets = %p ends its connection with %s", async (resets, end) => {
  const { promise, resolve } = Promise.withResolvers<string | undefined>();
  const server = await rawServer((socket, head) => {
    socket.on("end", () => resolve("end"));
    socket.on("error", ({ code }: NodeJS.ErrnoException) => resolve(code));
    socket.write(openingAnswer(head));
  });
  createWebSocketNetwork().connect(`http://127.0.0.1:${server.port}`, {
    opened: (link) => link.close("silent", resets),
    message() {},
    closed() {},
  });
  expect(await promise).toBe(end);
  server.stop();
});

describe("a server that answers the handshake with garbage", () => {
  const OPENED = (head: string) => openingAnswer(head).toString("latin1");
  test.each([
    ["not HTTP", () => "hello\r\n\r\n"],
    ["bytes", () => "\0\xff\xfe\r\n\r\n"],
    ["a truncated response", () => "HTTP/1.1 101 Switch"],
    ["another status", () => "HTTP/1.1 500 No\r\nContent-Length: 0\r\n\r\n"],
    ["a redirect", () => "HTTP/1.1 302 Go\r\nLocation: http://127.0.0.1:1/\r\n\r\n"],
    [
      "no accept header",
      () => "HTTP/1.1 101 X\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n\r\n",
    ],
    [
      "a wrong accept header",
      (head: string) => OPENED(head).replace(/Accept: .*\r/, "Accept: x\r"),
    ],
    ["an endless header", () => `HTTP/1.1 101 X\r\nX: ${"y".repeat(200_000)}`],
    ["an extension", (head: string) => OPENED(head).replace("\r\n\r\n", `\r\n${DEFLATE}\r\n\r\n`)],
  ])("is disconnected: %s", async (_, answer) => {
    const server = await rawServer((socket, head) => {
      socket.end(Buffer.from(answer(head), "latin1"));
    });
    const near = await dialUntilClosed(server.port);
    expect(near).toMatchObject({ messages: [], eventAfterClose: false });
    expect(near.closes.length).toBe(1);
    server.stop();
  });

  test("is not offered compression, which could expand a megabyte to a gigabyte", async () => {
    const heads: string[] = [];
    const server = await rawServer((socket, head) => {
      heads.push(head);
      socket.end(openingAnswer(head));
    });
    await dialUntilClosed(server.port);
    expect(heads.length).toBe(1);
    expect(heads[0]?.toLowerCase()).not.toContain("sec-websocket-extensions");
    server.stop();
  });
});

describe("a peer that never reads", () => {
  test("is disconnected before any message is silently dropped", async () => {
    const visitors: RecordingEnd[] = [];
    const server = serve(recordInto(visitors));
    const deaf = connect(Number(server.port), "127.0.0.1", () => deaf.write(openingRequest()));
    deaf.on("error", () => {});
    deaf.pause();
    const visitor = await waitUntil(() => visitors[0], { what: "the link to be there" });
    const reason = "x".repeat(32 * 1024 * 1024);
    let frames = 0;
    while (visitor.closes.length === 0 && frames < 20) {
      visitor.link?.send({ type: "refuse", reason });
      frames += 1;
      await Bun.sleep(0);
    }
    expect(visitor.closes.length).toBe(1);
    expect(frames * reason.length).toBeLessThanOrEqual(FRAME_BYTES_MAX + 3 * reason.length);
    deaf.destroy();
    await server.stop(true);
  });
});

const DEFLATE = "Sec-WebSocket-Extensions: permessage-deflate";
