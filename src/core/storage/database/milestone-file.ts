/**
 * Finds a database that is later than its directory, as in a hard-link copy. Such a copy shares the
 * contents of the files with the node, but has its own names. So the name of an empty file counts
 * the node's *milestones*, such as clean stops, and the database repeats that.
 *
 * The invariant: a name is durable before the database records it. No crash can therefore leave the
 * database ahead.
 */
import { randomBytes } from "node:crypto";
import { readdirSync, renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { PRIVATE_FILE } from "#base/files/private.ts";
import { DATABASE_FILE } from "#base/process/data-names.ts";
import { shellWord } from "#base/text/words.ts";
import { hasCode, MISSING, removeIfPresent } from "#base/tolerate.ts";
import { damageError } from "../disk/disk-error.ts";
import type { Milestone } from "../formats/milestone.ts";

const NAME = /^kvnode\.milestone-([\da-f]{8})-(0|[1-9]\d{0,14})$/;

/** The highest count comes first. An archive that is unpacked over a directory adds a file. */
export function milestonesIn(directory: string): Milestone[] {
  const matches = readdirSync(directory).map((name) => NAME.exec(name) ?? []);
  const found = matches.flatMap(([, id, count]) => (id ? { id, count: Number(count) } : []));
  return found.sort((one, other) => other.count - one.count);
}

export class MilestoneFile {
  readonly #directory: string;
  #last: Milestone;

  /**
   * Throws StorageError if the directory is older than `recorded`, the database's milestone. A
   * directory without a file for this database passes, because a database may be restored alone.
   */
  constructor(directory: string, recorded: Milestone | undefined, recoveryAdvice: string) {
    this.#directory = directory;
    const own = milestonesIn(directory).find(({ id }) => id === (recorded?.id ?? id));
    this.#last = own ?? recorded ?? { id: randomBytes(4).toString("hex"), count: 0 };
    if (recorded === undefined || recorded.count <= this.#last.count) return;
    const problem =
      `${join(directory, DATABASE_FILE)} is from a later save or stop than the rest of its ` +
      "directory, as in a copy made of hard links, which a node goes on writing to";
    const accept = `touch ${shellWord(this.#pathOf(recorded))}`;
    const advice = `to start with that later data, run \`${accept}\`; otherwise ${recoveryAdvice}`;
    throw damageError("mismatch", problem, { advice });
  }

  /** Ensures that the file exists, so that any copy from now on has one. */
  create(): void {
    this.#name(this.#last);
  }

  /** Returns the next milestone. The database may record it once the directory is synced. */
  advance(): Milestone {
    const next = { ...this.#last, count: this.#last.count + 1 };
    try {
      // Listing the directory would need a descriptor, which a burst of connections may not leave.
      renameSync(this.#pathOf(this.#last), this.#pathOf(next));
    } catch (error) {
      if (!hasCode(error, MISSING)) throw error;
      this.#name(next);
    }
    this.#last = next;
    return next;
  }

  /** Renames a file if there is one, which needs no free inode. */
  #name(milestone: Milestone): void {
    const path = this.#pathOf(milestone);
    const paths = milestonesIn(this.#directory).map((each) => this.#pathOf(each));
    const others = paths.filter((each) => each !== path);
    if (!paths.includes(path)) {
      const earlier = others.shift();
      if (earlier === undefined) writeFileSync(path, "", { mode: PRIVATE_FILE });
      else renameSync(earlier, path);
    }
    for (const other of others) removeIfPresent(other);
  }

  #pathOf({ id, count }: Milestone): string {
    return join(this.#directory, `kvnode.milestone-${id}-${count}`);
  }
}
