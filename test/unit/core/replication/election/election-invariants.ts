/**
 * The history that election-world.ts checks each member against: what each leader started with and
 * accepted, and which writes were committed.
 *
 * An election gives uncommitted entries new versions. Here each version has a *root*, the version
 * under which the write was first accepted, so that a write can be tracked across any number of
 * elections.
 */
import type { Entry } from "#core/entries/formats/entry.ts";
import { compareVersions, type Version } from "#core/entries/formats/version.ts";
import type { Replica } from "#core/entries/replica.ts";

interface Lineage {
  /** All entries in this leader's state, by key, oldest first. */
  readonly byKey: Map<string, Entry[]>;
  readonly bySequence: Map<number, Entry>;
}

export class History {
  /** By epoch. */
  readonly #lineages = new Map<number, Lineage>();
  readonly #roots = new Map<string, Version>();
  /** The roots of committed writes, by key and then by version string. */
  readonly #committed = new Map<string, Map<string, Version>>();
  /** The newest root of a tombstone that may be purged, by key. */
  readonly #dropped = new Map<string, Version>();
  readonly keys = new Set<string>();

  /** Records a new leader and its initial state. */
  started(epoch: number, start: Iterable<Entry>): void {
    this.#lineages.set(epoch, { byKey: new Map(), bySequence: new Map() });
    for (const entry of start) {
      this.accepted(epoch, entry);
    }
  }

  /** Records that `entry` is `original` under a new version. */
  renamed(entry: Entry, original: Entry): void {
    this.#roots.set(name(entry), this.root(original));
  }

  accepted(epoch: number, entry: Entry): void {
    const { byKey, bySequence } = this.#lineage(epoch);
    this.keys.add(entry.key);
    byKey.set(entry.key, [...(byKey.get(entry.key) ?? []), entry]);
    bySequence.set(entry.sequence, entry);
  }

  committed(epoch: number, sequence: number): void {
    const entry = this.#lineage(epoch).bySequence.get(sequence);
    if (entry !== undefined) {
      const root = this.root(entry);
      const ofKey = this.#committed.get(entry.key) ?? new Map<string, Version>();
      this.#committed.set(entry.key, ofKey.set(name(root), root));
    }
  }

  /** Records that a leader allows tombstones up to this sequence number to be purged. */
  dropping(epoch: number, upTo: number): void {
    for (const entry of this.#lineage(epoch).bySequence.values()) {
      if (entry.value === undefined && entry.sequence <= upTo) {
        const root = this.root(entry);
        const known = this.#dropped.get(entry.key);
        if (known === undefined || compareVersions(known, root) < 0) {
          this.#dropped.set(entry.key, root);
        }
      }
    }
  }

  /** Returns a version's root. A new leader must start with the newest root of each key. */
  root(version: Version): Version {
    return this.#roots.get(name(version)) ?? version;
  }

  /**
   * Whether a tombstone with this version, or a newer one of the same key, may have been purged.
   */
  wasDropped(key: string, root: Version): boolean {
    const dropped = this.#dropped.get(key);
    return dropped !== undefined && compareVersions(dropped, root) >= 0;
  }

  isCommitted(key: string, root: Version): boolean {
    return this.#committed.get(key)?.has(name(root)) ?? false;
  }

  /**
   * Describes a committed write that this replica lacks, or returns undefined if it has them all.
   */
  lostIn(replica: Replica): string | undefined {
    for (const [key, roots] of this.#committed) {
      const current = replica.get(key);
      for (const root of roots.values()) {
        const known =
          current === undefined
            ? this.wasDropped(key, root)
            : compareVersions(this.root(current), root) >= 0;
        if (!known) {
          return `"${key}" of ${name(root)}`;
        }
      }
    }
    return undefined;
  }

  /**
   * Whether the replica has the entry with this sequence number, or a newer one of the same key.
   */
  holds(epoch: number, replica: { get(key: string): Entry | undefined }, sequence: number) {
    const entry = this.#lineage(epoch).bySequence.get(sequence);
    if (entry === undefined) {
      return true;
    }
    const current = replica.get(entry.key);
    return current === undefined
      ? this.wasDropped(entry.key, this.root(entry))
      : compareVersions(current, entry) >= 0;
  }

  sequences(epoch: number): Iterable<number> {
    return this.#lineage(epoch).bySequence.keys();
  }

  /**
   * Describes what is wrong with a replica that is synced to this epoch's leader up to `watermark`.
   */
  faultOf(epoch: number, replica: Replica, watermark: number): string | undefined {
    for (const key of this.keys) {
      const current = replica.get(key);
      const known = this.#lineage(epoch).byKey.get(key) ?? [];
      if (current !== undefined && !known.some((entry) => name(entry) === name(current))) {
        const forgotten = current.value === undefined && this.wasDropped(key, this.root(current));
        if (!forgotten) {
          return `dead: "${key}" of ${name(current)} is not the leader's`;
        }
      }
      const due = known.findLast(({ sequence }) => sequence <= watermark);
      if (due !== undefined && !this.holds(epoch, replica, due.sequence)) {
        return `missing: "${key}" of ${name(due)}`;
      }
    }
    return undefined;
  }

  #lineage(epoch: number): Lineage {
    const lineage = this.#lineages.get(epoch);
    if (lineage === undefined) {
      throw new Error(`epoch ${epoch} had no leader`);
    }
    return lineage;
  }
}

function name({ epoch, sequence }: Version): string {
  return `${epoch}.${sequence}`;
}
