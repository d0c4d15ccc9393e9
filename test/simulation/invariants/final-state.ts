/**
 * Checks that every acknowledged write is still present after recovery. It looks at one key at a
 * time and gives a readable explanation. The linearizability checker then examines the whole
 * history and catches anything that this check misses.
 */
import { compareVersions } from "#core/entries/formats/version.ts";
import { type LoggedOperation, nameOf } from "./operation-log.ts";

/** Describes what was lost at this key, if anything. `final` is the key's final value. */
export function findLoss(
  key: string,
  final: string | undefined,
  operations: readonly LoggedOperation[],
): string | undefined {
  const changes = operations.filter((each) => each.key === key && each.kind !== "read");
  const acknowledged = changes.filter(({ outcome, version }) => outcome === "ok" && version);
  const last = acknowledged.reduce<LoggedOperation | undefined>(
    (newest, each) => (newest === undefined || isNewer(each, newest) ? each : newest),
    undefined,
  );
  if (last === undefined) {
    return undefined;
  }
  const lost = `${last.kind} ${nameOf(last.value)} of ${textOf(last)} was acknowledged`;
  if (final === undefined) {
    const mayBeRemoved = changes.some(
      (each) => each.kind === "delete" && each.outcome !== "refused" && !isOlder(each, last),
    );
    return mayBeRemoved ? undefined : `${lost}, but the key is absent`;
  }
  const standing = changes.find(({ value }) => value === final);
  return standing === undefined || isOlder(standing, last)
    ? `${lost}, but the key has the older value ${nameOf(final)}`
    : undefined;
}

function isNewer(one: LoggedOperation, other: LoggedOperation): boolean {
  return one.version !== undefined && other.version !== undefined
    ? compareVersions(one.version, other.version) > 0
    : false;
}

/** A change that was never observed may have any version, so it does not count as older. */
function isOlder(one: LoggedOperation, other: LoggedOperation): boolean {
  return one !== other && isNewer(other, one);
}

function textOf({ version }: LoggedOperation): string {
  return version === undefined ? "?" : `${version.epoch}.${version.sequence}`;
}
