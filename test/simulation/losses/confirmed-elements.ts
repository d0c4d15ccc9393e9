/**
 * Checks what an election that loses writes may do to the contents of a collection. It knows only
 * the states that leaders had, and how far the survivors had confirmed them.
 */
import { GROUP_TAG } from "#core/entries/collections/group-records.ts";
import { membersIn } from "#core/entries/collections/member-chunks.ts";
import {
  type CollectionMember,
  memberOf,
  prefixOf,
} from "#core/entries/collections/member-entry.ts";
import type { Entry } from "#core/entries/formats/entry.ts";
import { compareVersions, type Version } from "#core/entries/formats/version.ts";
import { primaryOf, type Stored } from "../collections/stored.ts";

/** What each end of a list or stream may lose. */
const CHUNK = { members: 64, bytes: 1_024 };

interface State {
  readonly version: Version;
  readonly stored: Stored | undefined;
}

export class ConfirmedElements {
  readonly #states = new Map<string, State[]>();
  readonly #memberEntries: Entry[] = [];
  readonly #keepsRemovals: boolean;

  /** Confirmed elements are guaranteed only if followers have the memory to keep back removals. */
  constructor(options: { readonly keepsRemovals: boolean }) {
    this.#keepsRemovals = options.keepsRemovals;
  }

  /** Records a key as a leader had it at this version, before the loss. */
  record(key: string, version: Version, stored: Stored | undefined): void {
    this.#states.getOrInsert(key, []).push({ version, stored });
  }

  /**
   * Records an entry of members. If a later command of its batch replaces the key, the collection
   * has had these members, but no state shows them.
   */
  recordMembers(entry: Entry): void {
    this.#memberEntries.push(entry);
  }

