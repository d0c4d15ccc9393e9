/** What the readers of all formats share: the options, the entries, and what to report. */
import { count } from "../io/output.ts";
import { showKeyBytes } from "../io/quote.ts";
import type { FileFormat } from "../transfer/formats.ts";
import type { Contents, StoredEntry } from "../transfer/operations.ts";
import type { ByteFile } from "./byte-file.ts";
import type { List, Scratch } from "./scratch.ts";

export interface InputOptions {
  readonly format?: FileFormat;
  readonly encoding?: string;
  /** Lines at the top that are not read. */
  readonly skipLines?: number;
  readonly keyColumn?: string;
  readonly valueColumn?: string;
  /** False: no column holds a TTL. */
  readonly ttlColumn?: string | false;
  /** Each member of a JSON object is a key, even if the object looks like an export. */
  readonly plainObject?: boolean;
  /** The TTL in ms for keys that etcd or Consul tied to a lease or session. */
  readonly leaseTtl?: number;
  readonly skipUnsupported?: boolean;
}

/** The source of each function library by its name, or undefined if it is to be deleted. */
export type FileLibraries = Map<string, Buffer | undefined>;

export interface InputFile {
  readonly options: InputOptions;
  /** The content as UTF-8. */
  readonly text: ByteFile;
  /** The offset after the byte-order mark and the lines of --skip-lines. */
  readonly start: number;
  readonly scratch: Scratch;
  readonly entries: { add(entry: FileEntry): void };
  /** Sentences about the parts of the file that are not imported, or not as one might expect. */
  readonly notes: Set<string>;
  readonly skipped: SkippedKeys;
  readonly libraries: FileLibraries;
}

/** Whether the user has named columns. Only then may the file have columns that are not used. */
export function selectsColumns({ keyColumn, valueColumn, ttlColumn }: InputOptions): boolean {
  return [keyColumn, valueColumn, ttlColumn].some((name) => name !== undefined);
}

export interface FileEntry extends Omit<StoredEntry, "collection"> {
  /** The offset in the text at which the entry starts. */
  readonly at: number;
  readonly collection?: Contents<List<string>>;
  /** Set if the file names its database. */
  readonly db?: number;
  /** The file gives the key as bytes, so the rules for text keys do not apply. */
  readonly isBinary?: true;
  /** The key is deleted instead, and `value` is `null`. */
  readonly deleted?: true;
}

/** Why a file cannot be imported, and where. */
export class WrongFile extends Error {
  /** An offset in the text. Lines are counted only for a message. */
  readonly at: number | undefined;

  constructor(problem: string, at?: number) {
    super(problem);
    this.at = at;
  }

  in(name: string, text: ByteFile): string {
    const line = this.at === undefined ? "" : `, line ${text.lineAt(this.at)}`;
    return `${name}${line}: ${this.message}`;
  }
}

const EXAMPLES_MAX = 3;

/** Keys of another store that kvnode cannot hold: their number and a few examples, by reason. */
export class SkippedKeys {
  readonly #reasons = new Map<string, { total: number; readonly examples: string[] }>();
  total = 0;

  add(key: Buffer, reason: string): void {
    const group = this.#reasons.getOrInsert(reason, { total: 0, examples: [] });
    if (group.examples.length < EXAMPLES_MAX) group.examples.push(showKeyBytes(key));
    group.total += 1;
    this.total += 1;
  }

  /** One sentence for each reason. */
  describe(verb = "Skipped"): string[] {
    return [...this.#reasons].map(([reason, { total, examples }]) => {
      const more = total > examples.length ? ", …" : "";
      return `${verb} ${count(total, "key")} (${reason}): ${examples.join(", ")}${more}`;
    });
  }

  counts(): Record<string, number> {
    return Object.fromEntries([...this.#reasons].map(([reason, { total }]) => [reason, total]));
  }
}
