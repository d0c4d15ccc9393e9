/** Tests `watch` against real groups. */
import { afterAll, describe, expect, test } from "bun:test";
import { connect, type WatchEvent } from "#tools/client/connect.ts";
import { SILENCE_MS } from "#tools/client/event-stream.ts";
import { Nodes } from "#tools/client/nodes.ts";
import { watchKeys } from "#tools/client/watch.ts";
import { untilReplicated } from "../support/http/until-replicated.ts";
import { startHttpGroup } from "../support/in-process/http-group.ts";
import { startHttpWorkers } from "../support/in-process/http-workers.ts";
import { serveLocally } from "../support/stand-ins/local-server.ts";

const group = await startHttpGroup({ followers: 2, writeQuorum: 2 });
const kv = connect(group.leader.url);
afterAll(() => group.stop());

async function nextOf(watch: AsyncGenerator<WatchEvent, void>): Promise<WatchEvent> {
  const { value, done } = await watch.next();
  expect(done).toBe(false);
  return value as WatchEvent;
}

/** A follower may report `caught-up` before it has received the last write. */
async function nextChangesOf(watch: AsyncGenerator<WatchEvent, void>) {
  for (;;) {
    const { changes } = await nextOf(watch);
    if (changes.length > 0) return changes;
  }
}

describe("watch", () => {
  test("yields the current state, then values, bytes, deletes and batches", async () => {
    await kv.put("a/1", null);
    const watch = kv.watch({ prefix: "a/" });
    expect((await nextOf(watch)).changes).toMatchObject([{ key: "a/1", value: null }]);
    expect(await nextOf(watch)).toMatchObject({ type: "caught-up", changes: [] });

    const { version } = await kv.put("a/2", "ü\n\n", { ttl: "1h" });
    const { changes } = await nextOf(watch);
    expect(changes).toEqual([{ key: "a/2", value: "ü\n\n", version, ttl: expect.any(String) }]);

    const bytes = Uint8Array.of(0, 255);
    const together = await kv.batch({ do: [{ put: "a/3", value: bytes }, { delete: "a/1" }] });
    expect(new Set((await nextOf(watch)).changes)).toEqual(
      new Set([
        { key: "a/3", value: bytes, version: together.version as string },
        { key: "a/1", version: together.version as string },
      ]),
    );
    await watch.return();
  });

  test("resumes from a token at another node, without duplicates", async () => {
    await kv.put("b", 1);
    const first = kv.watch({ prefix: "b" });
    await nextOf(first);
    const { type, token } = await nextOf(first);
    expect(type).toBe("caught-up");
    await first.return();
    await kv.put("b", 2);
    const second = connect(group.followers[0]!.url).watch({ prefix: "b", after: token });
    expect(await nextChangesOf(second)).toMatchObject([{ key: "b", value: 2 }]);
    await second.return();
  });

  test("starts with the next change after `now`", async () => {
    await kv.put("c", 1);
    const watch = kv.watch({ prefix: "c", after: "now" });
    expect(await nextOf(watch)).toMatchObject({ type: "caught-up" });
    await kv.put("c", 2);
    expect((await nextOf(watch)).changes).toMatchObject([{ key: "c", value: 2 }]);
    await watch.return();
  });

  test("reads a large state completely", async () => {
    const value = "ß".repeat(30_000);
    for (let at = 0; at < 20; at++) await kv.put(`large/${at}`, value);
    const keys = new Set<string>();
    for await (const { type, changes } of kv.watch<string>({ prefix: "large/" })) {
      for (const change of changes) {
        expect(change.value === value).toBe(true);
        keys.add(change.key);
      }
      if (type === "caught-up") break;
    }
    expect(keys.size).toBe(20);
  });

  test("ends on an abort signal while it is waiting", async () => {
    const end = new AbortController();
    const received: string[] = [];
    for await (const { type } of kv.watch({ prefix: "none", signal: end.signal })) {
      received.push(type);
      queueMicrotask(() => end.abort());
    }
    expect(received).toEqual(["caught-up"]);
  });

  test("switches away from a silent node", async () => {
    await kv.put("d", 1);
    const left = Promise.withResolvers<void>();
    const start = (stream: ReadableStreamDefaultController) => stream.enqueue(": kvnode\n\n");
    const limits = { timeoutMs: 10_000, silenceMs: 300 };
    const silent = serveLocally(({ signal }) => {
      // Each attempt reads the limits, and the real node must not be mistaken for a silent one.
      limits.silenceMs = SILENCE_MS;
      signal.addEventListener("abort", () => left.resolve());
      const headers = { "content-type": "text/event-stream" };
      return new Response(new ReadableStream({ start }), { headers });
    });
    const nodes = new Nodes([`127.0.0.1:${silent.port}`, group.leader.url]);
    const watch = watchKeys(nodes, { prefix: "d" }, limits);
    expect((await nextOf(watch)).changes).toMatchObject([{ key: "d", value: 1 }]);
    await left.promise;
    await watch.return();
    await silent.stop(true);
  });

  test("reports catching-up when its node is lost and no other responds", async () => {
    const own = await startHttpGroup({ followers: 0, writeQuorum: 0 });
    const watch = connect(own.leader.url).watch();
    const { token } = await nextOf(watch);
    await own.stop();
    expect(await nextOf(watch)).toEqual({ type: "catching-up", changes: [], token });
    await watch.return();
  });
});

test("a watch of a cluster resumes at another worker when its own stops", async () => {
  await using cluster = await startHttpWorkers({ workers: 4, failsFast: true });
  const [first, second] = cluster.workers;
  const store = connect(second!.url);
  const keys = Array.from({ length: 20 }, (_, index) => `k${index}`);
  for (const key of keys) await store.put(key, 0);
  await untilReplicated(cluster.workers);
  const received = new Map<string, unknown>();
  const types: string[] = [];
  const watch = connect([first!.url, second!.url]).watch();
  const untilAllAre = async (wanted: number) => {
    while (
      received.size < keys.length ||
      [...received.values()].some((value) => value !== wanted)
    ) {
      const { type, changes } = await nextOf(watch);
      types.push(type);
      for (const { key, value } of changes) received.set(key, value);
    }
  };
  await untilAllAre(0);
  while (types.at(-1) !== "caught-up") types.push((await nextOf(watch)).type);
  await first!.stop();
  for (const key of keys) await store.put(key, 1);
  await untilAllAre(1);
  expect(types).not.toContain("reset");
  await watch.return();
});
