/** The client's public methods. HTTP details are not visible to callers. */

import { LAST_DATABASE, parseDatabase } from "#base/keyspace/databases.ts";
import type { SlowLogPage } from "#core/contracts/api/answers.ts";
import { invalid, KvnodeError, wrongType } from "./errors.ts";
import { SILENCE_MS } from "./event-stream.ts";
import type { Answer, NodeRequest } from "./exchange.ts";
import { inKeyOrder, keyOf, pathOfKey, pathWith, type Query, withEncodedKey } from "./keys.ts";
import { type Lock, type LockOptions, takeLock } from "./lock.ts";
import { Nodes } from "./nodes.ts";
import { Requests, settleRequest } from "./requests.ts";
import { type Duration, msOf } from "./time.ts";
import type {
  AddOptions,
  Batch,
  BatchAnswer,
  BrowseOptions,
  Bytes,
  ChangeOptions,
  CommonPrefix,
  Credentials,
  Deleted,
  DeletePrefixOptions,
  Entry,
  GetOptions,
  KeyInfo,
  KeyOptions,
  ListOptions,
  Member,
  MembersOptions,
  Operation,
  PutOptions,
  Result,
  Settled,
  Usage,
  UsageOptions,
  WatchEvent,
  WatchOptions,
  Written,
} from "./types.ts";
import { bodyOf, isBytes, memberOf, sentOperation, withBytes } from "./values.ts";
import { watchKeys } from "./watch.ts";

export interface ConnectOptions extends Credentials {
  /** The time limit for each call, including retries. Default: 10s. */
  readonly timeout?: Duration;
  /** The database of every call, 0 to 15. Default: 0. */
  readonly db?: number | undefined;
}

/** A listing of every key with its value. */
interface Whole {
  readonly delimiter?: never;
  readonly values?: true;
}

/** A client of a kvnode group or cluster. */
export class Client {
  readonly #nodes: Nodes;
  readonly #requests: Requests;
  readonly #timeoutMs: number;
  readonly #database: number;

  constructor(
    addresses?: string | readonly string[],
    { timeout = "10s", db = 0, ...credentials }: ConnectOptions = {},
  ) {
    if (typeof db !== "number" || parseDatabase(String(db)) === undefined) {
      throw invalid(`The option db must be a whole number from 0 to ${LAST_DATABASE}.`);
    }
    this.#database = db;
    this.#nodes = new Nodes(addresses, credentials);
    this.#timeoutMs = msOf(timeout);
    this.#requests = new Requests(this.#nodes, this.#timeoutMs, db);
  }

  /** Reads a key. Returns undefined if it does not exist. A collection has no `value`. */
  async get<Value = unknown>(
    key: Bytes,
    { level = "linearizable" }: GetOptions = {},
  ): Promise<Entry<Value> | undefined> {
    const answer = await this.#read(key, { level });
    return answer && entryOf<Value>(answer);
  }

  /**
   * Yields the members of a collection, or nothing if the key does not exist. Pages are fetched on
   * demand, so the members are not those of one moment.
   */
  async *members(key: Bytes, options: MembersOptions = {}): AsyncGenerator<Member, void> {
    const { level = "linearizable", pageSize = 100 } = options;
    for (let after: string | undefined; ;) {
      const page = await this.#read(key, { level, limit: pageSize, after });
      if (page === undefined) return;
      if (page.type === undefined) throw wrongType(String(page.key), "a value; read it with get");
      yield* (page.members as Answer[]).map(memberOf);
      if (page.next === null) return;
      after = page.next as string;
    }
  }

