/** Where an archive's files are. A file is created once, and never changed. */
import { statSync } from "node:fs";
import { attempt } from "#base/attempt.ts";
import { UsageError } from "#base/process/exit-code.ts";
import { isS3 } from "../s3/bucket.ts";
import { DirectoryStore } from "./directory-store.ts";
import { isS3Archive, S3Store } from "./s3-store.ts";

/** Each method rejects with CommandError, whose exit code is 3 if a later attempt may succeed. */
export interface Store {
  /**
   * The names in a folder, such as `00000001/00000000.kvlog` in `00000001/`, or `00000001/` in the
   * root, which is "". Others may be among them.
   */
  list(folder: string): Promise<string[]>;
  /** Resolves with undefined if there is no such file. */
  get(name: string): Promise<Buffer | undefined>;
  /** Resolves once the file is durable, or with false if another one has that name. */
  create(name: string, bytes: Buffer): Promise<boolean>;
  delete(name: string): Promise<void>;
  /** Rejects unless files can be created, and only by one of two writers. */
  checkWritable(): Promise<void>;
}

export function storeAt(place: string): Store {
  if (isS3(place)) return new S3Store(place);
  // As a relative path, it would put the archive on this machine, and nobody would notice.
  if (/^[a-z][a-z\d+.-]*:\/\//i.test(place)) {
    throw new UsageError(
      `An archive can't be at ${place}: name a directory, or s3://bucket/prefix.`,
    );
  }
  return new DirectoryStore(place);
}

/** Whether `kvnode restore` should read this place as an archive, and not as a single backup. */
export async function isArchive(place: string): Promise<boolean> {
  if (isS3(place)) return isS3Archive(place);
  // Reading the place as a file reports why it can't be examined.
  return place !== "-" && attempt(() => statSync(place).isDirectory()) === true;
}
