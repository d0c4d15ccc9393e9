/** PEER_SECRET on real nodes: unknown peers, replays, relays and a rolling change. */
import { afterEach, beforeEach, expect, test } from "bun:test";
import { once } from "node:events";
import { connect } from "node:net";
import { silentLogger } from "#base/logging/log.ts";
import { connectTo } from "#base/net/dial.ts";
import type { PeerMessage } from "#core/contracts/protocol/messages.ts";
import { HANDSHAKE_HEADER } from "#server/security/peer-proof.ts";
import { SecureDialer } from "#server/security/secure-dialer.ts";
import { decodeFrame, FrameEncoder } from "#server/transport/frames.ts";
import { WebSocketClient } from "#server/transport/web-socket-client.ts";
import { openingRequest } from "../fuzz/web-socket-bytes.ts";
import { helloOf } from "../support/data/hello.ts";
import { WatchingProxy } from "../support/faults/watching-proxy.ts";
import { statusOf } from "../support/http/raw-http.ts";
import { Credentials } from "../support/processes/credentials.ts";
import { freePort } from "../support/processes/free-port.ts";
import type { GroupNode } from "../support/processes/kvnode-process.ts";
import { logged, Nodes } from "../support/processes/nodes.ts";
import { temporaryDirectories } from "../support/runner/temporary-directory.ts";
import { waitUntil } from "../support/runner/wait-until.ts";
import { serveLocally } from "../support/stand-ins/local-server.ts";

const makeDirectory = temporaryDirectories();
const credentials = new Credentials(makeDirectory());
const { PEER_SECRET } = credentials.access;
let nodes: Nodes;

beforeEach(() => {
  nodes = new Nodes(credentials);
});
afterEach(() => nodes[Symbol.asyncDispose]());

async function startFollower(env: Record<string, string>): Promise<GroupNode> {
  const follower = nodes.start({ ROLE: "follower", ...env });
  await follower.untilPrinted("node.started");
  return follower;
}

/** Relays connections to a node, and records what they send. */
function relay(port: number, to: GroupNode) {
  const sent: Buffer[] = [];
  const proxy = new WatchingProxy();
  void proxy.listen(Number(to.env.PORT), (bytes) => sent.push(bytes), port);
  return Object.assign(proxy, { sent });
}

/** Sends the requests in order on one connection, and returns their status codes. */
async function statusesOf(node: GroupNode, requests: readonly (Buffer | string)[]) {
  const socket = connect(Number(node.env.PORT), "127.0.0.1");
  const statuses: number[] = [];
  for (const request of requests) {
    socket.write(request);
    statuses.push(statusOf(String(await once(socket, "data"))));
  }
  socket.destroy();
  return statuses;
}

test("node endpoints reveal nothing without the secret, and clients need no secret", async () => {
  const { controller, workers } = await nodes.cluster(makeDirectory(), { PEER_SECRET });
  const [worker] = workers;
  const body = { id: "w9", address: "http://127.0.0.1:1", source: "w2" };
  const answers = await Promise.all([
    nodes.ask(worker, "GET /peer"),
    ...["heartbeat", "via/w1/pull"].map((path) => nodes.ask(controller, `POST /${path}`, { body })),
    ...["pull", "hold", "watch", "replicate"].map((path) =>
      nodes.ask(worker, `POST /${path}`, { body }),
    ),
  ]);
  expect(answers[0]?.body.error).toBe("unauthenticated");
  expect(new Set(answers.map(({ text }) => text)).size).toBe(1);
  expect(await statusesOf(worker, [openingRequest()])).toEqual([401]);
  for (const each of workers) {
    // If the header were trusted, workers other than the primary would reject the write.
    const asking = { body: { value: 1 }, headers: { "x-kvnode-forwarded": "w2" } };
    expect((await nodes.ask(each, "PUT /kv/a", asking)).status).toBe(200);
  }
  const wrong = nodes.start({ CONTROLLER: controller.url, PEER_SECRET: "another" });
  await wrong.untilPrinted("no PEER_SECRET in common");
});