  /** Writes a JSON value, or raw bytes given as a Uint8Array. */
  async put(key: Bytes, value: unknown, options: PutOptions = {}): Promise<Written> {
    const { ttl } = options;
    if (isUnguarded(options) && ttl === undefined && !isBytes(value)) {
      const body = bodyOf({ value });
      return await this.#requests.send({ method: "PUT", path: pathOfKey(key), body });
    }
    const { results, version, ...confirmed } = await this.#change(
      { put: key, value, ttl },
      options,
    );
    return { ...namesOf(results), version: version as string, ...confirmed };
  }

  /** Deletes a key. */
  async delete(key: Bytes, options: KeyOptions = {}): Promise<Deleted> {
    if (isUnguarded(options)) {
      return await this.#requests.send({ method: "DELETE", path: pathOfKey(key) });
    }
    const { results, version, ...confirmed } = await this.#change({ delete: key }, options);
    return { ...namesOf(results), version, existed: results[0]?.existed === true, ...confirmed };
  }

  /** Atomically adds an integer to the stored number. A missing key counts as 0. */
  async add(key: Bytes, by = 1, options: AddOptions = {}): Promise<Entry<number>> {
    const { results } = await this.#change({ add: key, by, ttl: options.ttl }, options);
    return results[0] as Entry<number>;
  }

  /**
   * Sets a new TTL on an existing key, or removes it with null. The value and version do not
   * change.
   */
  async renew(key: Bytes, ttl: Duration | null, options: KeyOptions = {}): Promise<Entry> {
    const { results } = await this.#change({ renew: key, ttl }, options);
    return results[0] as Entry;
  }

  /** Applies a batch atomically. */
  async batch(batch: Batch, options: ChangeOptions = {}): Promise<BatchAnswer> {
    const idempotencyKey = idempotencyKeyOf(options);
    const [first] = batch.do;
    if (first === undefined)
      throw invalid('The batch is empty; add at least one operation to "do".');
    const write = batchRequest(batch);
    const answer = await (idempotencyKey === null
      ? this.#requests.send(write)
      : this.#requests.sendOnce(write, keyOf(first), idempotencyKey));
    const results = (answer.results as Result[]).map(withBytes);
    return { ...(answer as unknown as BatchAnswer), results };
  }

  /** Yields all keys in order, from the responding node's replica. Pages are fetched on demand. */
  list<Value = unknown>(options?: ListOptions & Whole): AsyncGenerator<Entry<Value>, void>;
  list(options: ListOptions & { values: false; delimiter?: never }): AsyncGenerator<KeyInfo, void>;
  list(options: BrowseOptions & { values: false }): AsyncGenerator<KeyInfo | CommonPrefix, void>;
  list<Value = unknown>(
    options: BrowseOptions & { values?: true },
  ): AsyncGenerator<Entry<Value> | CommonPrefix, void>;
  list(options: BrowseOptions): AsyncGenerator<Entry | KeyInfo | CommonPrefix, void>;
  async *list(options: BrowseOptions = {}): AsyncGenerator<Entry | KeyInfo | CommonPrefix, void> {
    const { prefix = "", pageSize: limit = 100, delimiter } = options;
    const values = options.values === false ? false : undefined;
    let after = options.after ?? null;
    do {
      const path = pathWith("/kv", { prefix, limit, after, delimiter, values });
      const page = await this.#requests.send({ path });
      const entries = (page.items as Answer[]).map((item) => entryOf(item));
      yield* inKeyOrder(entries, page.prefixes as string[] | undefined);
      after = page.next as string | null;
    } while (after !== null);
  }

  /** Counts the keys and bytes with a prefix, in total and for the largest common prefixes. */
  async usage({ prefix, delimiter, limit }: UsageOptions = {}): Promise<Usage> {
    return await this.#requests.send({ path: pathWith("/usage", { prefix, delimiter, limit }) });
  }

  /**
   * Deletes all keys with the prefix, in batches. It is not atomic: after an `indeterminate` error,
   * some keys may remain. The timeout applies to each batch, not to the whole call.
   */
  async deletePrefix(
    prefix: string,
    { all, onProgress = () => {} }: DeletePrefixOptions = {},
  ): Promise<{ readonly deleted: number }> {
    // A URL would replace a lone surrogate, and so name other keys.
    if (typeof prefix !== "string" || /\p{Surrogate}/u.test(prefix)) {
      throw invalid("The prefix must be a string of valid Unicode.");
    }
    const path = pathWith("/kv", { prefix, all, progress: true });
    const { deleted } = await this.#requests.send({ method: "DELETE", path, onProgress });
    return { deleted: deleted as number };
  }

  /**
   * Yields the current state, then `caught-up`, then each change as it commits, indefinitely. If a
   * node is lost or cut off, it reports `catching-up` and resumes at another, however long that
   * takes.
   */
  watch<Value = unknown>(options: WatchOptions = {}): AsyncGenerator<WatchEvent<Value>, void> {
    const limits = { timeoutMs: this.#timeoutMs, silenceMs: SILENCE_MS };
    return watchKeys(this.#nodes, options, limits, this.#database);
  }

  /** Waits until the named lock is free, acquires it, and renews it until it is released. */
  lock(name: string, options: LockOptions = {}): Promise<Lock> {
    const requests = {
      once: (batch: Batch) => this.batch(batch),
      // No idempotency key, so that the group does not have to store one for each renewal.
      repeatedly: (batch: Batch) =>
        this.#requests.send({ ...batchRequest(batch), headers: MINIMAL, repeatable: true }),
    };
    return takeLock(requests, name, options);
  }

  /**
   * Determines the final outcome of the request with this idempotency key. `key` is any key of that
   * request, and `age` is an upper bound on how long ago it was sent.
   */
  async settle(
    idempotencyKey: string,
    key: Bytes,
    { age }: { readonly age?: Duration } = {},
  ): Promise<Settled> {
    return await this.#requests.send(settleRequest({ idempotencyKey, key, age }));
  }

  /**
   * Returns the recent slow requests of one node, which the result names. Each node has its own, so
   * connect to a single node to choose it. It needs the `admin` role.
   */
  async slowlog(): Promise<SlowLogPage> {
    return await this.#requests.send({ path: "/slowlog" });
  }

  async #read(key: Bytes, query: Query): Promise<Answer | undefined> {
    try {
      return await this.#requests.send({ path: pathWith(pathOfKey(key), query) });
    } catch (error) {
      // A 404 without `key` means that the endpoint does not exist.
      const isAbsent = error instanceof KvnodeError && error.code === "not_found";
      if (isAbsent && error.details.key !== undefined) return undefined;
      throw error;
    }
  }

  #change(operation: Operation, options: KeyOptions): Promise<BatchAnswer> {
    const preconditions = options.if;
    const conditions =
      preconditions === undefined ? [] : [{ key: keyOf(operation), ...preconditions }];
    return this.batch({ if: conditions, do: [operation] }, options);
  }
}

