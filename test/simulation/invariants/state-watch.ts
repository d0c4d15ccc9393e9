/**
 * Checks what a node shows to readers after each of its steps. It must never show a value that no
 * client wrote, a refused write, two entries with the same version, or a key that reverts to before
 * an acknowledged write.
 *
 * An election gives entries new versions, so writes are ordered by their original version, from the
 * leader that accepted them. A key may revert only in the step in which the node switches to
 * another leader's state or restarts, and only from a write that was never acknowledged. The
 * restart case exists because a leader shows its own writes before they are on its disk.
 */
import { type Entry, versionOf } from "#core/entries/formats/entry.ts";
import { compareVersions, type Version } from "#core/entries/formats/version.ts";
import { type LoggedOperation, nameOf, type OperationLog } from "./operation-log.ts";
import type { Rule } from "./violation.ts";

/** A node as its readers see it. */
export interface Shown {
  readonly slot: number;
  /** The epoch of the leader whose state it shows. */
  readonly epoch: number;
  /** Changes when the node replaces its replica, for example with a snapshot. */
  readonly replica?: object;
  /** The visible entry of this key, which may be a tombstone. */
  read(key: string): Entry | "refused" | undefined;
  /** The stored entry of this key. During catch-up it can be newer than the visible one. */
  holds?(key: string): Entry | undefined;
}

interface KeyState {
  /** The epoch of the leader whose state was shown. */
  epoch: number;
  /** The last entry that was shown. A tombstone stays here after the node purges it. */
  entry: Entry | undefined;
  writer: LoggedOperation | undefined;
  /** The newest entry that was stored, whether or not it was shown. */
  held: Entry | undefined;
  /** The last entry that this process stored under this leader. */
  lastHeld?: Entry | undefined;
  /** The key currently has no visible entry. */
  forgotten: boolean;
  /** The process that showed this entry has died. */
  died: boolean;
  /** The last write that a process showed, still unanswered, when it died. */
  pendingAtDeath?: LoggedOperation | undefined;
  /** The replica was replaced, and the new one may never have received earlier tombstones. */
  renewed: boolean;
}

export interface StateWatchOptions {
  readonly nodes: number;
  readonly keys: readonly string[];
  readonly log: OperationLog;
  readonly broken: (rule: Rule, message: string, key: string) => void;
}

export class StateWatch {
  readonly #options: StateWatchOptions;
  readonly #states: KeyState[][];
  readonly #replicas = new Map<number, object | undefined>();
  /** The keys and values that were seen with each version. */
  readonly #byVersion = new Map<string, Set<string>>();
  /** The pairs of them that a leader has proposed in one batch. Only those may share a version. */
  readonly #batched = new Set<string>();
  /** Writes that were visible on some node. */
  readonly #seen = new Set<LoggedOperation>();
  /** Forwarded writes that several leaders have applied. */
  readonly #repeated = new Set<LoggedOperation>();
  readonly #replayed = new Set<LoggedOperation>();
  /** The delete that created each tombstone, if known. */
  readonly #removals = new Map<string, LoggedOperation>();

  constructor(options: StateWatchOptions) {
    this.#options = options;
    const nothing = (): KeyState => {
      const marks = { forgotten: false, died: false, renewed: false };
      return { epoch: 0, entry: undefined, writer: undefined, held: undefined, ...marks };
    };
    this.#states = Array.from({ length: options.nodes }, () => options.keys.map(nothing));
  }

