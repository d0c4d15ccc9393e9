/** The calls of a client, each a method; what HTTP makes of them stays in here. */
import { invalid, KvnodeError } from "./errors.ts";
import { SILENCE_MS } from "./event-stream.ts";
import type { Answer, Call } from "./exchange.ts";
import { bodyOf } from "./json.ts";
import { type Lock, type LockOptions, takeLock } from "./lock.ts";
import { Nodes } from "./nodes.ts";
import { Requests } from "./requests.ts";
import { type Duration, msOf } from "./time.ts";
import type {
  AddOptions,
  Batch,
  BatchAnswer,
  ChangeOptions,
  Credentials,
  Deleted,
  Entry,
  GetOptions,
  KeyOptions,
  ListOptions,
  Operation,
  PutOptions,
  Result,
  Settled,
  WatchEvent,
  WatchOptions,
  Written,
} from "./types.ts";
import { isBytes, sentOperation, withBytes } from "./values.ts";
import { watchKeys } from "./watch.ts";

export interface ConnectOptions extends Credentials {
  /** Each call ends within this time; default: 10s. */
  readonly timeout?: Duration;
}

/** A store on the nodes of a group or cluster. */
export class Client {
  readonly #nodes: Nodes;
  readonly #requests: Requests;
  readonly #timeoutMs: number;

  constructor(
    addresses?: string | readonly string[],
    { timeout = "10s", ...credentials }: ConnectOptions = {},
  ) {
    this.#nodes = new Nodes(addresses, credentials);
    this.#timeoutMs = msOf(timeout);
    this.#requests = new Requests(this.#nodes, this.#timeoutMs);
  }

  /** What stands at the key; undefined where there is nothing. */
  async get<Value = unknown>(
    key: string,
    { level = "linearizable" }: GetOptions = {},
  ): Promise<Entry<Value> | undefined> {
    const path = pathOf(key);
    const call = `${path}${path.includes("?") ? "&" : "?"}level=${level}`;
    try {
      const answer = await this.#requests.send({ method: "GET", path: call, repeatable: true });
      return entryOf<Value>(answer);
    } catch (error) {
      // Without the key it is the call that was not found.
      const isAbsent = error instanceof KvnodeError && error.code === "not_found";
      if (isAbsent && error.details.key !== undefined) return undefined;
      throw error;
    }
  }

  /** Writes a JSON value, or bytes. */
  async put(key: string, value: unknown, options: PutOptions = {}): Promise<Written> {
    const operation = { put: key, value, ttl: options.ttl };
    const change = async () => {
      const { results: _, version, ...confirmed } = await this.#change(operation, options);
      return { key, version: version as string, ...confirmed };
    };
    if (options.ttl !== undefined || isBytes(value)) return await change();
    const call = { method: "PUT", path: pathOf(key), body: bodyOf({ value }) } as const;
    return await this.#changeOrWrite(call, options, change);
  }

  /** Removes the key. */
  async delete(key: string, options: KeyOptions = {}): Promise<Deleted> {
    const change = async () => {
      const { results, version, ...confirmed } = await this.#change({ delete: key }, options);
      return { key, version, existed: results[0]?.existed === true, ...confirmed };
    };
    return await this.#changeOrWrite({ method: "DELETE", path: pathOf(key) }, options, change);
  }

  /** Adds a whole number to the one that stands there; an absent key counts as 0. */
  async add(key: string, by = 1, options: AddOptions = {}): Promise<Entry<number>> {
    const { results } = await this.#change({ add: key, by, ttl: options.ttl }, options);
    return results[0] as Entry<number>;
  }

  /** Gives a key that stands a new time to live, or none; value and version stay. */
  async renew(key: string, ttl: Duration | null, options: KeyOptions = {}): Promise<Entry> {
    const { results } = await this.#change({ renew: key, ttl }, options);
    return results[0] as Entry;
  }

  /** Carries out all of it or nothing. */
  async batch(batch: Batch, options: ChangeOptions = {}): Promise<BatchAnswer> {
    const idempotencyKey = idempotencyKeyOf(options);
    const [first] = batch.do;
    if (first === undefined) throw invalid('The batch is empty; name what to do in "do".');
    const body = bodyOf({ ...batch, do: batch.do.map(sentOperation) });
    const call = { method: "POST", path: "/batch", body } as const;
    const answer =
      idempotencyKey === null
        ? await this.#requests.send({ ...call, repeatable: false })
        : await this.#requests.sendOnce({ ...call, idempotencyKey }, keyOf(first));
    return batchAnswerOf(answer);
  }