/** Whether a plain PUT or DELETE will do, which costs a node less than a batch. */
function isUnguarded(options: KeyOptions): boolean {
  return options.if === undefined && idempotencyKeyOf(options) === null;
}

/**
 * A browser resends a request by itself when a reused connection closes, and no option turns that
 * off. In a browser, a write therefore always gets an idempotency key, even if the caller wants
 * none.
 */
function idempotencyKeyOf({ idempotencyKey }: ChangeOptions): string | null | undefined {
  if (typeof idempotencyKey === "string" && /[^\t -~]/.test(idempotencyKey)) {
    // `fetch` would throw, which looks like a request that was sent and lost.
    throw invalid("An idempotency key must be 1 to 64 visible ASCII characters, such as a UUID.");
  }
  const { navigator } = globalThis as { navigator?: { readonly userAgent?: string } };
  const isBrowser = navigator?.userAgent?.startsWith("Mozilla/") === true;
  return idempotencyKey === null && isBrowser ? undefined : idempotencyKey;
}

function entryOf<Value>(answer: Answer): Entry<Value> {
  const { node, warning, offset, members, next, ...entry } = withBytes(answer) as Entry<Value> &
    Answer;
  return entry as Entry<Value>;
}

/** Asks for a response without results, so that a renewal does not return its value. */
const MINIMAL = { prefer: "return=minimal" };

function batchRequest(batch: Batch): NodeRequest {
  const sent = { ...batch, do: batch.do.map(sentOperation) };
  if (!batch.do.map(keyOf).some(isBytes) && !batch.if?.some(({ key }) => isBytes(key))) {
    return { method: "POST", path: "/batch", body: bodyOf(sent) };
  }
  const encoded = { ...sent, if: sent.if?.map(withEncodedKey), do: sent.do.map(withEncodedKey) };
  return { method: "POST", path: "/batch?keyEncoding=base64", body: bodyOf(encoded) };
}

/** The fields that name the key of the only result. */
function namesOf(results: readonly Result[]) {
  const { key, keyBase64 } = results[0] as Result;
  return { key, ...(keyBase64 !== undefined && { keyBase64 }) };
}
