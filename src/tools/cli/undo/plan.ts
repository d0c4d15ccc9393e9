/** Decides for each key of the window whether undo restores, deletes or skips it. */
import { keyFromBytes } from "#base/encoding/binary-keys.ts";
import { isLibraryLine, RESET } from "#core/contracts/api/backup.ts";
import { flushedBy, type Mark, versionIn } from "#core/contracts/api/changes.ts";
import { EXACT_MS, type Step } from "../archive/archive.ts";
import { refuseIncomplete } from "../archive/stored-state.ts";
import { type BackupEntry, readBackupEntry } from "../transfer/backup-format.ts";
import { DRIFT_MS } from "../transfer/own-writes.ts";
import { SortedBackup } from "../transfer/sorted-backup.ts";
import { type ChangedKey, ChangedKeys, type Scope } from "./changed-keys.ts";
import { compare, type Held, hasOnlyAged, isSameExpiry, JITTER_MS, lifeEndOf } from "./contents.ts";
import { idIn, ownerOf, type Place, Sieve } from "./key-lines.ts";
import { isHalfWritten } from "./large-keys.ts";

export type Steps = AsyncIterable<Step> | Iterable<Step>;

export interface LaterStep extends Step {
  /** Set for the reset of a base that began before the previous mark, and misses no delete. */
  readonly hidesNothing?: true;
}

/** Each function may be called twice. */
export interface Window {
  /** A reset, a base, and the changes up to the window. */
  before(): Steps;
  within(): Steps;
  /** The window's last mark. */
  readonly end: Mark;
}

export interface PlanOptions extends Scope {
  /** Restores absent keys even if a gap may hide that they were written and deleted since. */
  readonly restoreAbsent?: boolean | undefined;
}

/** `version` is the one that the key must still have, or null if it must be absent. */
export type Decision =
  | { readonly action: "restore"; readonly version: string | null; readonly earlier: Held }
  | { readonly action: "delete"; readonly version: string }
  | { readonly action: "skip"; readonly reason: "written" | "gap"; readonly isAbsent?: boolean };

