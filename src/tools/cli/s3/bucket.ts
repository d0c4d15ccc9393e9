/**
 * A bucket on the server that the S3_* variables name. Bun's client has no timeouts, no backoff and
 * no conditional requests, so where it can sign a request, `fetch` sends it.
 */
import { abandon } from "#base/process/abandoned.ts";
import { UsageError } from "#base/process/exit-code.ts";
import { jittered } from "../../client/time.ts";
import { untilSilent } from "../io/input.ts";
import { explain, isOverloaded, isTransient, S3Failure, SILENT } from "./failures.ts";

export interface BucketOptions extends Bun.S3Options {
  /** How long the server may be silent. */
  readonly timeoutMs?: number;
  /** How long a failing request is repeated. */
  readonly retryMs?: number;
}

const PAUSE_MS = { min: 100, max: 5_000 };
/** An endpoint that has never responded is probably wrong, so it gets only this many attempts. */
const ATTEMPTS_MIN = 3;
/** The progress of an upload can't be observed, so it gets the time that this rate needs. */
const BYTES_PER_MS_MIN = 64;
/** S3 allows 10,000 parts, so an object can have 78 GiB. */
const PARTS = { partSize: 8 * 1024 * 1024, queueSize: 2 };

export function isS3(place: string): boolean {
  return /^s3:\/\//i.test(place);
}

/** Splits `s3://bucket/key`. The key may be empty, and has no slash at either end. */
export function openBucket(url: string, options?: BucketOptions): [Bucket, key: string] {
  const [name = "", ...path] = url.slice("s3://".length).split("/");
  // The message omits the address, which may contain a secret.
  if (!/^\w[\w.-]*$/.test(name) || path.some((part) => /^\.\.?$|\\/.test(part))) {
    throw new UsageError(
      "Write an S3 address as s3://BUCKET/PATH, without dots for folders. The server goes in " +
        "S3_ENDPOINT, and the credentials in S3_ACCESS_KEY_ID and S3_SECRET_ACCESS_KEY.",
    );
  }
  return [new Bucket(name, options), path.filter(Boolean).join("/")];
}

/** Every method throws CommandError. */
export class Bucket {
  /** The origin of the endpoint. */
  readonly server: string;
  readonly #name: string;
  readonly #client: Bun.S3Client;
  readonly #timeoutMs: number;
  readonly #retryMs: number;
  #hasResponded = false;