  /** Called after each step of a node. */
  stepped(node: Shown): void {
    if (this.#replicas.get(node.slot) !== node.replica) {
      this.#replicas.set(node.slot, node.replica);
      this.renewed(node.slot);
    }
    this.#options.keys.forEach((key, at) => {
      const state = this.#states[node.slot]?.[at] as KeyState;
      const entry = node.read(key);
      const held = node.holds?.(key);
      const leaderChanged = state.epoch !== node.epoch;
      state.held = newest(state.held, held);
      state.lastHeld = held ?? (leaderChanged || state.died ? undefined : state.lastHeld);
      if (entry === "refused") {
        return;
      }
      state.epoch = node.epoch;
      const same = entry === undefined ? state.forgotten : isKnown(state, entry);
      if (!(same && state.forgotten === (entry === undefined))) {
        this.#look({ node, key, state, entry, leaderChanged });
      }
    });
  }

  /** Called when a node's process dies. Unacknowledged writes may disappear with it. */
  died(slot: number): void {
    for (const state of this.#states[slot] ?? []) {
      state.died = true;
      if (state.writer?.outcome === undefined) state.pendingAtDeath = state.writer;
    }
  }

  /** Called when a leader answers this write from the record of an earlier attempt. */
  replayed(writer: LoggedOperation): void {
    this.#replayed.add(writer);
  }

  /** Called when a node replaces its replica with a new, empty one. */
  renewed(slot: number): void {
    for (const state of this.#states[slot] ?? []) {
      state.renewed = true;
    }
  }

  /** Called when a leader has accepted this delete and created this tombstone. */
  removed(operation: LoggedOperation, entry: Entry): void {
    operation.version ??= entry;
    this.#removals.set(textOf(operation.key, entry), operation);
  }

  /**
   * Called when a leader proposes a write. A retry runs again if an election has dropped its first
   * application, so only the newest application counts as acknowledged.
   */
  proposed(writer: LoggedOperation, version: Version): void {
    const earlier = writer.version;
    if (earlier !== undefined) this.#repeated.add(writer);
    if (earlier !== undefined && compareVersions(version, earlier) < 0) return;
    for (const state of this.#states.flat()) {
      if (state.writer === writer) state.writer = { ...writer, outcome: "unknown" };
    }
    writer.version = version;
  }

  /** Called with the writes of a batch, which has each key once. */
  batched(writes: readonly Pick<Entry, "key" | "value">[]): void {
    const contents = writes.map(({ key, value }) => `${key} ${value}`);
    for (const one of contents) for (const other of contents) this.#batched.add(`${one}\n${other}`);
  }

  /** Called when a write is refused. It must not have been visible anywhere. */
  refused(operation: LoggedOperation): void {
    if (this.#seen.has(operation)) {
      const message = `${nameOf(operation.value)} was visible and was then refused`;
      this.#options.broken("refused", message, operation.key);
    }
  }

  /** The last entry that the node showed for a key. */
  shownAt(slot: number, key: string): Entry | undefined {
    return this.#states[slot]?.[this.#options.keys.indexOf(key)]?.entry;
  }

  /** The newest entry that the node has stored for a key, across all restarts. */
  heldAt(slot: number, key: string): Entry | undefined {
    return this.#states[slot]?.[this.#options.keys.indexOf(key)]?.held;
  }

  #look(seen: {
    node: Shown;
    key: string;
    state: KeyState;
    entry: Entry | undefined;
    leaderChanged: boolean;
  }): void {
    const { node, key, state, entry } = seen;
    if (entry === undefined) {
      // Purging a tombstone changes nothing for readers.
      if (state.entry?.value !== undefined) {
        const isRemoved = isRemovedUnseen(state) || this.#isRemovedLater(key, state);
        if (!isRemoved && !(state.renewed && this.#mayBeRemoved(key))) {
          this.#wentBack(seen, "absent");
        }
        state.entry = undefined;
        state.writer = undefined;
      }
      state.forgotten = true;
      state.died = false;
      state.renewed = false;
      return;
    }
    const writer = this.#writerOf(node, key, entry);
    const previous = state.entry;
    if (
      previous !== undefined &&
      isOlder({ entry, writer }, { entry: previous, writer: state.writer })
    ) {
      this.#wentBack(seen, `${nameOf(entry.value)} of ${versionText(entry)}`);
    }
    state.entry = entry;
    state.writer = writer;
    state.forgotten = false;
    state.died = false;
    state.renewed = false;
  }

  /** A tombstone beyond the limits can arrive and be purged in one step. */
  #isRemovedLater(key: string, { writer }: KeyState): boolean {
    const written = writer?.version;
    return [...this.#removals.values()].some(
      ({ key: removed, version }) =>
        removed === key && written && version && compareVersions(version, written) > 0,
    );
  }

  #mayBeRemoved(key: string): boolean {
    return this.#options.log.operations.some(
      (each) => each.kind === "delete" && each.key === key && each.outcome !== "refused",
    );
  }

  /** Checks that this entry may be visible, and returns the operation that wrote it. */
  #writerOf(node: Shown, key: string, entry: Entry): LoggedOperation | undefined {
    const { log, broken } = this.#options;
    const version = versionText(entry);
    const content = `${key} ${entry.value}`;
    const contents = this.#byVersion.getOrInsertComputed(version, () => new Set());
    for (const known of contents) {
      if (known === content || this.#batched.has(`${known}\n${content}`)) continue;
      broken(
        "version",
        `version ${version} is both ${shorten(known)} and ${shorten(content)}`,
        key,
      );
    }
    contents.add(content);
    if (entry.value === undefined) {
      return this.#removals.get(textOf(key, entry));
    }
    const writer = log.writerOf(entry.value);
    if (writer === undefined || writer.key !== key) {
      broken(
        "invented",
        `node ${node.slot} shows ${nameOf(entry.value)}, which no client wrote to this key`,
        key,
      );
      return undefined;
    }
    if (writer.outcome === "refused") {
      broken("refused", `node ${node.slot} shows ${nameOf(entry.value)}, which was refused`, key);
    }
    writer.version ??= entry;
    this.#seen.add(writer);
    const origin = versionOf(entry);
    const isDropped = this.#repeated.has(writer) && compareVersions(origin, writer.version) < 0;
    return isDropped ? { ...writer, outcome: "unknown", version: origin } : writer;
  }

  #wentBack(
    seen: { node: Shown; key: string; state: KeyState; leaderChanged: boolean },
    to: string,
  ): void {
    const { node, key, state, leaderChanged } = seen;
    const from = state.entry as Entry;
    const { writer, died, pendingAtDeath } = state;
    // The next leader may acknowledge a write that never reached the disk of the one that died.
    const mayLack = died && writer === pendingAtDeath && writer && this.#replayed.has(writer);
    const acknowledged = writer?.outcome === "ok" && !mayLack;
    if (acknowledged || !(leaderChanged || died)) {
      const why = acknowledged ? "which was acknowledged" : "with no change of leader";
      const what = `${nameOf(from.value)} of ${versionText(from)}`;
      const message = `node ${node.slot} showed ${what}, ${why}, and now shows ${to}`;
      this.#options.broken("backwards", message, key);
    }
  }
}

