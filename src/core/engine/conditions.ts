/** Checks a transaction's preconditions. A key that has expired counts as absent. */

import { type KvError, refusal } from "#base/errors.ts";
import { INJECTED_BUG } from "../contracts/injected-bug.ts";
import type { Condition } from "../contracts/requests/transaction.ts";
import { isCollection, summaryOf, toJson } from "../entries/formats/value.ts";
import { formatVersion } from "../entries/formats/version.ts";
import type { Replica } from "../entries/replica.ts";
import { isSameJson } from "./same-json.ts";
import { type Item, type View, wrongType } from "./view.ts";

/** Throws `condition_failed` unless all hold. The view must contain no uncommitted writes. */
export function checkConditions(
  conditions: readonly Condition[],
  view: View,
  replica: Replica,
): void {
  checkUnchanged(conditions, view, replica);
  for (const condition of conditions) {
    const { key, value } = condition;
    view.checked.reset(key);
    const item = value === undefined ? view.live(view.header(key)) : view.get(key);
    if (value !== undefined && isCollection(item?.type)) throw wrongType(key);
    if (!holds(condition, item)) throw conditionFailed(key, view.get(key));
    if (item === undefined && missesRemoval(condition, replica)) throw mayHaveChanged(key);
  }
}

/**
 * Whether `unchangedSince` may have overlooked the removal of this absent key. A flushed or expired
 * value keeps its sequence number until it is deleted. With `exists`, the client expects no value.
 */
function missesRemoval({ key, exists, unchangedSince }: Condition, replica: Replica): boolean {
  if (unchangedSince === undefined || exists !== undefined) return false;
  return replica.isHidden(key) || replica.expiryOf(key) !== undefined;
}

/**
 * Throws if a key was written after its condition's `unchangedSince`. An absent key that the
 * leader does not remember counts as changed if the tombstone that would show a write may be gone.
 */
function checkUnchanged(conditions: readonly Condition[], view: View, replica: Replica): void {
  let removed: ReadonlyMap<string, number> | undefined;
  const removedAt = (key: string) => {
    if (INJECTED_BUG === "removal-unseen") return 0;
    removed ??= removalsFor(conditions, replica);
    return removed.get(key) ?? replica.removals.keys.floor;
  };
  for (const { key, unchangedSince } of conditions) {
    if (unchangedSince === undefined || view.absentKeys?.isUnchanged(key, unchangedSince)) {
      continue;
    }
    if ((replica.sequenceOf(key) || removedAt(key)) > unchangedSince) throw mayHaveChanged(key);
  }
}

function mayHaveChanged(key: string): KvError {
  return refusal("condition_failed", "The key may have changed; read it and try again.", { key });
}

/**
 * Returns the sequence numbers of the deletes since the earliest `unchangedSince`, by key.
 * Conditions with a `version` are ignored here, because they fail on a deleted key anyway.
 */
function removalsFor(conditions: readonly Condition[], replica: Replica): Map<string, number> {
  const { newest } = replica;
  const after = conditions
    .filter(({ version }) => version === undefined)
    .reduce((least, each) => Math.min(least, each.unchangedSince ?? least), newest);
  return new Map(
    replica.removals.keys.between(after, newest).map((each) => [each.key, each.sequence]),
  );
}

function holds(condition: Condition, item: Item | undefined): boolean {
  const { version, versionIn, versionNotIn, exists, value } = condition;
  const current = versionText(item);
  const isAmong = (versions: readonly string[]) => current !== null && versions.includes(current);
  return (
    (exists === undefined || exists === (item !== undefined)) &&
    (version === undefined || version === current) &&
    (versionIn === undefined || isAmong(versionIn)) &&
    (versionNotIn === undefined || !isAmong(versionNotIn)) &&
    (value === undefined || (item !== undefined && hasValue(item, value)))
  );
}

function hasValue(item: Item, wanted: string): boolean {
  const { value, raw } = toJson(item);
  return !raw && isSameJson(value, wanted);
}

function conditionFailed(key: string, item: Item | undefined): KvError {
  const version = versionText(item);
  const what = item === undefined ? "there is no such key" : `its current version is ${version}`;
  return refusal(
    "condition_failed",
    `The condition on the key failed: ${what}. Nothing was changed; read the key and try again.`,
    { key, version, ...(item && (summaryOf(item) ?? valueDetail(item))) },
  );
}

function valueDetail(item: Item) {
  const { value, raw } = toJson(item);
  return { [raw ? "base64" : "value"]: JSON.parse(value) };
}

/** The key's version as clients see it, or null if the key is absent. */
function versionText(item: Item | undefined): string | null {
  return item?.clientVersion === undefined ? null : formatVersion(item.clientVersion);
}
