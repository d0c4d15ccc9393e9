/**
 * What an undo may and must do with one key, given the values that the key has had. The model does
 * not know when a short TTL ends, so it allows either result where that matters.
 */
import type { Outcome } from "#tools/cli/undo/apply.ts";
import { type Held, hasSameValue, mayExpire, showHeld } from "./contents.ts";

export interface Change {
  readonly from: Held | undefined;
  readonly to: Held | undefined;
  /** Whether it was committed after the undo had started. */
  readonly isConcurrent: boolean;
  /** Whether it was merged within less than a gap, where a flush or a base may hide a delete. */
  readonly isUnseen: boolean;
  /** Whether a loss has taken it back, or has caused it. The archive may have seen it or not. */
  readonly isLost: boolean;
}

export interface WrittenBatch {
  readonly version: string | null;
  /** Whether its conditions fail for an absent key that was created and deleted meanwhile. */
  readonly seesDeletes: boolean;
}

export interface KeyStory {
  /** What the key held before the window, and at its end. */
  readonly earlier: Held | undefined;
  readonly ended: Held | undefined;
  /** The changes from the end of the window to the end of the undo, including the undo's own. */
  readonly changes: readonly Change[];
  /** What the undo has reported, and the batch that has written the key. */
  readonly outcome: Outcome | undefined;
  readonly batch: WrittenBatch | undefined;
  /** Whether the archive or the undo has merged changes since the window. */
  readonly hasMergedChanges: boolean;
  /** Whether the window may repeat the key's line, with an expiry by another reading of a clock. */
  readonly mayRepeat: boolean;
  /** Whether one request may have created and deleted it since the window. */
  readonly wasFleeting: boolean;
}

export function findFault(story: KeyStory): string | undefined {
  const { outcome, batch } = story;
  const isUndone = outcome !== undefined && outcome.action !== "skip";
  if (isUndone !== (batch !== undefined)) return "is reported in another way than it was written";
  if (outcome && !isVague(story) && hasSameValue(story.earlier, story.ended)) {
    return "is listed, although the window has left it as it was";
  }
  return isUndone ? faultOfUndone(story) : faultOfKept(story);
}

function faultOfUndone(story: KeyStory): string | undefined {
  const { earlier, changes, outcome, batch } = story;
  const restores = outcome?.action === "restore";
  const own = changes.findIndex(({ to, isConcurrent }) =>
    restores ? to?.version === batch?.version : to === undefined && isConcurrent,
  );
  const result = changes[own];
  if (result === undefined) return isVague(story) ? undefined : "was reported, but not written";
  if (!mayExpire(earlier) && !hasSameValue(result.to, earlier)) {
    return `was set to ${showHeld(result.to)}`;
  }
  if (!isVague(story) && hasSameValue(result.from, earlier)) return "was written needlessly";
  // Only a key that is absent again can hide that it was written.
  const mayHide = story.ended === undefined || mayExpire(story.ended);
  const isHidden = ({ isUnseen, isConcurrent }: Change) =>
    mayHide && result.from === undefined && (isUnseen || (isConcurrent && !batch?.seesDeletes));
  // Beside a change of a field's TTL, a hash that is written with the same values looks unwritten.
  const before = changes.slice(0, own);
  const hasAged = before.some((it) => isSameHash(it) && kindOf(it) === "unknown");
  const isExcused = (change: Change) => isHidden(change) || (hasAged && isSameHash(change));
  const lost = before.find((it) => kindOf(it) === "write" && !isExcused(it));
  return lost && `was undone, although it was set to ${showHeld(lost.to)} after the window`;
}

function faultOfKept(story: KeyStory): string | undefined {
  const { earlier, ended, changes, outcome, hasMergedChanges } = story;
  if (isVague(story) || hasSameValue(earlier, ended)) return undefined;
  const values = [ended, ...changes.map(({ to }) => to)];
  // The undo has decided on one of these.
  const candidates = values.slice(changes.filter(({ isConcurrent }) => !isConcurrent).length);
  const isWritten = story.wasFleeting || changes.some((change) => kindOf(change) !== "ttl");
  if (outcome === undefined) {
    const isBack = (held: Held | undefined) =>
      isWritten ? held?.content === earlier?.content : hasSameValue(held, earlier);
    const needsNothing = candidates.some((held) => isBack(held) || mayExpire(held));
    return needsNothing ? undefined : "is neither undone nor listed";
  }
  if (candidates.every((held) => hasSameValue(held, earlier))) return "is listed needlessly";
  if (outcome.reason !== "gap") return isWritten ? undefined : "is skipped, although not written";
  const mayBeAbsent = candidates.some((held) => held === undefined || mayExpire(held));
  return hasMergedChanges && mayBeAbsent
    ? undefined
    : "is skipped for a gap that can't hide anything";
}

function isVague({ earlier, ended, mayRepeat }: KeyStory): boolean {
  const mayShift = mayRepeat && Boolean(earlier?.ttls) && hasSameValue(earlier, ended);
  return mayShift || mayExpire(earlier) || mayExpire(ended);
}

function isSameHash({ from, to }: Change): boolean {
  return from?.content.startsWith("hash ") === true && from.content === to?.content;
}

/** A change of TTL is no write, and neither is an expiry. Both give a hash a new version. */
function kindOf({ from, to, isLost }: Change): "write" | "ttl" | "unknown" {
  if (isLost) return "unknown";
  if (from === undefined) return "write";
  if (from.version === to?.version) return "ttl";
  const isHash = from.content.startsWith("hash ");
  if (mayExpire(from) && (to === undefined || isHash)) return "unknown";
  const mayBeFieldTtl = isHash && from.content === to?.content && from.ttls + to.ttls !== "";
  return mayBeFieldTtl ? "unknown" : "write";
}