test("both ends must prove the secret", async () => {
  const [none, other] = await Promise.all([startFollower({}), startFollower({ PEER_SECRET: "x" })]);
  let links = 0;
  using mirror = serveLocally(({ headers }) => {
    if (headers.has("upgrade")) links += 1;
    const last = headers.get(HANDSHAKE_HEADER)?.split(" ").at(-1) ?? "";
    return new Response("", { headers: { [HANDSHAKE_HEADER]: last } });
  });
  const leader = nodes.start({ PEER_SECRET, FOLLOWERS: [none.url, other.url, mirror.url].join() });
  await nodes.start({ FOLLOWERS: other.url }).untilPrinted("requires a peer secret");
  await leader.untilPrinted(`${none.env.PORT} has no PEER_SECRET`);
  await leader.untilPrinted(`${other.env.PORT} and this node have no PEER_SECRET in common`);
  await leader.untilPrinted(`${mirror.port} and this node have no PEER_SECRET in common`);
  expect([links, ...logged(none, "peer.connected"), ...logged(other, "peer.connected")]).toEqual([
    0,
  ]);
});

test("a recorded handshake contains no secret, and can't open a link", async () => {
  const port = freePort();
  const follower = await startFollower({ PEER_SECRET, ADDRESS: `127.0.0.1:${port}` });
  using recorder = relay(port, follower);
  await nodes.ready(nodes.start({ PEER_SECRET, FOLLOWERS: `127.0.0.1:${port}` }));
  expect(Buffer.concat(recorder.sent).includes(PEER_SECRET)).toBe(false);
  expect(await statusesOf(follower, recorder.sent.slice(0, 3))).toEqual([204, 401, 401]);
});

test("a handshake that is relayed to another node opens no link", async () => {
  const port = freePort();
  const follower = await startFollower({ PEER_SECRET });
  using _ = relay(port, follower);
  const leader = nodes.start({ PEER_SECRET, FOLLOWERS: `127.0.0.1:${port}` });
  await leader.untilPrinted("does not recognize that address as its own");
  expect(logged(follower, "peer.connected")).toEqual([]);
});

test("a running group gets TLS, a secret, another secret and tokens, node by node", async () => {
  const { tls, access } = credentials;
  const group: GroupNode[] = await nodes.group(() => ({ DATA_DIR: makeDirectory() }));
  const plain = group.map(({ env }) => env);
  const steps = [
    { TLS_CA: tls.TLS_CA, PEER_SECRET: "old," },
    { ...tls, TLS_LINKS: "optional", PEER_SECRET: "old" },
    { ...tls, PEER_SECRET: `${PEER_SECRET},old` },
    { ...tls, ...access },
  ];
  const isWhole = async () => {
    const all = await Promise.all(
      group.map((node) => nodes.ask(node, "GET /status", { as: "read" })),
    );
    const followers: { synced: boolean; connected: boolean }[] = all.flatMap(
      ({ body }) => body.followers,
    );
    return followers.filter(({ synced, connected }) => synced && connected).length === 2;
  };
  let count = 0;
  for (const step of steps) {
    for (const [index, node] of group.entries()) {
      await node.stop();
      group[index] = nodes.start({ ...plain[index], ...step });
      await nodes.ready(...group);
      await waitUntil(isWhole, { what: "all members to be connected" });
      for (const each of group) {
        const { body } = await nodes.ask(each, "PATCH /kv/n", { as: "write", body: { add: 1 } });
        expect(body).toMatchObject({ value: ++count });
      }
    }
  }
});

test("a node links with a later release, whose hello has more fields", async () => {
  const { url } = await startFollower({ PEER_SECRET, CLUSTER: "test" });
  const dialer = new SecureDialer({
    material: () => ({}),
    requiresTls: false,
    secrets: [PEER_SECRET],
    logger: silentLogger,
  });
  const { signal } = new AbortController();
  const socket = await dialer.open(url, (tls) => connectTo(url, signal, tls), signal);
  const encoder = new FrameEncoder();
  const known = encoder.encode(helloOf("later", { address: `http://127.0.0.1:${freePort()}` }));
  // This length takes several WebSocket fragments.
  const hello = Buffer.concat([known, Buffer.alloc(40_000, 255)]);
  const ping = encoder.encode({ type: "ping" });
  const reply = Promise.withResolvers<PeerMessage>();
  const link: WebSocketClient = new WebSocketClient(socket, url, {
    opened: () => link.send(hello),
    message(bytes) {
      const message = decodeFrame(bytes);
      if (message.type === "hello") link.send(ping);
      else reply.resolve(message);
    },
    closed: (reason) => reply.reject(new Error(reason)),
  });
  // A dialer closes the link if this count lacks any of the bytes that it sent.
  const receivedBytes = hello.length + ping.length;
  expect(await reply.promise).toMatchObject({ type: "pong", receivedBytes });
  socket.destroy();
});
