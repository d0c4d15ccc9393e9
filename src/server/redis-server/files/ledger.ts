/** What a data directory knows about Redis's files beside it; see ../DESIGN.md. */
import { existsSync, readFileSync } from "node:fs";
import { basename, join } from "node:path";
import { attempt } from "#base/attempt.ts";
import { UsageError } from "#base/exit-code.ts";
import { MARKS, removeMarks } from "#core/storage/data-directory.ts";
import type { Dialect } from "../../redis-files/records.ts";
import { disk } from "./disk.ts";
import { FORMATS, type Format, type Found } from "./found.ts";

const LEDGER_FILE = "kvnode.ledger";

export interface Contents {
  readonly version: 1;
  readonly dialect: Dialect;
  /** The version of the RDB format that the Redis which wrote the loaded files is known to read. */
  readonly loadedVersion?: number | undefined;
  /** The Unix time at which the group clock read 0. It keeps expiry times exact after a restart. */
  readonly originMs?: number | undefined;
  /** The checksums of the files that kvnode has loaded or written. */
  readonly own: readonly string[];
  /** The checksums of the files that it has last copied to a folder of originals. */
  readonly preserved: readonly string[];
  readonly saving?: Saving | undefined;
}

/** A save whose renames may have begun. */
interface Saving {
  readonly formats: readonly Format[];
  /** The manifest, and the files that its old or new version lists, relative to `dir`. */
  readonly manifest: string;
  readonly paths: readonly string[];
}

export class Ledger {
  contents: Contents;
  /** Undefined for a node in memory, whose ledger ends with it. */
  readonly #directory: string | undefined;
  /** The formats whose files have every client write. */
  readonly #covering: Set<Format>;
  /** Whether the disk may have a mark that is no longer true. */
  #hasFalseMarks = false;

  constructor(directory: string | undefined) {
    this.#directory = directory;
    const has = (name: string) => directory !== undefined && existsSync(join(directory, name));
    this.#covering = new Set(FORMATS.filter((format) => has(MARKS[format])));
    const dialect = basename(process.argv0).startsWith("valkey") ? "valkey" : "redis";
    this.contents = has(LEDGER_FILE)
      ? read(join(directory as string, LEDGER_FILE))
      : { version: 1, dialect, own: [], preserved: [] };
  }

  owns(found: Found | undefined): boolean {
    return found !== undefined && this.contents.own.includes(found.checksum);
  }

  /** Whether the files of this format that kvnode last loaded or wrote had every client write. */
  covers(format: Format): boolean {
    return this.#covering.has(format);
  }

  /** Whether the node has neither loaded a file nor taken a client's write. */
  get isUnused(): boolean {
    return this.contents.own.length === 0 && this.#covering.size > 0;
  }

  async update(change: Partial<Contents>): Promise<void> {
    const contents = { ...this.contents, ...change };
    if (this.#directory !== undefined) {
      const path = join(this.#directory, LEDGER_FILE);
      await disk.write(`${path}.new`, JSON.stringify(contents));
      await disk.sync(`${path}.new`);
      await disk.rename(`${path}.new`, path);
      await disk.sync(this.#directory);
    }
    this.contents = contents;
  }

  /** The files must be durable, and no client may have written since they were read or begun. */
  async cover(formats: readonly Format[]): Promise<void> {
    this.removeFalseMarks();
    const directory = this.#directory;
    for (const format of formats) {
      if (directory !== undefined) disk.mark(join(directory, MARKS[format]));
      this.#covering.add(format);
    }
    if (directory !== undefined) await disk.sync(directory);
  }

  /** A client has written. `removeFalseMarks` must succeed before that write is stored. */
  uncover(): void {
    if (this.#covering.size === 0) return;
    this.#covering.clear();
    this.#hasFalseMarks = true;
  }

  /** It needs no disk space, so a full node can still delete keys. Throws StorageError. */
  removeFalseMarks(): void {
    if (this.#hasFalseMarks && this.#directory !== undefined) removeMarks(this.#directory, false);
    this.#hasFalseMarks = false;
  }
}

function read(path: string): Contents {
  const text = readFileSync(path, "utf8");
  const contents: Contents | undefined = attempt(() => JSON.parse(text));
  if (contents?.version === 1 && [contents.own, contents.preserved].every(Array.isArray)) {
    return contents;
  }
  throw new UsageError(
    `${path} is damaged or from a newer kvnode; start that one, or remove the file, so that ` +
      "Redis's files count as written by Redis.",
  );
}
