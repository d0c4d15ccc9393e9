/** Large strings in chunks, at one leader. test/redis/collections has them on real nodes. */
import { expect, test } from "bun:test";
import * as fc from "fast-check";
import { toByteString } from "#base/encoding/utf8.ts";
import { putAgain, StringValue } from "#core/engine/types/strings.ts";
import type { Item, View } from "#core/engine/view.ts";
import { parseMetadata } from "#core/entries/collections/metadata.ts";
import { CHUNK_BYTES, chunkKey, chunksMetadata, isChunkKey } from "#core/entries/formats/chunks.ts";
import { contentsOf, piecesOf } from "#core/entries/formats/json-string.ts";
import { bytesOf, sliceOf } from "#core/entries/formats/value.ts";
import { EVERY_DATABASE } from "#core/entries/keys/internal-keys.ts";
import { planRepair } from "#core/entries/repair/repair.ts";
import { lineOf } from "#core/replication/rollback/missing-writes.ts";
import { Feed } from "#core/watching/feed.ts";
import { TurnClock } from "../../../support/stand-ins/turn-clock.ts";
import { ViewLeader, viewOf } from "./view-leader.ts";

const SIZE = 2 ** 21;
const TEXT = `"${"x".repeat(SIZE)}"`;
const RENEW = { do: "renew", key: "a", ttlMs: 9_000 } as const;

function leaderWith(...keys: string[]) {
  const leader = new ViewLeader();
  void leader.finish(
    leader.redis(...keys.map((key) => ({ do: "put", key, value: TEXT }) as const)),
  );
  const change = (key: string, patch: string) =>
    leader.run(key, (view) => new StringValue(view, key).write(CHUNK_BYTES - 1, patch));
  return { leader, change };
}

test("a full group converts a string and changes it, but does not extend it", async () => {
  const { leader, change } = leaderWith("a");
  Object.assign(leader.memory, { tight: true, full: true });
  Object.assign(leader, { workBytesMax: SIZE });
  await leader.finish(leader.redis(RENEW));
  await change("a", "first");
  await change("a", "second");
  expect(leader.batches.at(-1)?.map(({ type }) => type)).toEqual(["bytes", "bytes", "chunks"]);
  await expect(change("a", TEXT)).rejects.toMatchObject({ code: "out_of_memory" });
});

test("a request converts further strings only while its memory lasts", async () => {
  const { leader } = leaderWith("a", "b", "c");
  const renew = (...keys: string[]) =>
    leader.finish(leader.redis(...keys.map((key) => ({ ...RENEW, key }))));
  Object.assign(leader, { workBytesMax: 10 * SIZE });
  await expect(renew("a", "b", "c")).rejects.toMatchObject({ code: "too_large" });
  await renew("a", "b");
  await renew("a", "b", "c");
});

test("the first new TTL or name writes one chunk, and no later one any", async () => {
  const { leader, change } = leaderWith("a");
  const written = () => leader.batches.at(-1)?.filter(({ key }) => isChunkKey(key)).length;
  const read = (view: View) => sliceOf(new StringValue(view, "a").bytes, 1_022, 1_026);
  await leader.run("a", (view) => {
    putAgain(view, view.header("a") as Item, { key: "a" });
    expect(read(view)).toBe("xxxx");
  });
  expect(written()).toBe(1);
  await leader.finish(leader.redis(RENEW));
  expect([written(), read(viewOf(leader, "a"))]).toEqual([0, "xxxx"]);
  expect(viewOf(leader, "a").get("a")?.value).toBe(TEXT);
  expect(planRepair(leader.replica, 0).writes).toEqual([]);
  await change("a", "ab");
  expect([written(), read(viewOf(leader, "a"))]).toEqual([SIZE / CHUNK_BYTES, "xabx"]);
});

test.each([
  ["is forwarded", (doubtMs?: number) => ({ attempt: { retryId: "node:0", serial: 1, doubtMs } })],
  ["has an idempotency key", () => ({ once: { idempotencyKey: "id", fingerprint: "" } })],
])("a renewal that %s records no value, and a retry gets it from the key", async (_, fieldsOf) => {
  const { leader, change } = leaderWith("a");
  const send = (doubtMs?: number) => leader.finish(leader.http(RENEW, fieldsOf(doubtMs)));
  const { results } = await send();
  const large = leader.batches.at(-1)?.filter(({ value = "" }) => value.length > CHUNK_BYTES);
  expect(large?.map(({ key }) => isChunkKey(key))).toEqual([true]);
  expect([results[0]?.value, (await send(0)).results]).toEqual([TEXT, results]);
  await change("a", "other");
  expect((await send(0)).results).toEqual([{ ...results[0]!, value: undefined }]);
});

