/** Two rate limiters, each shared by two instances of an application. */
import { createServer } from "node:http";
import express from "express";
import { rateLimit } from "express-rate-limit";
import { RedisStore } from "rate-limit-redis";
import { RateLimiterRedis, RateLimiterRes } from "rate-limiter-flexible";
import { times } from "../../redis/wire.ts";
import { waitUntil } from "../../support/runner/wait-until.ts";
import type { Scenario } from "../places.ts";
import { Connections } from "./connections.ts";

const WINDOW_SECONDS = 600;

/** The library rejects with its result if the limit is reached, and otherwise with an error. */
async function consume(limiter: RateLimiterRedis, key: string) {
  try {
    return { allowed: true, points: (await limiter.consume(key)).consumedPoints };
  } catch (refusal) {
    if (!(refusal instanceof RateLimiterRes)) throw refusal;
    return { allowed: false, points: refusal.consumedPoints };
  }
}

export const rateLimiterFlexible: Scenario = {
  async run({ name, port, otherPort }) {
    using open = new Connections();
    const rule = { keyPrefix: name, points: 5, duration: WINDOW_SECONDS };
    const first = new RateLimiterRedis({ ...rule, storeClient: open.ioredis(port) });
    const storeClient = await open.nodeRedis(otherPort);
    const second = new RateLimiterRedis({ ...rule, storeClient, useRedisPackage: true });

    const burst = await Promise.all(times(20, (at) => consume(at % 2 ? first : second, "ada")));
    const { consumedPoints, msBeforeNext = 0 } = (await second.get("ada")) ?? {};
    const afterReward = (await first.reward("ada", 18)).remainingPoints;
    await first.block("bob", WINDOW_SECONDS);
    const blocked = await consume(second, "bob");
    const deleted = [await first.delete("bob"), await second.get("bob")];
    return {
      burst: burst.sort((a, b) => a.points - b.points),
      consumedPoints,
      expires: msBeforeNext > 0 && msBeforeNext <= WINDOW_SECONDS * 1000,
      afterReward,
      blocked,
      deleted,
    };
  },
  expected: {
    burst: times(20, (index) => ({ allowed: index < 5, points: index + 1 })),
    consumedPoints: 20,
    expires: true,
    afterReward: 3,
    blocked: { allowed: false, points: 7 },
    deleted: [true, null],
  },
};

export const rateLimitRedis: Scenario = {
  async run({ name, port, otherPort }) {
    using open = new Connections();
    const serve = async (redisPort: number, windowMs: number) => {
      const client = await open.nodeRedis(redisPort);
      const store = new RedisStore({
        sendCommand: (...words: string[]) => client.sendCommand(words),
        prefix: `${name}:${windowMs}:`,
      });
      const limiter = rateLimit({ windowMs, limit: 3, standardHeaders: true, store });
      const app = express().use(limiter, (_, response) => response.send("hello"));
      const url = await open.listen(createServer(app));
      const visit = async () => {
        const { status, headers } = await fetch(url);
        return `${status}, ${headers.get("RateLimit-Remaining")} left`;
      };
      return { client, limiter, store, visit };
    };
    const first = await serve(port, WINDOW_SECONDS * 1000);
    const second = await serve(otherPort, WINDOW_SECONDS * 1000);

    const visits = [];
    for (const app of [first, second, first, second]) visits.push(await app.visit());
    const hits = (await first.limiter.getKey("127.0.0.1"))?.totalHits;
    await first.store.resetKey("127.0.0.1");
    const afterReset = await second.visit();
    await first.client.scriptFlush();
    const afterScriptFlush = await first.visit();

    const brief = await serve(port, 20);
    await brief.visit();
    const windowEnded = await waitUntil(async () => (await brief.visit()) === "200, 2 left", {
      what: "a new window",
    });
    return { visits, hits, afterReset, afterScriptFlush, windowEnded };
  },
  expected: {
    visits: ["200, 2 left", "200, 1 left", "200, 0 left", "429, 0 left"],
    hits: 4,
    afterReset: "200, 2 left",
    afterScriptFlush: "200, 1 left",
    windowEnded: true,
  },
};