export class Plan implements Disposable {
  readonly keys: ChangedKeys;
  /** The newest mark. Its time, which is the leader's, decides what has expired. */
  mark: Mark;
  /** Whether the window has the line of a function library outside a base. */
  hasLibraries = false;
  readonly #options: PlanOptions;
  /** The keys with an ID: before the window, at its end, and at the newest mark. */
  readonly #states = {
    earlier: new SortedBackup("all"),
    ended: new SortedBackup("all"),
    current: new SortedBackup("all"),
  };
  /** The IDs that `ended` and `current` need. */
  readonly #ids = new Sieve();
  /** Whether the current step has a reset or a flush. */
  #hasUnnamedDeletes = false;
  /** Whether there has been a flush since the start of the window. */
  #hasFlush = false;
  #mayHideDeletes = false;

  private constructor(options: PlanOptions, end: Mark) {
    this.keys = new ChangedKeys(options);
    this.mark = end;
    this.#options = options;
  }

  /** Reads the window. The caller must then pass all later steps to `observe`. */
  static async of(window: Window, options: PlanOptions): Promise<Plan> {
    using stack = new DisposableStack();
    const plan = stack.use(new Plan(options, window.end));
    await plan.#findKeys(window);
    await plan.#findMembers(window);
    stack.move();
    return plan;
  }

  async #findKeys({ before, within }: Window): Promise<void> {
    let isInBase = false;
    for await (const { lines, mark } of within()) {
      for (const line of lines) {
        isInBase ||= line === RESET;
        this.hasLibraries ||= !isInBase && isLibraryLine(line);
        this.#hasFlush ||= this.#flushesScope(line);
        this.keys.addWindow(line, isInBase);
      }
      isInBase &&= mark === undefined;
    }
    for await (const { lines } of before()) for (const line of lines) this.keys.addEarlier(line);
    this.keys.dropUnchanged();
  }

  /** Members may precede their key, or have been added under another key, so this reads again. */
  async #findMembers({ before, within }: Window): Promise<void> {
    const { earlier, ended, current } = this.#states;
    const earlierIds = new Sieve();
    for (const { id } of this.keys.ids("earlier")) earlierIds.add(id);
    for (const { id } of this.keys.ids("ended")) this.#ids.add(id);
    if (earlierIds.isEmpty && this.#ids.isEmpty) return;
    for await (const { lines } of before()) {
      feed([earlier], lines, earlierIds);
      if (!this.#ids.isEmpty) feed([ended, current], lines, this.#ids);
    }
    for (const { db, name } of this.keys.ids("earlier")) {
      refuseIncomplete(earlier, earlier.get(db, keyFromBytes(name)) as BackupEntry);
    }
    if (this.#ids.isEmpty) return;
    for await (const { lines } of within()) feed([ended, current], lines, this.#ids);
  }

  /** Applies a step after the window. Decisions are valid only after a step with a mark. */
  observe({ lines, mark, hidesNothing }: LaterStep): void {
    for (const line of lines) {
      const id = this.keys.addLater(line, hidesNothing) ? idIn(line) : undefined;
      if (id !== undefined) this.#ids.add(id);
      const isFlush = this.#flushesScope(line);
      this.#hasFlush ||= isFlush;
      this.#hasUnnamedDeletes ||= isFlush || (line === RESET && !hidesNothing);
    }
    // Until its mark, a step may have members whose key has not been named yet.
    feed([this.#states.current], lines, mark && this.#ids);
    if (mark === undefined) return;
    // While the leader's clock is behind, its marks repeat one time, however far apart they are.
    const isUndated = mark.late === true && mark.at === this.mark.at;
    const isGap = isUndated || mark.at - this.mark.at > EXACT_MS;
    this.#mayHideDeletes ||= this.#hasUnnamedDeletes && isGap;
    this.#hasUnnamedDeletes = false;
    // The delete of an absent key is what remains if a key is created and deleted at once. But
    // before a late mark, it may also repeat a delete after a failover, or be part of a flush.
    const repeat = this.#hasFlush && !isGap ? undefined : "isDoubted";
    this.keys.addMark(mark.at, mark.late ? repeat : "wasCreated");
    this.mark = mark;
  }

  #flushesScope(line: string): boolean {
    return flushedBy(line)?.some((db) => db === (this.#options.db ?? db)) ?? false;
  }

  /** Returns undefined if the key needs no change, and is not worth listing. */
  decide(key: ChangedKey): Decision | undefined {
    const nowMs = this.mark.at;
    const earlier = this.#unlessExpired(this.#held("earlier", key, key.earlier));
    const ended = this.#held("ended", key, key.ended);
    const change = compare(earlier, this.#unlessExpired(ended), nowMs);
    if (change === "same" || (change === "value" && hasOnlyDrifted(key))) return undefined;
    const line = key.later ?? key.ended;
    const last = key.later === null ? ended : this.#held("current", key, line);
    const current = key.goneAtMs === null ? this.#unlessExpired(last) : undefined;
    const likeness = compare(earlier, current, nowMs);
    if (likeness === "same") return undefined;
    if (this.#wasWritten(key, ended, last)) {
      if (likeness === "value") return undefined;
      const isOwn = earlier && current && isHalfWritten({ earlier, ended, current }, nowMs);
      if (!isOwn) return { action: "skip", reason: "written", isAbsent: current === undefined };
    }
    const isDoubted = this.#mayHideDeletes || key.isDoubted;
    if (current === undefined && isDoubted && !this.#options.restoreAbsent) {
      return { action: "skip", reason: "gap" };
    }
    const version = current ? (versionIn(line as string) as string) : null;
    if (earlier === undefined) return { action: "delete", version: version as string };
    return { action: "restore", version, earlier };
  }

  /** Whether a client has written the key since the window. TTLs and expiry do not count. */
  #wasWritten(key: ChangedKey, ended: Held | undefined, last: Held | undefined): boolean {
    if (key.wasCreated || ended === undefined || last === undefined) return key.wasCreated === 1;
    const hasNewVersion = versionIn(key.later ?? key.ended ?? "") !== versionIn(key.ended ?? "");
    if (hasNewVersion && !hasOnlyAged(ended, last, this.mark.at)) return true;
    const lastsUntilMs = key.goneAtMs ?? (this.#unlessExpired(last) ? undefined : this.mark.at);
    if (lastsUntilMs === undefined) return false;
    // A client that has cut a key's life short with a TTL has deleted it.
    return Math.max(lifeEndOf(ended), lifeEndOf(last)) > lastsUntilMs + JITTER_MS;
  }

  #held(time: "earlier" | "ended" | "current", { db, name }: Place, line: string | null) {
    if (line === null) return undefined;
    const state = this.#states[time];
    const whole = idIn(line) === undefined ? undefined : state.get(db, keyFromBytes(name));
    return { state, entry: whole ?? readBackupEntry(line) };
  }

  #unlessExpired(held: Held | undefined): Held | undefined {
    return held && lifeEndOf(held) > this.mark.at ? held : undefined;
  }

  [Symbol.dispose](): void {
    for (const part of [this.keys, ...Object.values(this.#states)]) part[Symbol.dispose]();
  }
}

/**
 * A base repeats each key with its expiry by the clock of that time, which may be another leader's.
 * A client that changes the TTL of a field gives the hash a new version.
 */
function hasOnlyDrifted({ wasNamed, earlier, ended }: ChangedKey): boolean {
  if (wasNamed || earlier === null || ended === null) return false;
  const [one, other] = [readBackupEntry(earlier), readBackupEntry(ended)];
  return versionIn(earlier) === versionIn(ended) && isSameExpiry(one, other, DRIFT_MS);
}

/** Adds the lines that refer to one of these IDs, or to any. */
function feed(states: readonly SortedBackup[], lines: readonly string[], ids: Sieve | undefined) {
  for (const line of lines) {
    const id = ownerOf(line);
    const isNeeded = id === undefined ? line === RESET : (ids?.mayHave(id) ?? true);
    if (isNeeded) for (const state of states) state.add(line, "");
  }
}
