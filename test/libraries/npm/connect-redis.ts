/** express-session with connect-redis. A user's requests alternate between two instances. */
import { createServer } from "node:http";
import { RedisStore } from "connect-redis";
import express from "express";
import session from "express-session";
import type { Scenario } from "../places.ts";
import { Connections } from "./connections.ts";

declare module "express-session" {
  interface SessionData {
    user: string;
  }
}

export const connectRedis: Scenario = {
  async run({ name, port, otherPort }) {
    using open = new Connections();
    const prefix = `${name}:session:`;
    const serve = async (redisPort: number) => {
      const client = await open.nodeRedis(redisPort);
      const store = new RedisStore({ client, prefix });
      const app = express()
        .use(session({ store, secret: "secret", resave: false, saveUninitialized: false }))
        .get("/login/:user", (request, response) => {
          request.session.user = request.params.user;
          response.end();
        })
        .get("/logout", (request, response) => request.session.destroy(() => response.end()))
        .get("/user", (request, response) => response.send(request.session.user ?? "nobody"));
      const url = await open.listen(createServer(app));
      const get = async (path: string, cookie = "") => {
        const response = await fetch(url + path, { headers: { cookie } });
        const [given] = response.headers.get("set-cookie")?.split(";") ?? [];
        return { text: await response.text(), cookie: given };
      };
      return { client, store, get };
    };
    const [first, second] = [await serve(port), await serve(otherPort)];

    const { cookie } = await first.get("/login/Zoë");
    const afterLogin = (await second.get("/user", cookie)).text;
    await second.get("/login/Bob");
    const sessions: { id: string; user: string }[] = await first.store.all();
    const ttl = await first.client.ttl(prefix + sessions[0]?.id);
    await second.get("/logout", cookie);
    const afterLogout = (await first.get("/user", cookie)).text;
    const counts = [await first.store.length()];
    await first.store.clear();
    counts.push(await second.store.length());
    const users = sessions.map(({ user }) => user).sort();
    return { afterLogin, users, ttlHours: Math.round(ttl / 3_600), afterLogout, counts };
  },
  expected: {
    afterLogin: "Zoë",
    users: ["Bob", "Zoë"],
    ttlHours: 24,
    afterLogout: "nobody",
    counts: [1, 0],
  },
};
