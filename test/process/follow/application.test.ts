/** An application with BullMQ and sessions moves from Redis to kvnode as the guide describes. */
import { expect, test } from "bun:test";
import { createServer } from "node:http";
import { Queue, Worker } from "bullmq";
import { RedisStore } from "connect-redis";
import express from "express";
import session from "express-session";
import { Connections } from "../../libraries/npm/connections.ts";
import { hasReference } from "../../support/processes/references.ts";
import { waitUntil } from "../../support/runner/wait-until.ts";
import { followServers, HOST, keepWriting } from "./servers.ts";

const { redis, kvnode, follow } = followServers();

/** Each login adds a job. Two in three jobs are delayed or have a priority. */
async function startApplication(port: number, performed: number[]) {
  const open = new Connections();
  const options = { connection: { host: HOST, port }, prefix: "{shop}" };
  const queue = new Queue("mail", options);
  const worker = new Worker<number>("mail", async ({ data }) => performed.push(data), options);
  const store = new RedisStore({ client: await open.nodeRedis(port) });
  const app = express()
    .use(session({ store, secret: "secret", resave: false, saveUninitialized: false }))
    .get("/login/:user", async (request, response) => {
      const user = Number(request.params.user);
      request.session.user = `${user}`;
      await queue.add("welcome", user, [{}, { delay: 2_000 }, { priority: 1 }][user % 3]);
      response.end();
    })
    .get("/user", (request, response) => response.send(request.session.user ?? "nobody"));
  const url = await open.listen(createServer(app));
  const stop = async () => {
    await Promise.all([worker.close(), queue.close()]);
    open[Symbol.dispose]();
  };
  return { url, queue, [Symbol.asyncDispose]: stop };
}

test.if(hasReference()).each(["group", "cluster"] as const)(
  "no job is lost or repeated, and nobody is logged out, in a move to a %s",
  async (kind) => {
    const [from, to] = await Promise.all([redis(), kvnode(kind)]);
    const [cookies, performed]: [string[], number[]] = [[], []];
    const logIn = async (url: string) => {
      const response = await fetch(`${url}/login/${cookies.length}`);
      await response.text();
      cookies.push(response.headers.get("set-cookie")?.split(";")[0] ?? "");
    };

    await using old = new AsyncDisposableStack();
    const { url } = old.use(await startApplication(from.port, performed));
    old.defer(keepWriting(() => logIn(url)));
    await waitUntil(() => cookies.length > 200);
    const running = await follow(from, to);
    const logins = cookies.length + 600;
    await waitUntil(() => cookies.length > logins);
    await old.disposeAsync();
    const { code, stderr } = await running.stop("SIGINT");
    expect([code, stderr]).toEqual([0, expect.stringContaining("the copy is current")]);
    expect(performed.length).toBeLessThan(cookies.length);

    await using moved = await startApplication(to.port, performed);
    for (let more = 0; more < 50; more++) await logIn(moved.url);
    for (const [user, cookie] of cookies.entries()) {
      const response = await fetch(`${moved.url}/user`, { headers: { cookie } });
      expect(await response.text()).toBe(`${user}`);
    }
    await waitUntil(async () => (await moved.queue.getCompletedCount()) >= cookies.length);
    expect(await moved.queue.count()).toBe(0);
    expect(performed.sort((one, other) => one - other)).toEqual([...cookies.keys()]);
  },
);
