/** Deletes the generations that `--keep` no longer needs. */
import { isRestorable } from "./archive.ts";
import type { Catalog, Generation } from "./catalog.ts";
import { nameOf } from "./segment.ts";

/** How many files are deleted at once. */
const DELETED_AT_ONCE = 16;

/** Returns the numbers of the deleted generations. Throws CommandError, and then loses nothing. */
export async function prune(catalog: Catalog, keepMs: number, nowMs = Date.now()) {
  await catalog.refresh();
  const restorable = catalog.generations.filter(isRestorable);
  // Go by the earlier of two clocks, so that a step of one of them deletes nothing.
  const endMs = Math.min(nowMs, restorable.at(-1)?.header.last.mark.at ?? 0);
  const oldest = restorable.findLast(({ header }) => header.first.mark.at <= endMs - keepMs);
  // After a flush that nobody has noticed, this generation is the only copy of the data.
  const withKeys =
    restorable.findLast(({ header }) => header.keys === "base") ??
    restorable.findLast(({ header }) => header.keys !== undefined);
  const old = catalog.generations.filter(
    (it) => it.number < (oldest?.number ?? 0) && it !== withKeys,
  );
  if (oldest === undefined || old.length === 0) return [];
  for (const kept of new Set([oldest, withKeys ?? oldest])) {
    for await (const _ of catalog.segments(kept, 0, kept.header.last.segment));
  }
  for (const generation of old) await remove(catalog, generation);
  return old.map(({ number }) => number);
}

/** The end goes first, so that an interruption leaves a shorter generation. */
async function remove({ store }: Catalog, { number, segments }: Generation): Promise<void> {
  const names = segments.map((segment) => nameOf({ generation: number, segment }));
  while (names.length > 0) {
    const some = names.splice(
      Math.max(Math.min(1, names.length - 1), names.length - DELETED_AT_ONCE),
    );
    await Promise.all(some.map((name) => store.delete(name)));
  }
}
