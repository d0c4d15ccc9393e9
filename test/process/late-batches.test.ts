/** Neither a batch that is applied late nor a wrong clock changes the life of a key or field. */
import { expect, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { hasMovableClock, MovableClock } from "../support/faults/movable-clock.ts";
import { runKvnode } from "../support/processes/kvnode-process.ts";
import { hasReference } from "../support/processes/references.ts";
import { serveLocally } from "../support/stand-ins/local-server.ts";
import { followServers } from "./follow/servers.ts";

const { connect, redis, kvnode, fleet } = followServers();
const [TTL_MS, OUTAGE_MS] = [3_600_000, 3_000];

/** From the first batch with a TTL on, it holds or refuses all batches for a while. */
function outageBefore(node: string, kind: "holds" | "refuses") {
  const outage = { startMs: Number.POSITIVE_INFINITY };
  const server = serveLocally(async (request) => {
    const { method, headers } = request;
    const body = await request.text();
    if (/"ttl":"\d{7}|"expiresAtMs"/.test(body))
      outage.startMs = Math.min(outage.startMs, performance.now());
    const leftMs = outage.startMs + OUTAGE_MS - performance.now();
    if (leftMs > 0 && leftMs <= OUTAGE_MS) {
      if (kind === "refuses") return Response.json({ error: "recovering" }, { status: 503 });
      await Bun.sleep(leftMs);
    }
    const url = request.url.replace(server.url.origin, node);
    return fetch(url, { method, headers, ...(body && { body }) });
  });
  return { outage, url: server.url.origin, [Symbol.dispose]: () => void server.stop(true) };
}

test.if(hasReference())("in imports and restores", async () => {
  const [from, original, restored, imported] = await Promise.all([
    redis(),
    kvnode(),
    kvnode(),
    kvnode(),
  ]);
  for (const { client } of [from, original]) {
    await client.set("string", 'with ,"ttl":"1s" in it', "PX", TTL_MS);
    await client.rpush("list", ',"ttl":"1s"', "b");
    await client.pexpire("list", TTL_MS);
    await client.hset("hash", "lasting", 1, "field", 2);
    await client.call("hpexpire", "hash", TTL_MS, "FIELDS", 1, "field");
  }
  const setMs = performance.now();
  const [backup, file] = ["backup", "keys.jsonl"].map((it) => `${fleet.newDirectory()}/${it}`);
  await runKvnode(["backup", `${backup}`, "--node", original.url]);
  const exported = await runKvnode(["export", "--format", "jsonl", "--node", original.url]);
  // Only a duration, which a person may write, depends on when its batch is applied.
  writeFileSync(`${file}`, exported.stdout.replace(/until:[^"]+/g, `${TTL_MS}ms`));

  const run = async (
    args: string[],
    to: typeof original,
    db: number,
    kind: "holds" | "refuses",
  ) => {
    using proxy = outageBefore(to.url, kind);
    const { code, stderr } = await runKvnode([...args, "--node", proxy.url]);
    expect([code, stderr]).toEqual([0, expect.any(String)]);
    const client = connect(to.port, db);
    expect(await client.get("string")).toBe('with ,"ttl":"1s" in it');
    expect(await client.lrange("list", 0, -1)).toEqual([',"ttl":"1s"', "b"]);
    expect(await client.hgetall("hash")).toEqual({ lasting: "1", field: "2" });
    const nowMs = performance.now();
    const field = Number(await client.call("hpttl", "hash", "FIELDS", 1, "field"));
    const ttlsMs = [await client.pttl("string"), await client.pttl("list"), field];
    return { ends: ttlsMs.map((ms) => nowMs + ms - TTL_MS), outageMs: proxy.outage.startMs };
  };
  const [fromRedis, fromBackup, fromFile] = await Promise.all([
    run(["import", "--from", from.url, "--db", "1"], imported, 1, "refuses"),
    run(["restore", `${backup}`], restored, 0, "holds"),
    run(["import", `${file}`, "--db", "2"], imported, 2, "holds"),
  ]);
  const toleranceMs = OUTAGE_MS / 2;
  for (const end of [...fromRedis.ends, ...fromBackup.ends]) {
    expect(Math.abs(end - setMs)).toBeLessThan(toleranceMs);
  }
  // The TTLs in a file count from the first write.
  for (const end of fromFile.ends) {
    expect(end).toBeWithin(setMs - toleranceMs, fromFile.outageMs + toleranceMs);
  }
});

test.if(hasReference() && hasMovableClock())("in an import by a wrong clock", async () => {
  using clock = new MovableClock();
  clock.setOffset(2 * TTL_MS);
  const [from, right, wrong] = await Promise.all([redis(), kvnode(), kvnode("node", clock.env)]);
  await from.client.set("session", 1, "PX", TTL_MS);
  const run = ({ url }: typeof right) => runKvnode(["import", "--from", from.url, "--node", url]);
  const [, { stderr }] = await Promise.all([run(right), run(wrong)]);
  expect(await right.client.pexpiretime("session")).toBe(await from.client.pexpiretime("session"));
  expect(await wrong.client.pttl("session")).toBeWithin(TTL_MS - 60_000, TTL_MS + OUTAGE_MS);
  expect(stderr).toContain("keys keep their TTLs");
});
