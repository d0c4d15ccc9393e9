/**
 * A lock is a key that only its holder has made, with a time to live that the holder renews. Its
 * version is higher than that of every holder before: the fencing token.
 *
 * All times are taken before the call that counts, and the nodes begin to count later. So the key
 * stands for longer than is reckoned here, whatever the clocks say.
 */
import { randomUUID } from "node:crypto";
import { isDenial, type NodeRequest, pathOfKey, type Reply } from "../node-client.ts";
import { pause } from "../pause.ts";
import { headersOf, ttlText } from "../terms.ts";
import { askUntil, type LockTerms } from "./lock-terms.ts";

/** The time to live is renewed when this part of it is over. */
const RENEWED_AFTER = 1 / 4;
/** From here on it is given up: the rest of its time is for a command that is told to end. */
const SURE_UNTIL = 3 / 4;
/** Nobody waits longer for the end of a command; the lock goes by itself. */
const RELEASE_MS_MAX = 5_000;

export class HeldLock {
  /** The fencing token. */
  readonly version: string;
  readonly #terms: LockTerms;
  /** From when on the time to live counts at least. */
  #renewedMs: number;

  constructor(terms: LockTerms, version: string, askedMs: number) {
    this.version = version;
    this.#terms = terms;
    this.#renewedMs = askedMs;
  }

  /** How long it stands at least, in ms; below 0 somebody else may have it. */
  get leftMs(): number {
    return this.#msUntil(1);
  }

  /** Renews it until `ended` comes. Resolves with the reason where it is lost before. */
  async keep(ended: AbortSignal): Promise<string | undefined> {
    for (;;) {
      await pause(this.#msUntil(RENEWED_AFTER), ended);
      if (ended.aborted) return undefined;
      const renewed = await this.#renew(ended);
      if (ended.aborted) return undefined;
      if (renewed === undefined) return "no node has renewed it in time";
      if (isDenial(renewed)) return "the nodes no longer take KVNODE_TOKEN for it";
      if (!renewed.ok) return "its key was removed, or has run out";
    }
  }

  /** Whether it is held now with most of its time: the answer that gave it may have come late. */
  async isFresh(ended: AbortSignal): Promise<boolean> {
    return this.#msUntil(RENEWED_AFTER) > 0 || (await this.#renew(ended))?.ok === true;
  }

  /** Gives it back; false where it was somebody else's by then, undefined where nobody answers. */
  async release(): Promise<boolean | undefined> {
    const request: NodeRequest = {
      method: "DELETE",
      path: pathOfKey(this.#terms.name),
      // A second copy gets the answer of the first.
      headers: headersOf({ ifVersion: this.version, idempotencyKey: randomUUID() }),
    };
    const patienceMs = Math.min(this.leftMs, RELEASE_MS_MAX);
    const reply = await askUntil(this.#terms, request, AbortSignal.timeout(atLeast0(patienceMs)));
    return reply === undefined || isDenial(reply) ? undefined : reply.ok;
  }

  /** Undefined where nobody has answered as long as it was sure. */
  async #renew(ended: AbortSignal): Promise<Reply | undefined> {
    const { name, ttlMs } = this.#terms;
    const request: NodeRequest = {
      method: "PATCH",
      path: pathOfKey(name),
      body: JSON.stringify({ ttl: ttlText(ttlMs) }),
      headers: headersOf({ ifVersion: this.version }),
    };
    const late = AbortSignal.timeout(atLeast0(this.#msUntil(SURE_UNTIL)));
    const reply = await askUntil(this.#terms, request, AbortSignal.any([ended, late]));
    if (reply?.ok) this.#renewedMs = reply.askedMs;
    return reply;
  }

  /** How long until this part of its time to live is over. */
  #msUntil(part: number): number {
    return this.#renewedMs + this.#terms.ttlMs * part - performance.now();
  }
}

function atLeast0(ms: number): number {
  return Math.max(0, Math.floor(ms));
}