  /** Every key in order, as the node that answers has them; the next page comes when it is due. */
  async *list<Value = unknown>(options: ListOptions = {}): AsyncGenerator<Entry<Value>, void> {
    const { prefix = "", pageSize = 100 } = options;
    let after = options.after ?? null;
    do {
      const query = new URLSearchParams({ prefix, limit: String(pageSize) });
      if (after !== null) query.set("after", after);
      const path = `/kv?${query}`;
      const page = await this.#requests.send({ method: "GET", path, repeatable: true });
      for (const item of page.items as Answer[]) yield entryOf<Value>(item);
      after = page.next as string | null;
    } while (after !== null);
  }

  /**
   * The current state, then `caught-up`, then each change as it commits, without an end. If a node
   * is lost or cut off, it reports `catching-up` and resumes at another, however long that takes.
   */
  watch<Value = unknown>(options: WatchOptions = {}): AsyncGenerator<WatchEvent<Value>, void> {
    const limits = { timeoutMs: this.#timeoutMs, silenceMs: SILENCE_MS };
    return watchKeys(this.#nodes, options, limits);
  }

  /** Waits until nobody has the lock of this name, and holds it until it is released. */
  lock(name: string, options: LockOptions = {}): Promise<Lock> {
    const calls = {
      once: (batch: Batch) => this.batch(batch),
      // No key is remembered for each renewal.
      repeatedly: (batch: Batch) =>
        this.#requests.send({
          method: "POST",
          path: "/batch",
          body: bodyOf(batch),
          repeatable: true,
        }),
    };
    return takeLock(calls, name, options);
  }

  /**
   * Finds out for good what became of a request with this idempotency key, which named `key`; `age`
   * is how long ago it was sent at most.
   */
  async settle(
    idempotencyKey: string,
    key: string,
    { age }: { readonly age?: Duration } = {},
  ): Promise<Settled> {
    const body = bodyOf({ idempotencyKey, key, age });
    const call = { method: "POST", path: "/settle", body, repeatable: true } as const;
    return (await this.#requests.send(call)) as unknown as Settled;
  }

  #change(operation: Operation, options: KeyOptions): Promise<BatchAnswer> {
    const terms = options.if;
    const conditions = terms === undefined ? [] : [{ key: keyOf(operation), ...terms }];
    return this.batch({ if: conditions, do: [operation] }, options);
  }

  /**
   * Without terms a plain write does the same. It works in a group that is being upgraded, too; but
   * nobody there can tell a second copy from the first, so it is sent once.
   */
  async #changeOrWrite<Done>(
    call: Omit<Call, "repeatable">,
    options: KeyOptions,
    change: () => Promise<Done>,
  ): Promise<Done> {
    const idempotencyKey = idempotencyKeyOf(options);
    if (options.if !== undefined || typeof idempotencyKey === "string") return await change();
    if (idempotencyKey === undefined) {
      try {
        return await change();
      } catch (error) {
        const isTooNew = error instanceof KvnodeError && error.code === "upgrade_first";
        if (!isTooNew || error.outcome !== "refused") throw error;
      }
    }
    return (await this.#requests.send({ ...call, repeatable: false })) as Done;
  }
}

/**
 * A browser resends a request by itself when a reused connection closes, and no option turns that
 * off. So there a change always gets an idempotency key, even if the caller wants none.
 */
function idempotencyKeyOf({ idempotencyKey }: ChangeOptions): string | null | undefined {
  if (typeof idempotencyKey === "string" && /[^\t -~]/.test(idempotencyKey)) {
    // `fetch` would throw, which looks like a request that was sent and lost.
    throw invalid("An idempotency key has 1 to 64 visible ASCII characters, such as a UUID.");
  }
  const { navigator } = globalThis as { navigator?: { readonly userAgent?: string } };
  const isBrowser = navigator?.userAgent?.startsWith("Mozilla/") === true;
  return idempotencyKey === null && isBrowser ? undefined : idempotencyKey;
}

function keyOf(operation: Operation): string {
  if ("put" in operation) return operation.put;
  if ("delete" in operation) return operation.delete;
  if ("get" in operation) return operation.get;
  return "add" in operation ? operation.add : operation.renew;
}

function entryOf<Value>(answer: Answer): Entry<Value> {
  const { node: _, warning: __, ...entry } = withBytes(answer) as Entry<Value> & Answer;
  return entry as Entry<Value>;
}

function batchAnswerOf(answer: Answer): BatchAnswer {
  const results = (answer.results as Result[]).map(withBytes);
  return { ...(answer as unknown as BatchAnswer), results };
}

function pathOf(key: string): string {
  if (key === "." || key === "..") return `/kv/?key=${key}`;
  try {
    return `/kv/${encodeURIComponent(key)}`;
  } catch {
    throw invalid("The key is not valid Unicode.");
  }
}