test("a retried GETEX gets its value, and is indeterminate once that has changed", async () => {
  const { leader, change } = leaderWith("a");
  const operations = [{ do: "get", key: "a" }, RENEW] as const;
  const send = async (doubtMs?: number) => {
    const attempt = { retryId: "node:0", serial: 1, doubtMs };
    return leader.finish(leader.http(RENEW, { operations, unversioned: true, attempt }));
  };
  await send();
  expect((await send(0)).results[0]?.value).toBe(TEXT);
  await change("a", "other");
  await expect(send(0)).rejects.toMatchObject({ outcome: "indeterminate" });
});

test("a request that sets a value and renews it many times counts it once", async () => {
  const leader = new ViewLeader();
  const put = { do: "put", key: "a", value: TEXT } as const;
  await leader.finish(leader.redis(put, ...Array(999).fill(RENEW)));
  expect(leader.batches.flat().filter(({ value }) => value === TEXT)).toHaveLength(1);
});

test("a backup joins one string at a time, as it was when the last page was made", async () => {
  const keys = ["a", "b", "c", "d", "e"];
  const { leader, change } = leaderWith(...keys);
  for (const key of keys) await change(key, "old");
  await leader.finish(leader.redis(...keys.map((key) => ({ ...RENEW, key }))));
  const { replica, epoch, commitWatermark: committed } = leader;
  const read = <T>(entries: Iterable<T>) => [...entries];
  const source = { replica, epoch, committed, compactedTo: 0, historyId: "life", read };
  const feed = new Feed(source, new TurnClock().scheduler);
  const watch = feed.watch({ prefix: EVERY_DATABASE, after: undefined });
  const seen: unknown[] = [];
  while (seen.at(-1) !== "caught-up") {
    const events = await watch.next();
    const texts = events.map((it) => (it.type === "changes" ? it.entries[0]?.value : it.type));
    expect(texts.join().length).toBeLessThan(2 * SIZE);
    seen.push(...texts.map((text = "") => text.replaceAll("x", "")));
    if (seen.length === 0) continue;
    await change("d", "new");
    await leader.finish(leader.redis({ do: "delete", key: "e" }));
    leader.cleanUp();
    source.committed = leader.commitWatermark;
    feed.turn();
  }
  expect(seen).toEqual([...keys.map(() => "old"), "caught-up"]);
});

test("a lost write is saved as its value, and as a string if JSON has lost a chunk", async () => {
  const { leader } = leaderWith("a");
  // Release 0.5 divided a JSON string that got a TTL.
  await leader.run("a", (view) => {
    const id = view.types.pending.newId("chunks");
    for (let at = 0; at < TEXT.length; at += CHUNK_BYTES) {
      view.types.putChunk(chunkKey(id, at / CHUNK_BYTES), TEXT.slice(at, at + CHUNK_BYTES));
    }
    const value = chunksMetadata(id, TEXT.length, undefined);
    view.types.putMetadata({ key: "a", value, type: "chunks", expiresAtMs: view.expiryOf(9_000) });
  });
  const { replica } = leader;
  const entry = replica.get("a")!;
  const saved = () =>
    JSON.parse([...lineOf(entry, replica, { clockMs: 1, originMs: 999 })].join(""));
  expect(saved()).toEqual({
    key: "a",
    value: JSON.parse(TEXT),
    ttl: "until:1970-01-01T00:00:10.000Z",
  });
  replica.forget(chunkKey(parseMetadata(entry.value!).id, 0));
  expect(saved().value).toBe(TEXT.slice(CHUNK_BYTES).padStart(TEXT.length, "\0"));
});

test("any part of a JSON string is read as the whole would be", async () => {
  const token = fc.constantFrom(
    ..."x|é|😀|\\n|\\\\|\\\\u|\\u00e9|\\ud83d\\ude00|\\udc00".split("|"),
  );
  const run = fc.tuple(fc.array(token), fc.nat(2_000)).map(([all, n]) => all.join("").repeat(n));
  const property = fc.property(fc.array(run), fc.nat(), fc.nat(9_000), (runs, place, count) => {
    const value = `"${runs.join("")}"`;
    const [text, whole] = [toByteString(value), bytesOf({ value })];
    const [contents, from] = [contentsOf(text, piecesOf(text)), place % (whole.length + 1)];
    expect(contents.length).toBe(whole.length);
    expect(contents.slice(from, from + count)).toBe(whole.slice(from, from + count));
  });
  await fc.assert(property);
});

test("the chunk of a replaced string is deleted without waiting for the next tick", async () => {
  const { leader } = leaderWith("a");
  await leader.finish(leader.redis(RENEW));
  await leader.finish(leader.redis({ do: "put", key: "a", value: TEXT }));
  leader.runTasks();
  expect(leader.replica.collections.members).toBe(0);
});
