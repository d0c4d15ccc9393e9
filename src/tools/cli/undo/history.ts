/** Finds the versions of one key in the steps of an archive. */
import { keyFromBytes } from "#base/encoding/binary-keys.ts";
import { RESET } from "#core/contracts/api/backup.ts";
import { flushedBy, versionIn } from "#core/contracts/api/changes.ts";
import { EXACT_MS, type Step } from "../archive/archive.ts";
import { type BackupEntry, readBackupEntry } from "../transfer/backup-format.ts";
import { isSameExpiry } from "./contents.ts";
import { idIn, ownerOf, type Place, placeIn, Sieve } from "./key-lines.ts";
import { type MemberChanges, MemberTracker } from "./member-changes.ts";
import type { Steps } from "./plan.ts";

export interface KeyVersion {
  readonly atMs: number;
  /** Set after a gap: the change happened at some time since this one. */
  readonly afterMs?: number | undefined;
  /** Both are undefined if the key was deleted. */
  readonly entry?: BackupEntry | undefined;
  readonly version?: string | undefined;
  readonly members?: MemberChanges | undefined;
}

type Found = Omit<KeyVersion, "atMs" | "afterMs">;

export interface HistoryOptions extends Place {
  /** The most members of each kind of change to list for a version. */
  readonly limit: number;
}

/** Yields the versions, oldest first. It calls `steps` again if the key has had members. */
export async function* historyOf(
  steps: () => Steps,
  options: HistoryOptions,
): AsyncGenerator<KeyVersion> {
  const ids = new Sieve();
  let yielded = 0;
  for await (const version of versionsIn(untilFirstId(steps(), options, ids), options, ids)) {
    yielded += 1;
    yield version;
  }
  if (ids.isEmpty) return;
  for await (const version of versionsIn(steps(), options, ids)) if (--yielded < 0) yield version;
}

/** Collects the key's IDs, which may follow their members, and passes on the steps before them. */
async function* untilFirstId(steps: Steps, place: Place, ids: Sieve): AsyncGenerator<Step> {
  for await (const step of steps) {
    const lines = step.lines.filter((line) => isAbout(place, line));
    for (const id of lines.map(idIn)) if (id !== undefined) ids.add(id);
    if (ids.isEmpty) yield { ...step, lines };
  }
}

/** Whether the line writes or deletes the key. */
function isAbout({ db, name }: Place, line: string): boolean {
  const place = placeIn(line);
  if (place !== undefined) return place.name === name && place.db === db;
  return line === RESET || (flushedBy(line)?.includes(db) ?? false);
}

async function* versionsIn(steps: Steps, options: HistoryOptions, ids: Sieve) {
  using tracker = new MemberTracker();
  let pending: string[] = [];
  let shown: Found = {};
  let previousMs: number | undefined;
  for await (const { lines, mark } of steps) {
    for (const line of lines) {
      if (isAbout(options, line)) pending.push(line);
      const id = ownerOf(line);
      if (id === undefined ? line === RESET : ids.mayHave(id)) tracker.add(line);
    }
    if (mark === undefined) continue;
    const isGap = mark.late && previousMs !== undefined && mark.at - previousMs > EXACT_MS;
    // Only at a mark are a base and the members of a collection complete.
    const isWhole = !pending.includes(RESET);
    const due = pending.filter((it, at) => at === pending.length - 1 || (isWhole && !idIn(it)));
    for (const line of due) {
      const found = versionOf(line, tracker, options);
      if (isRepeat(shown, found)) continue;
      shown = found;
      yield { atMs: mark.at, afterMs: isGap ? previousMs : undefined, ...found };
    }
    [pending, previousMs] = [[], mark.at];
  }
}

function versionOf(line: string, tracker: MemberTracker, { db, name, limit }: HistoryOptions) {
  const version = versionIn(line);
  const whole = idIn(line) === undefined ? undefined : tracker.state.get(db, keyFromBytes(name));
  const entry = version === undefined ? undefined : (whole ?? readBackupEntry(line));
  return { version, entry, members: tracker.changesTo(entry?.collection, limit) };
}

/** Each base has the key again, and a new TTL keeps the version. */
function isRepeat(one: Found, other: Found): boolean {
  return one.version === other.version && isSameExpiry(one.entry ?? {}, other.entry ?? {});
}
