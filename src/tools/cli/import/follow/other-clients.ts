/**
 * Notices what other clients do to the target. A key that the import writes again is protected by
 * the condition of that write. A watch of the target shows the changes to all other keys.
 */
import { bytesOfKey, exactKey } from "#base/encoding/binary-keys.ts";
import { CommandError } from "#base/process/exit-code.ts";
import { readMs } from "#base/text/duration.ts";
import { readEvents, SILENCE_MS, type StreamEvent } from "../../../client/event-stream.ts";
import { pathWith } from "../../../client/keys.ts";
import { selectedDatabase } from "../../nodes/database.ts";
import type { NodeClient } from "../../nodes/node-client.ts";
import { refusal } from "../../nodes/replies.ts";
import type { Conflict, Guard } from "../../transfer/bulk-writer.ts";
import type { OwnWrites, Sighting } from "../../transfer/own-writes.ts";
import type { ListedKey, Target } from "../target.ts";
import { showNames } from "./names.ts";

export const ADVICE = "stop it before a rerun with --replace, which discards its writes";

/** How many names of added keys are kept for a message. */
const EXAMPLES_MAX = 3;

interface Change extends Sighting {
  readonly isDelete: boolean;
}

export class OtherClients implements Guard, Disposable {
  readonly own: OwnWrites;
  /** The first names of the keys that another client has added, as byte strings. */
  readonly added = new Set<string>();
  /** Set if a key may have been removed, which the number of keys need not show. */
  mayHaveRemoved = false;
  /** How many removed keys were written again, because they had changed in Redis. */
  rewritten = 0;
  readonly #target: Target;
  readonly #db = selectedDatabase();
  /** The latest change of each key since `check`. It may overtake the write's response. */
  readonly #changes = new Map<string, Change>();
  /** The collections that were removed between two of their chunks. */
  readonly #truncated = new Set<string>();
  #token = "now";
  /** Undefined while no watch is open. */
  #connection: AbortController | undefined;

  constructor(target: Target, own: OwnWrites) {
    this.#target = target;
    this.own = own;
  }

  /** Call it before the first write. With `replace`, existing keys count as the import's own. */
  async start({ replace = false }): Promise<void> {
    await this.#catchUp();
    if (replace) for await (const keys of this.#target.pages()) this.#adopt(keys);
  }

  #adopt(keys: readonly ListedKey[]): void {
    for (const { key, keyBase64, version, type, ttl } of keys) {
      // A listing does not show the TTLs of fields, so one may expire at any moment.
      const expiry = ttl !== undefined && { expiresAtMs: this.own.nowMs() + (readMs(ttl) ?? 0) };
      const fields = type === "hash" && { fieldExpiryMs: 0 };
      this.own.record(this.#db, { key: exactKey(key, keyBase64), ...expiry, ...fields }, version);
    }
  }

  /** Whether the import has written the key, and not removed it. */
  isCopied(key: string): boolean {
    return this.own.get(this.#db, key)?.isPresent === 1;
  }

  /** Records that the target lacks the key, so that it can be copied again. */
  forget(key: string): void {
    this.own.record(this.#db, { key, effect: "deletes" }, null);
  }

  onConflict({ key, isRemoved, effect }: Conflict): void {
    if (!isRemoved) throw changedError([key]);
    if (effect === "extends") this.#truncated.add(key);
    else if (effect === undefined) this.rewritten += 1;
  }

  /**
   * Throws if another client has changed a copied key. That key is not copied again, because the
   * application may already write to kvnode, which then has the only copy of that write. No write
   * of the import may be in flight.
   */
  async check(): Promise<void> {
    if (this.#connection === undefined) await this.#catchUp();
    const changed: string[] = [];
    const changes = [...this.#changes];
    this.#changes.clear();
    for (const [key, change] of changes) {
      const isRetimed = !change.isDelete && this.own.hasOtherTtl(this.#db, key, change);
      if (isRetimed ? await this.#hasOtherTtl(key) : this.#isChanged(key, change))
        changed.push(key);
    }
    if (changed.length === 0) return;
    // A restart has its own advice.
    await this.#target.check();
    throw changedError(changed);
  }

  /** Like `check`, but it covers every write that the target has confirmed by now. */
  async checkAll(): Promise<void> {
    await this.#catchUp();
    await this.check();
    if (this.#truncated.size > 0) throw changedError([...this.#truncated]);
  }

  [Symbol.dispose](): void {
    this.#connection?.abort();
  }

  /** Reads the key again, because an event that arrives late also seems to have a longer TTL. */
  async #hasOtherTtl(key: string): Promise<boolean> {
    const fromMs = this.own.nowMs();
    const found = await this.#target.find(key);
    const toMs = this.own.nowMs();
    return found !== undefined && this.own.hasOtherTtl(this.#db, key, { ...found, fromMs, toMs });
  }

  #isChanged(key: string, { version, isDelete }: Change): boolean {
    const { own } = this;
    if (!own.isForeign(this.#db, key, version)) return false;
    if (isDelete) this.mayHaveRemoved ||= own.isLasting(this.#db, key);
    else if (this.isCopied(key)) return true;
    else if (this.added.size < EXAMPLES_MAX) this.added.add(bytesOfKey(key));
    return false;
  }

  /** Opens the watch again, and resolves when it has reached the present. It then stays open. */
  #catchUp(): Promise<void> {
    return this.#target.atLeader(async (node) => {
      this.#connection?.abort();
      const connection = new AbortController();
      const stream = await this.#open(node);
      this.#connection = connection;
      const caughtUp = Promise.withResolvers<void>();
      const read = async () => {
        for await (const event of readEvents(stream, SILENCE_MS, connection)) {
          if (connection.signal.aborted) return;
          this.#receive(event);
          if (event.event === "caught-up") caughtUp.resolve();
        }
      };
      // A broken stream is handled like one that has ended: the next check resumes it.
      const ended = () => {
        if (this.#connection === connection) this.#connection = undefined;
        caughtUp.reject(new CommandError(`${node.url} has ended the watch of the copy.`));
      };
      read().then(ended, ended);
      await caughtUp.promise;
    });
  }

  async #open(node: NodeClient): Promise<ReadableStream<Uint8Array>> {
    const answer = await node.open(pathWith("/watch", { after: this.#token }));
    if (answer instanceof ReadableStream) return answer;
    throw refusal(answer);
  }

  #receive({ event, id, data }: StreamEvent): void {
    // All keys follow, but not the deletes that the watch has missed.
    if (event === "reset") this.mayHaveRemoved = true;
    if (event === "put" || event === "delete" || event === "batch") {
      const parsed = JSON.parse(data) as ListedKey & { changes: ListedKey[] };
      const nowMs = this.own.nowMs();
      for (const it of event === "batch" ? parsed.changes : [parsed]) {
        const isDelete = !("value" in it || "base64" in it || "type" in it);
        const change = { version: it.version, isDelete, ttl: it.ttl, fromMs: nowMs, toMs: nowMs };
        this.#changes.set(exactKey(it.key, it.keyBase64), change);
      }
    }
    this.#token = id ?? this.#token;
  }
}

function changedError(keys: readonly string[]): CommandError {
  const names = showNames(keys.map(bytesOfKey));
  return new CommandError(`Another client has changed ${names} in kvnode; ${ADVICE}.`);
}
