/** Reads the consumer groups of a Redis stream in pages, as the members that `load` takes. */
import { GROUP_NAME_BYTES_MAX } from "#core/entries/collections/group-records.ts";
import { historyIn } from "#core/entries/collections/stream-history.ts";
import { COUNT, idAfter, toJson } from "./collection-pages.ts";
import type { RedisConnection } from "./connection.ts";

export class LongNameError extends Error {
  override message = "the name of a group or consumer is longer than 1,024 bytes";
}

type Pending = [id: Buffer, consumer: Buffer, idleMs: number, deliveries: number];

/** What a stream has besides its entries, given the reply of XINFO STREAM. */
export function streamPartsOf(redis: RedisConnection, key: Buffer, reply: unknown) {
  const about = infoOf(reply);
  const history = {
    lastId: about["last-generated-id"]?.toString(),
    entriesAdded: about["entries-added"],
    maxDeletedId: about["max-deleted-entry-id"]?.toString(),
  };
  const groups = about.groups ? groupPages(redis, key) : undefined;
  return { history: historyIn(history, Number(about.length)), groups };
}

/** Throws LongNameError for a group or consumer that kvnode can't hold. */
async function* groupPages(redis: RedisConnection, key: Buffer): AsyncGenerator<object[]> {
  const list = async (...args: (string | Buffer)[]) =>
    ((await redis.call("xinfo", ...args)) as unknown[]).map(infoOf);
  for (const info of await list("groups", key)) {
    const name = info.name as Buffer;
    const group = nameOf(info.name);
    const lastId = String(info["last-delivered-id"]);
    yield [{ group, lastId, entriesRead: info["entries-read"] ?? undefined }];
    yield (await list("consumers", key, name)).map(({ name, idle }) => ({
      group,
      consumer: nameOf(name),
      seenAtMs: timeOf(idle),
    }));
    for (let from: string | undefined = "-"; from !== undefined;) {
      const range = [from, "+", `${COUNT.most}`];
      const page = (await redis.call("xpending", key, name, ...range)) as Pending[];
      yield page.map(([id, consumer, idleMs, deliveries]) => ({
        group,
        consumer: nameOf(consumer),
        id: String(id),
        deliveredAtMs: timeOf(idleMs),
        deliveries,
      }));
      from = page.length < COUNT.most ? undefined : idAfter(String(page.at(-1)?.[0]));
    }
  }
}

/** Converts a flat reply of alternating names and values to an object. */
export function infoOf(reply: unknown): Record<string, unknown> {
  const items = reply as unknown[];
  return Object.fromEntries(items.flatMap((name, at) => (at % 2 ? [] : [[name, items[at + 1]]])));
}

function nameOf(name: unknown) {
  if ((name as Buffer).length > GROUP_NAME_BYTES_MAX) throw new LongNameError();
  return toJson(name);
}

/**
 * Converts an idle time to a Unix time. Only XINFO STREAM FULL reports Unix times, and it can't be
 * read in pages.
 */
function timeOf(idleMs: unknown): number {
  return Math.max(0, Date.now() - Number(idleMs));
}