  constructor(name: string, given: BucketOptions = {}) {
    const { timeoutMs = 10_000, retryMs = 60_000, ...options } = given;
    this.#name = name;
    this.#timeoutMs = timeoutMs;
    this.#retryMs = retryMs;
    try {
      this.#client = new Bun.S3Client({ ...options, bucket: name });
      this.server = new URL(this.#client.presign("any")).origin;
    } catch (error) {
      throw explain(error, `use ${this.urlOf("")}`, "the server");
    }
  }

  urlOf(key: string): string {
    return `s3://${this.#name}/${key}`;
  }

  /** Yields the objects and folders in the folder `prefix`. A folder ends with a slash. */
  async *keys(prefix: string, maxKeys = 1_000): AsyncGenerator<string> {
    let query: Bun.S3ListObjectsOptions = { prefix, delimiter: "/", maxKeys };
    for (;;) {
      const page = await this.#retry(`list ${this.urlOf(prefix)}`, async () => {
        const listed = await this.#inTime(this.#client.list(query));
        if (listed.isTruncated && !listed.nextContinuationToken) {
          throw new S3Failure("InvalidResponse");
        }
        return listed;
      });
      for (const { key } of page.contents ?? []) yield key;
      for (const folder of page.commonPrefixes ?? []) yield folder.prefix;
      if (!page.isTruncated) return;
      query = { ...query, continuationToken: page.nextContinuationToken as string };
    }
  }

  /** Whether there are objects below `key/`. */
  async isFolder(key: string): Promise<boolean> {
    return !(await this.keys(`${key}/`, 1).next()).done;
  }

  /** False also if access is refused: the response has no body to say why, but the next will. */
  has(key: string): Promise<boolean> {
    return this.#retry(`read ${this.urlOf(key)}`, async () => {
      const { ok, status } = await this.#send("HEAD", key);
      const failure = S3Failure.of(status, "");
      if (isTransient(failure)) throw failure;
      return ok;
    });
  }

  /** Returns undefined if there is no such object. A broken download continues where it stopped. */
  async read(key: string): Promise<AsyncGenerator<Uint8Array> | undefined> {
    const response = await this.#retry(`read ${this.urlOf(key)}`, async () => {
      const answer = await this.#send("GET", key);
      if (answer.ok) return answer;
      const failure = await this.#failureOf(answer);
      if (failure.code !== "NoSuchKey") throw failure;
      return undefined;
    });
    return response && this.#download(key, response);
  }

  async get(key: string): Promise<Buffer | undefined> {
    const pieces = await this.read(key);
    return pieces && Buffer.concat(await Array.fromAsync(pieces));
  }

  /** Never replaces an object. Returns false if one with other content exists. */
  async create(key: string, body: Uint8Array): Promise<boolean> {
    const md5 = Bun.CryptoHasher.hash("md5", body, "base64");
    const headers = { "if-none-match": "*", "content-md5": md5 };
    const isCreated = await this.#retry(`write to ${this.urlOf(key)}`, async () => {
      const response = await this.#send("PUT", key, headers, body);
      if (!response.ok && response.status !== 412) throw await this.#failureOf(response);
      await response.body?.cancel();
      return response.ok;
    });
    // The object may be from an earlier attempt, or an earlier call, whose response was lost.
    return isCreated || (await this.get(key))?.equals(body) === true;
  }

  /**
   * Streams the content into the object, which is replaced only if all of it arrives. After a
   * failure, it calls `open` again and starts over.
   */
  async upload(key: string, open: () => AsyncIterable<Uint8Array>): Promise<void> {
    await this.#retry(`write to ${this.urlOf(key)}`, () => this.#uploadOnce(key, open()));
  }

  async delete(key: string): Promise<void> {
    await this.#retry(`delete ${this.urlOf(key)}`, async () => {
      const response = await this.#send("DELETE", key);
      const failure = await this.#failureOf(response);
      if (!response.ok && failure.code !== "NoSuchKey") throw failure;
    });
  }

  async *#download(key: string, first: Response): AsyncGenerator<Uint8Array> {
    const etag = first.headers.get("etag") ?? "";
    const length = Number(first.headers.get("content-length") ?? Number.NaN);
    let body: AsyncGenerator<Uint8Array> | undefined = this.#bodyOf(first);
    let offset = 0;
    const next = async () => {
      if (body === undefined) {
        const rest = await this.#send("GET", key, { range: `bytes=${offset}-`, "if-match": etag });
        if (rest.status !== 206) throw await this.#failureOf(rest);
        body = this.#bodyOf(rest);
      }
      return body.next().catch((error: unknown) => {
        body = undefined;
        throw error;
      });
    };
    try {
      // A range that starts at the end of the object would be refused.
      while (offset !== length) {
        const { done, value } = await this.#retry(`read ${this.urlOf(key)}`, next);
        if (done) return;
        offset += value.length;
        yield value;
      }
    } finally {
      await body?.return(undefined);
    }
  }

  async #uploadOnce(key: string, content: AsyncIterable<Uint8Array>): Promise<void> {
    const pieces = content[Symbol.asyncIterator]();
    const stalled = Promise.withResolvers<never>();
    let [timer, sent, isOver] = [undefined as NodeJS.Timeout | undefined, 0, false];
    // The client's `writer()` would buffer without limit, and commit even if it ends with an error.
    const stream = new ReadableStream<Uint8Array>({
      pull: async (controller) => {
        // Waiting for the content is not the server's silence.
        clearTimeout(timer);
        const { done, value } = await pieces.next();
        if (isOver) throw new S3Failure(SILENT);
        sent += value?.length ?? 0;
        const limitMs = this.#limitMs(Math.min(sent, PARTS.partSize * PARTS.queueSize));
        timer = setTimeout(() => stalled.reject(new S3Failure(SILENT)), limitMs);
        if (done) controller.close();
        else controller.enqueue(value);
      },
    });
    const written = this.#client.write(key, new Response(stream), PARTS);
    try {
      await Promise.race([written, stalled.promise]);
    } finally {
      isOver = true;
      clearTimeout(timer);
      abandon(written);
      await pieces.return?.();
    }
  }

  /** Resolves when the headers have arrived. */
  async #send(
    method: "GET" | "HEAD" | "PUT" | "DELETE",
    key: string,
    headers: Record<string, string> = {},
    body?: Uint8Array,
  ): Promise<Response> {
    const url = this.#client.presign(key, { method, expiresIn: 3_600 });
    const connection = new AbortController();
    const limitMs = this.#limitMs(body?.length ?? 0);
    const timer = setTimeout(() => connection.abort(new S3Failure(SILENT)), limitMs);
    try {
      const response = await fetch(url, {
        method,
        headers: { ...headers, "accept-encoding": "identity" },
        ...(body && { body: body as Uint8Array<ArrayBuffer> }),
        signal: connection.signal,
        redirect: "manual",
        decompress: false,
      });
      this.#hasResponded = true;
      return response;
    } finally {
      clearTimeout(timer);
    }
  }

  #limitMs(uploadedBytes: number): number {
    return this.#timeoutMs + uploadedBytes / BYTES_PER_MS_MIN;
  }

  #bodyOf({ body }: Response): AsyncGenerator<Uint8Array> {
    return untilSilent(body ?? new Blob().stream(), this.#timeoutMs, () => new S3Failure(SILENT));
  }

  async #failureOf(response: Response): Promise<S3Failure> {
    let text = "";
    // The code is near the start, and a wrong endpoint may send a lot.
    for await (const bytes of this.#bodyOf(response)) {
      text += Buffer.from(bytes).toString();
      if (text.length > 4_096) break;
    }
    return S3Failure.of(response.status, text);
  }

  /** Limits the wait for a request of the client, which can't be canceled. */
  async #inTime<T>(request: Promise<T>): Promise<T> {
    const { promise: late, reject } = Promise.withResolvers<never>();
    const timer = setTimeout(() => reject(new S3Failure(SILENT)), this.#timeoutMs);
    try {
      return await Promise.race([request, late]);
    } finally {
      clearTimeout(timer);
      abandon(request);
    }
  }

  /** `action` completes "Can't" in the error. */
  async #retry<T>(action: string, attempt: () => Promise<T>): Promise<T> {
    const endMs = performance.now() + this.#retryMs;
    for (let attempts = 1; ; attempts++) {
      try {
        const result = await attempt();
        this.#hasResponded = true;
        return result;
      } catch (error) {
        this.#hasResponded ||= isOverloaded(error);
        const isPatient = this.#hasResponded && performance.now() < endMs;
        const mayRetry = isTransient(error) && (attempts < ATTEMPTS_MIN || isPatient);
        if (!mayRetry) throw explain(error, action, this.server);
        await Bun.sleep(jittered(Math.min(PAUSE_MS.min * 2 ** attempts, PAUSE_MS.max)));
      }
    }
  }
}