/** Whether a newer tombstone arrived and was purged while catch-up showed the older state. */
function isRemovedUnseen({ entry, lastHeld }: KeyState): boolean {
  return lastHeld?.value === undefined && newest(entry, lastHeld) !== entry;
}

function newest(one: Entry | undefined, other: Entry | undefined): Entry | undefined {
  if (one === undefined || other === undefined) return one ?? other;
  return compareVersions(one, other) < 0 ? other : one;
}

/** Whether two reads of one key returned the same write. */
export function isSame(one: Entry | undefined, other: Entry | undefined): boolean {
  if (one === undefined || other === undefined) {
    return one === other;
  }
  return compareVersions(one, other) === 0 && one.value === other.value;
}

/** Whether the same process and replica still show the same entry. */
function isKnown({ entry: known, died, renewed }: KeyState, entry: Entry): boolean {
  return !died && !renewed && isSame(entry, known);
}

interface Seen {
  readonly entry: Entry;
  readonly writer: LoggedOperation | undefined;
}

/** Compares the original versions if they are known, and the current ones otherwise. */
function isOlder(one: Seen, other: Seen): boolean {
  const ofOne: Version = one.writer?.version ?? one.entry;
  const ofOther: Version = other.writer?.version ?? other.entry;
  if (one.writer?.version === undefined || other.writer?.version === undefined) {
    // The original version of a tombstone of unknown origin may be any lower one.
    return compareVersions(one.entry, other.entry) < 0;
  }
  return compareVersions(ofOne, ofOther) < 0;
}

function textOf(key: string, version: Version): string {
  return `${versionText(version)} ${key}`;
}

function versionText({ epoch, sequence }: Version): string {
  return `${epoch}.${sequence}`;
}

function shorten(text: string): string {
  return text.length > 40 ? `${text.slice(0, 40)}…` : text;
}
