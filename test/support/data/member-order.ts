/** Which hashes and sets must keep their order in a copy. See test/redis/allowances.md. */
import { isInteger } from "#base/numbers/integers.ts";

/** The small collections that one of the compared servers keeps in no order. */
export interface Unordered {
  readonly stringSets?: boolean;
  readonly timedHashes?: boolean;
  readonly all?: boolean;
}

/** A set's member, or a field with its value and perhaps an expiry time, which is -1 for none. */
type Member = string | readonly [name: string, value: string, expiresAtMs?: number];

export function unorderedIn(program: string): Unordered {
  const version = `${Bun.spawnSync([program, "--version"]).stdout}`;
  return { stringSets: / v=(6|7\.0)\./.test(version), timedHashes: version.startsWith("Valkey") };
}

/** Sorts the members by name, unless every server keeps their order. They are byte strings. */
export function comparable<T extends Member>(members: T[], unordered: Unordered = {}): T[] {
  if (!unordered.all && keepsOrder(members, unordered)) return members;
  const nameOf = (member: Member) => (typeof member === "string" ? member : member[0]);
  return members.toSorted((one, other) => (nameOf(one) < nameOf(other) ? -1 : 1));
}

/** These low limits also hold for the data of earlier releases. */
function keepsOrder(members: readonly Member[], { stringSets, timedHashes }: Unordered): boolean {
  if (members.every((it) => typeof it === "string" && isInteger(it))) return members.length <= 512;
  const isExempt = (it: Member) =>
    typeof it === "string" ? stringSets : timedHashes && (it[2] ?? -1) >= 0;
  if (members.length > 64 || members.some(isExempt)) return false;
  const texts = members.flatMap((it) => (typeof it === "string" ? it : [it[0], it[1]]));
  return texts.every(({ length }) => length <= 64) && texts.join("").length <= 2_048;
}
