/** What the readers of all formats share: the file's name, the options, and what to report. */
import type { FileFormat } from "../transfer/formats.ts";
import type { SkippedKeys } from "./skipped-keys.ts";

export interface ReadOptions {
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

export interface InputFile {
  /** The name to use in messages. */
  readonly name: string;
  readonly options: ReadOptions;
  /** Sentences about the parts of the file that are not imported, or not as one might expect. */
  readonly notes: Set<string>;
  readonly skipped: SkippedKeys;
}

/** Whether the user has named columns. Only then may the file have columns that are not used. */
export function selectsColumns({ keyColumn, valueColumn, ttlColumn }: ReadOptions): boolean {
  return [keyColumn, valueColumn, ttlColumn].some((name) => name !== undefined);
}