  /** The members that this collection was given after the confirmed state. */
  #givenTo(shown: Stored, confirmed: Version): Stored {
    const prefix = prefixOf(shown.metadata.id);
    const given = this.#memberEntries
      .filter((entry) => entry.key.startsWith(prefix) && compareVersions(entry, confirmed) > 0)
      .map(({ key, value = "" }) => memberOf(key, value));
    const isRecord = ({ name }: CollectionMember) =>
      shown.type === "stream" && name.startsWith(GROUP_TAG);
    const members = given.filter((member) => !isRecord(member));
    const isChunked = shown.type === "list" || shown.type === "stream";
    const records = given.filter(isRecord);
    return { ...shown, members: isChunked ? members.flatMap(membersIn) : members, records };
  }

  /** `shown` has all collections of a node after the loss. The survivors had all of `confirmed`. */
  findFault(shown: readonly Stored[], confirmed: Version): string | undefined {
    const courses = new Map<string, (Stored | undefined)[]>();
    for (const [key, states] of this.#states) {
      // A node that was rolled back may lead an old epoch long after the newer ones.
      states.sort((one, other) => compareVersions(one.version, other.version));
      const at = states.findLastIndex(({ version }) => compareVersions(version, confirmed) <= 0);
      const since = states.slice(Math.max(0, at)).map(({ stored }) => stored);
      courses.set(key, at < 0 ? [undefined, ...since] : since);
    }
    const possible = [...courses.values()].flat().filter((stored) => stored !== undefined);
    for (const stored of shown) {
      const fault = findInvented(stored, [...possible, this.#givenTo(stored, confirmed)]);
      if (fault !== undefined) return `${stored.key} ${fault}`;
    }
    for (const [key, course] of this.#keepsRemovals ? courses : []) {
      const fault = findMissing(
        shown.find((stored) => stored.key === key),
        course,
      );
      if (fault !== undefined) return `${key} ${fault}`;
    }
    return undefined;
  }
}

/** Finds a member that is there twice, or that was already gone in the confirmed state. */
function findInvented(shown: Stored, possible: readonly Stored[]): string | undefined {
  const { type, members, records } = shown;
  const alike = possible.filter((stored) => stored.type === type);
  const names = namesOf(shown);
  const twice = names.find((name, at) => names.indexOf(name) < at);
  if (twice !== undefined) return `has ${shorten(twice)} twice`;
  const known = new Set(alike.flatMap((stored) => textsOf(stored)));
  const isKnown = (text: string, at: number) => {
    if (known.has(text)) return true;
    // A chunk that never arrived reads as zeros, and the last one may be cut off.
    const isCutOff = at === members.length - 1 && known.values().some((it) => it.startsWith(text));
    return type === "chunks" && (isCutOff || text === `${members[at]?.name}=`);
  };
  const invented = textsOf({ type, members, records }).find((text, at) => !isKnown(text, at));
  return invented && `has ${shorten(invented)}, which it cannot have had since the confirmed state`;
}

/** `course` has the key's confirmed state, and then all later ones. */
function findMissing(shown: Stored | undefined, course: readonly (Stored | undefined)[]) {
  const [confirmed] = course;
  const isSame = (stored: Stored | undefined): stored is Stored =>
    stored?.metadata.id === confirmed?.metadata.id &&
    stored?.metadata.isPacked === confirmed?.metadata.isPacked;
  // A key that was deleted, renamed or converted may lose more.
  if (confirmed === undefined || !course.every(isSame)) return undefined;
  const { type } = confirmed;
  const later = course.map((stored) => new Set(namesOf(stored)));
  const stays = (member: CollectionMember) => later.every((it) => it.has(nameOf(type, member)));
  const kept = confirmed.members.filter(stays);
  const isOrdered = type === "list" || type === "stream";
  const inner = isOrdered
    ? kept.slice(inChunk(kept), kept.length - inChunk(kept.toReversed()))
    : kept;
  const shrunk = isOrdered ? leftByShrunkChunks(course) : new Set<string>();
  const required = [
    ...inner.filter(({ name }) => !shrunk.has(name)),
    ...primaryOf(confirmed.records).filter(stays),
  ];
  const names = shown === undefined ? [] : namesOf(shown);
  const missing = required.map((it) => nameOf(type, it)).filter((name) => !names.includes(name));
  if (missing.length > 0) {
    return `lacks ${missing.map(shorten).join(", ")}, which were confirmed and never removed`;
  }
  if (type === "chunks") return findZeroed(shown as Stored, course);
  const ranks = kept.map((it) => names.indexOf(nameOf(type, it))).filter((rank) => rank >= 0);
  const isShuffled = isOrdered && ranks.some((rank, at) => rank < (ranks[at - 1] ?? 0));
  return isShuffled ? "has its confirmed elements in another order" : undefined;
}

/**
 * The positions that a chunk has covered, and that a later chunk with the same name no longer does.
 * That one overwrites it, so they are lost unless their new chunk has arrived too. The repair's
 * DESIGN.md names this limit.
 */
function leftByShrunkChunks(course: readonly Stored[]): Set<string> {
  const covered = new Map<string, readonly string[]>();
  const left = new Set<string>();
  for (const entry of course.flatMap(({ entries }) => entries)) {
    const names = membersIn(entry).map(({ name }) => name);
    const last = names.at(-1) as string;
    for (const name of covered.get(entry.name) ?? []) if (name > last) left.add(name);
    covered.set(entry.name, names);
  }
  return left;
}

function findZeroed(shown: Stored, course: readonly Stored[]): string | undefined {
  const isZero = ({ members }: Stored, at: number) => !/[^\0]/.test(members[at]?.value ?? "");
  const at = shown.members.findIndex(
    (_, at) => isZero(shown, at) && !course.some((it) => isZero(it, at)),
  );
  return at < 0 ? undefined : `has zeros in place of its confirmed chunk ${at}`;
}

/** How many of the first members fit into one chunk. */
function inChunk(members: readonly CollectionMember[]): number {
  let [count, bytes] = [0, 0];
  for (const { value } of members.slice(0, CHUNK.members)) {
    bytes += value.length;
    if (bytes <= CHUNK.bytes) count += 1;
  }
  return count;
}

/** Clients do not see the positions in a list. Its elements are unique. */
function nameOf(type: string, { name, value }: CollectionMember): string {
  return type === "list" ? value : name;
}

function namesOf({ type, members, records }: Stored): string[] {
  return [...members, ...primaryOf(records)].map((member) => nameOf(type, member));
}

/** The members with their values, and then the records, whose values a repair may change. */
function textsOf({ type, members, records }: Pick<Stored, "type" | "members" | "records">) {
  const textOf = ({ name, value }: CollectionMember) => {
    if (type === "list") return value;
    return `${name}=${type === "chunks" ? withoutPadding(value) : value}`;
  };
  return [...members.map(textOf), ...primaryOf(records).map(({ name }) => name)];
}

function withoutPadding(chunk: string): string {
  let end = chunk.length;
  while (chunk[end - 1] === "\0") end -= 1;
  return chunk.slice(0, end);
}

function shorten(text: string): string {
  return JSON.stringify(text.replace(/\.+$/, "").slice(0, 40));
}
