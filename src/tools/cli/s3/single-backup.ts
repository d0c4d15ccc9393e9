/** A backup that is one object. */
import { UsageError } from "#base/process/exit-code.ts";
import { type BucketOptions, openBucket } from "./bucket.ts";
import { hasS3Code } from "./failures.ts";

/** The object keeps its old content unless this succeeds. `open` is called for each attempt. */
export async function saveObject(
  url: string,
  open: () => AsyncIterable<Uint8Array>,
  options: BucketOptions,
): Promise<void> {
  const [bucket, key] = openBucket(url, options);
  // Credentials for backups often may only write.
  const unlessDenied = (error: unknown) => {
    if (!hasS3Code(error, ["AccessDenied"])) throw error;
  };
  // An object with the name of an archive would hide that archive from `restore`.
  if (key === "" || url.endsWith("/") || (await bucket.isFolder(key).catch(unlessDenied))) {
    throw new UsageError(`${url} is a folder: name an object, or add --follow for an archive.`);
  }
  await bucket.upload(key, open);
}

export async function* readObject(url: string, options: BucketOptions): AsyncGenerator<Uint8Array> {
  const [bucket, key] = openBucket(url, options);
  const pieces = key === "" ? undefined : await bucket.read(key);
  if (pieces === undefined) {
    throw new UsageError(`${url} can't be read: there is no such backup or archive.`);
  }
  yield* pieces;
}
