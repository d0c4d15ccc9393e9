/**
 * GETEX and a TTL renewal over HTTP both reply with the key's value. Recording that reply for
 * retries would replicate the value on every renewal. So the record leaves out a large value that
 * is stored in chunks, and a retry reads the value from the key again.
 */
import type { Transaction } from "../../contracts/requests/transaction.ts";
import { CHUNK_BYTES, withChunksJoined } from "../../entries/formats/chunks.ts";
import type { EntryHeader } from "../../entries/formats/entry.ts";
import { compareVersions } from "../../entries/formats/version.ts";
import type { DraftResult } from "../results.ts";
import type { View } from "../view.ts";

/**
 * Puts the whole value into the result of each TTL renewal over HTTP. For Redis commands, and for a
 * renewal that `inspect` follows, removes it from the result instead, because they do not need it.
 */
export function completeRenewals(results: DraftResult[], asked: Transaction, view: View): void {
  for (let at = 0; at < results.length; at++) {
    if (asked.operations[at]?.do !== "renew") continue;
    const result = results[at] as DraftResult;
    if (!showsValue(asked, at)) results[at] = { ...result, value: undefined, type: undefined };
    else {
      results[at] = withChunksJoined(result, view.chunks);
      view.work.touched(results[at]?.value?.length ?? 0);
      view.work.checkTouched();
    }
  }
}

export function forRecord(results: readonly DraftResult[], asked: Transaction, view: View) {
  return results.map((result, at) => {
    const isLarge = (result.value?.length ?? 0) > CHUNK_BYTES && showsValue(asked, at);
    const isRenewed = isLarge && view.writes.get(result.key) && chunksOf(result, view);
    return isRenewed ? { ...result, value: undefined } : result;
  });
}

/** The opposite of `forRecord`. A result stays without its value if the key has changed since. */
export function fromRecord(results: readonly DraftResult[], asked: Transaction, view: View) {
  return results.map((result, at) => {
    const stored = result.value === undefined && showsValue(asked, at) && chunksOf(result, view);
    if (!stored) return result;
    const { value, type } = withChunksJoined(stored, view.chunks);
    return { ...result, value, type };
  });
}

function showsValue({ operations, unversioned }: Transaction, at: number): boolean {
  if (unversioned) return operations[at]?.do === "get";
  return operations[at]?.do === "renew" && operations[at + 1]?.do !== "inspect";
}

/** The metadata of the result's key, if that has the same version and is in chunks. */
function chunksOf({ key, version }: DraftResult, view: View): EntryHeader | undefined {
  view.checked.reset(key);
  const stored = version === null ? undefined : view.header(key);
  const own = stored?.type === "chunks" && stored.clientVersion;
  return own && version && compareVersions(own, version) === 0 ? stored : undefined;
}
