/** `kvnode import --from` a Redis that evicts keys at its `maxmemory`. */
import { describe, expect, test } from "bun:test";
import type { Redis } from "ioredis";
import { numberInInfo } from "../support/checks/figures.ts";
import { runKvnode } from "../support/processes/kvnode-process.ts";
import { hasReference } from "../support/processes/references.ts";
import { followServers, repeat } from "./follow/servers.ts";

const KEYS = 600;
const MIB = 1024 ** 2;
const WRITES = {
  strings: "'SET', i, string.rep('v', 7000)",
  hashes: "'HSET', i, 'field', string.rep('v', 7000)",
};

describe.if(hasReference())("an import from a cache", () => {
  const servers = followServers();
  const infoField = async (client: Redis, name: string) => numberInInfo(await client.info(), name);

  async function cacheWith(write: string, roomBytes: number) {
    const cache = await servers.redis("--maxmemory-policy allkeys-lru");
    await repeat(cache.client, KEYS, write);
    const usedBytes = await infoField(cache.client, "used_memory");
    await cache.client.config("SET", "maxmemory", usedBytes + roomBytes);
    return cache;
  }
  const dryRun = (url: string) => runKvnode(["import", "--from", url, "--dry-run", "--json"]);

  test.each(Object.entries(WRITES))(
    "reading %s evicts nothing if Redis has room",
    async (_, write) => {
      const { client, url } = await cacheWith(write, MIB);
      const { stdout, stderr } = await dryRun(url);
      expect(await client.dbsize()).toBe(KEYS);
      expect(JSON.parse(stdout).entries).toBe(KEYS);
      expect(stderr).not.toContain("evicted");
    },
  );

  test("a user without INFO reads little at a time", async () => {
    const { client, url } = await cacheWith(WRITES.strings, MIB);
    await client.call("acl", "setuser", "reader", "on", ">secret", "~*", "+@read", "+@connection");
    const { stdout } = await dryRun(url.replace("//", "//reader:secret@"));
    expect(JSON.parse(stdout).entries).toBe(KEYS);
    expect(await client.dbsize()).toBe(KEYS);
  });

  test("a full cache loses few keys, and the import reports them", async () => {
    const { client, url } = await cacheWith(WRITES.hashes, 0);
    const before = await infoField(client, "evicted_keys");
    const { code, stderr } = await dryRun(url);
    const reported = Number(/evicted (\d+) keys? during the scan/.exec(stderr)?.[1]);
    expect(reported).toBeWithin(1, (await infoField(client, "evicted_keys")) - before + 1);
    expect(await client.dbsize()).toBeGreaterThan(0.8 * KEYS);
    expect(code).toBe(0);
  });

  test("a connection that Redis closes after the scan does not fail the import", async () => {
    const cache = await cacheWith(WRITES.strings, MIB);
    let closed = 0;
    const via = await servers.relay(cache, async (request) => {
      if (!request.endsWith("\r\nstats\r\n")) return;
      closed += Number(await cache.client.call("client", "kill", "type", "normal"));
    });
    const { code, stdout } = await dryRun(via.url);
    expect({ code, closed }).toEqual({ code: 0, closed: 1 });
    expect(JSON.parse(stdout).entries).toBe(KEYS);
  });
});
