/** Socket.IO servers that share their clients through one of its Redis adapters. */
import { createServer } from "node:http";
import { createAdapter, createShardedAdapter } from "@socket.io/redis-adapter";
import { createAdapter as createStreamsAdapter } from "@socket.io/redis-streams-adapter";
import { Server } from "socket.io";
import { io as connect } from "socket.io-client";
import { waitUntil } from "../../support/runner/wait-until.ts";
import type { Scenario } from "../places.ts";
import { Connections } from "./connections.ts";

const TIMEOUT_MS = 60_000;

interface Client {
  ping(): Promise<unknown>;
}

const ADAPTERS = {
  Redis: (key, pub, sub) => createAdapter(pub, sub, { key, requestsTimeout: TIMEOUT_MS }),
  sharded: (channelPrefix, pub, sub) => createShardedAdapter(pub, sub, { channelPrefix }),
  // After it is closed, the adapter keeps a connection until its XREAD times out.
  streams: (name, client) =>
    createStreamsAdapter(client, { streamName: name, channelPrefix: name, blockTimeInMs: 200 }),
} satisfies Record<string, (name: string, pub: Client, sub: Client) => unknown>;

type AdapterName = keyof typeof ADAPTERS;

/** The servers and users of one application. Dispose of it before `open`. */
export function createChat(open: Connections, adapter: AdapterName, name: string) {
  const servers = new AsyncDisposableStack();
  const received: Record<string, unknown[]> = {};
  const unreached = new Set<string>();

  async function serve(dial: () => Client | Promise<Client>) {
    const [http, pub, sub] = [createServer(), await dial(), await dial()];
    // The adapters do not wait for their commands. These replies follow those of the commands.
    const settle = () => Promise.all([pub.ping(), sub.ping()]);
    await settle();
    const io = new Server(http, { adapter: ADAPTERS[adapter](`${name}-${adapter}`, pub, sub) });
    servers.defer(async () => {
      for (const socket of io.sockets.sockets.values()) socket.disconnect(true);
      await io.sockets.adapter.close();
      await settle();
    });
    io.on("connection", (socket) => {
      socket.data.user = socket.handshake.auth.user;
      void socket.join(socket.handshake.auth.room);
    });
    const url = await open.listen(http);
    const join = async (user: string, room: string) => {
      const options = { auth: { user, room }, transports: ["websocket"], timeout: TIMEOUT_MS };
      const socket = open.adopt(connect(url, options), (each) => each.disconnect());
      const news: unknown[] = [];
      received[user] = news;
      socket.on("news", (item) => news.push(item)).on("name", (answer) => answer(user));
      socket.on("probe", (id) => unreached.delete(user + id));
      await waitUntil(() => socket.connected, { what: `${user} to connect` });
      await settle();
    };
    return { io, join };
  }

  /** Broadcasts until every user hears it, and so has all earlier broadcasts that it will get. */
  async function reachAll(io: Server) {
    const id = crypto.randomUUID();
    for (const user of Object.keys(received)) unreached.add(user + id);
    await waitUntil(() => unreached.size === 0 || !io.emit("probe", id), { what: "a broadcast" });
  }

  return { serve, reachAll, received, [Symbol.asyncDispose]: () => servers.disposeAsync() };
}

export const socketIo = (adapter: AdapterName): Scenario => ({
  async run({ name, port, otherPort }) {
    using open = new Connections();
    await using chat = createChat(open, adapter, name);
    const first = await chat.serve(() => open.ioredis(port));
    const second = await chat.serve(() => open.nodeRedis(otherPort));
    await first.join("ada", "red");
    await second.join("bob", "red");
    await second.join("eve", "blue");
    // The streams adapter opens its own connections in the background.
    await chat.reachAll(first.io);
    const seesBoth = async () => (await first.io.sockets.adapter.serverCount()) === 2;
    if (adapter === "streams") await waitUntil(seesBoth, { what: "both subscriptions" });

    const usersOf = (sockets: { data: { user: string } }[]) => {
      return sockets.map(({ data }) => data.user).sort();
    };
    const everyone = usersOf(await first.io.timeout(TIMEOUT_MS).fetchSockets());
    const inRed = usersOf(await second.io.in("red").timeout(TIMEOUT_MS).fetchSockets());
    first.io.emit("news", "to all");
    first.io.to("red").emit("news", "to red");
    first.io.except("red").emit("news", Buffer.from([0, 255]));
    await chat.reachAll(first.io);
    const answers: string[] = await first.io.timeout(TIMEOUT_MS).emitWithAck("name");
    return { everyone, inRed, received: chat.received, answers: answers.sort() };
  },
  expected: {
    everyone: ["ada", "bob", "eve"],
    inRed: ["ada", "bob"],
    received: {
      ada: ["to all", "to red"],
      bob: ["to all", "to red"],
      eve: ["to all", Buffer.from([0, 255])],
    },
    answers: ["ada", "bob", "eve"],
  },
});
