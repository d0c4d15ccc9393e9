/** Two Socket.IO servers that share their clients through the Redis adapter. */
import { createServer } from "node:http";
import { createAdapter } from "@socket.io/redis-adapter";
import { Server } from "socket.io";
import { io as connect } from "socket.io-client";
import { waitUntil } from "../../support/wait-until.ts";
import type { Scenario } from "../places.ts";
import { Connections } from "./connections.ts";

const TIMEOUT_MS = 60_000;

interface Client {
  ping(): Promise<unknown>;
}

export const socketIo: Scenario = {
  async run({ name, port, otherPort }) {
    using open = new Connections();
    const serve = async (pubClient: Client, subClient: Client) => {
      const http = createServer();
      const options = { key: name, requestsTimeout: TIMEOUT_MS };
      const io = new Server(http, { adapter: createAdapter(pubClient, subClient, options) });
      io.on("connection", (socket) => {
        socket.data.user = socket.handshake.auth.user;
        void socket.join(socket.handshake.auth.room);
      });
      // The adapter does not wait for its subscriptions. This reply follows their confirmations.
      await subClient.ping();
      return { io, pubClient, url: await open.listen(http) };
    };
    const subscriber = open.ioredis(port);
    await subscriber.ping();
    const first = await serve(open.ioredis(port), subscriber);
    const second = await serve(await open.nodeRedis(otherPort), await open.nodeRedis(otherPort));

    const received: Record<string, unknown[]> = {};
    const join = async (url: string, user: string, room: string) => {
      const options = { auth: { user, room }, transports: ["websocket"], timeout: TIMEOUT_MS };
      const socket = open.adopt(connect(url, options), (each) => each.disconnect());
      const news: unknown[] = [];
      received[user] = news;
      socket.on("news", (item) => news.push(item)).on("name", (answer) => answer(user));
      await waitUntil(() => socket.connected, { what: `${user} to connect` });
    };
    await join(first.url, "ada", "red");
    await join(second.url, "bob", "red");
    await join(second.url, "eve", "blue");

    const usersOf = (sockets: { data: { user: string } }[]) => {
      return sockets.map(({ data }) => data.user).sort();
    };
    const everyone = usersOf(await first.io.fetchSockets());
    const inRed = usersOf(await second.io.in("red").fetchSockets());
    first.io.emit("news", "to all");
    first.io.to("red").emit("news", "to red");
    first.io.except("red").emit("news", Buffer.from([0, 255]));
    // Messages arrive in order, so each client answers after it has received the news.
    const answers: string[] = await first.io.timeout(TIMEOUT_MS).emitWithAck("name");
    // Nor does the adapter wait for PUBLISH, which would be rejected if its client closed first.
    await Promise.all([first.pubClient.ping(), second.pubClient.ping()]);
    return { everyone, inRed, received, answers: answers.sort() };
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
};
