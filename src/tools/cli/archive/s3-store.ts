/** An archive's files as the objects under `s3://bucket/prefix`. */
import { randomUUID } from "node:crypto";
import { UsageError } from "#base/process/exit-code.ts";
import { type Bucket, type BucketOptions, openBucket } from "../s3/bucket.ts";
import { hasS3Code } from "../s3/failures.ts";

/** Whether the address is a folder, as opposed to a single backup or nothing. */
export async function isS3Archive(url: string, options?: BucketOptions): Promise<boolean> {
  const [bucket, key] = openBucket(url, options);
  if (key === "" || url.endsWith("/")) return true;
  return !(await bucket.has(key)) && (await bucket.isFolder(key));
}

export class S3Store {
  readonly #bucket: Bucket;
  readonly #prefix: string;

  constructor(url: string, options?: BucketOptions) {
    const [bucket, key] = openBucket(url, options);
    this.#bucket = bucket;
    this.#prefix = key && `${key}/`;
  }

  async list(folder: string): Promise<string[]> {
    const keys = await Array.fromAsync(this.#bucket.keys(this.#prefix + folder));
    return keys.map((key) => key.slice(this.#prefix.length));
  }

  get(name: string): Promise<Buffer | undefined> {
    return this.#bucket.get(this.#prefix + name);
  }

  create(name: string, bytes: Uint8Array): Promise<boolean> {
    return this.#bucket.create(this.#prefix + name, bytes);
  }

  delete(name: string): Promise<void> {
    return this.#bucket.delete(this.#prefix + name);
  }

  /** Tries every kind of request, so that a missing right shows now, and not after a week. */
  async checkWritable(): Promise<void> {
    const [bucket, key] = [this.#bucket, this.#prefix.slice(0, -1)];
    // Listing comes first, because some servers would create a misspelled bucket on a write.
    await bucket.keys(this.#prefix, 1).next();
    if (key !== "" && (await bucket.has(key))) {
      throw new UsageError(`${bucket.urlOf(key)} is an object: give the archive another name.`);
    }
    if (await this.#honorsConditions()) return;
    throw new UsageError(
      `${bucket.server} does not honor conditional writes (If-None-Match), so two writers could ` +
        "overwrite each other's files: upgrade it, or use another server or a directory.",
    );
  }

  async #honorsConditions(): Promise<boolean> {
    const [name, first] = [`.probe-${randomUUID()}`, Buffer.from("first")];
    try {
      await this.create(name, first);
    } catch (error) {
      if (hasS3Code(error, ["NotImplemented", "501"])) return false;
      throw error;
    }
    try {
      const isReplaced = await this.create(name, Buffer.from("second"));
      return !isReplaced && (await this.get(name))?.equals(first) === true;
    } finally {
      await this.delete(name);
    }
  }
}
