/** Copies one collection from Redis, a page at a time. */
import { chunksOf } from "../../transfer/load-operations.ts";
import type { PreviewEntry } from "../report.ts";
import type { EntrySink } from "./entry-sink.ts";
import type { ScannedKey } from "./scan.ts";

export type ScannedCollection = Extract<ScannedKey, { readonly kind: "collection" }>;

/** Without a sink, it only reads. A collection that can't be completed is not left in part. */
export async function copyCollection(
  scanned: ScannedCollection,
  sink: EntrySink | undefined,
): Promise<PreviewEntry | "gone" | "too-large"> {
  const { type, lastId, expiresAtMs } = scanned;
  const key = scanned.key.toString();
  let [isFirst, size] = [true, 0];
  let ttl: string | undefined;
  const giveUp = async <Reason>(reason: Reason) => {
    if (!isFirst) await sink?.abandon(key);
    return reason;
  };
  for await (const { members, isLast } of chunksIn(scanned)) {
    size += members.length;
    const leftMs = Math.ceil((expiresAtMs ?? Number.POSITIVE_INFINITY) - performance.now());
    if (leftMs <= 0 || (isLast && size === 0 && type !== "stream")) return giveUp("gone");
    ttl = expiresAtMs === undefined ? undefined : `${leftMs}ms`;
    const chunk = { members, isFirst, ...(isLast && { ttl, lastId }) };
    const isWritten = (await sink?.addChunk({ key, type }, chunk, isFirst && isLast)) ?? true;
    if (!isWritten) return giveUp("too-large");
    isFirst = false;
  }
  return { key, value: "null", collection: { type, members: [] }, size, ...(ttl && { ttl }) };
}

async function* chunksIn({ first, fetch }: ScannedCollection) {
  for (let page = first; ; page = await fetch(page.next)) {
    for (const { members, isLast } of chunksOf(page.members)) {
      yield { members, isLast: isLast && page.next === undefined };
    }
    if (page.next === undefined) return;
  }
}
