/**
 * A lock is a key that only its holder has made, with a time to live that the holder renews. Its
 * version is higher than that of every holder before: the fencing token.
 *
 * All times are taken before the call that counts, and the nodes begin to count later. So the key
 * stands for longer than is reckoned here, whatever the clocks say.
 */
import { randomUUID } from "node:crypto";
import type { Deadline } from "../guard/messages.ts";
import { isDenial, type NodeRequest, pathOfKey, type Reply } from "../node-client.ts";
import { pause } from "../pause.ts";
import { headersOf, ttlText } from "../write-options.ts";
import { askUntil, type LockTerms } from "./lock-terms.ts";

/** The time to live is renewed when this part of it is over. */
const RENEWED_AFTER = 1 / 4;
/** A deleted key is only noticed by a renewal, so a long time to live is renewed earlier. */
const RENEW_EVERY_MS_MAX = 10_000;
/** From here on it is given up: the rest of its time is for a command that is told to end. */
const SURE_UNTIL = 3 / 4;
/** SIGKILL is sent at this part of the time to live, so that it has taken effect by the end. */
const KILLED_AFTER = 9 / 10;
/** Nobody waits longer for the end of a command; the lock goes by itself. */
const RELEASE_MS_MAX = 5_000;

/** Why a lock is lost. */
export interface Loss {
  readonly reason: string;
  /** Whether its key is gone, so that another holder may have started already. */
  readonly isGone: boolean;
}

/** The loss of a lock that was not renewed. */
export const LATE: Loss = { reason: "no node has renewed it in time", isGone: false };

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

  /** When the command has to be ended unless the lock is renewed. */
  get deadline(): Deadline {
    const at = (part: number) => this.#renewedMs + this.#terms.ttlMs * part;
    return { termAtMs: at(SURE_UNTIL), killAtMs: at(KILLED_AFTER) };
  }

  /** Renews it until `ended` comes. Resolves with the loss if it is lost before that. */
  async keep(ended: AbortSignal, onRenewed: () => void): Promise<Loss | undefined> {
    for (;;) {
      await pause(Math.min(this.#msUntil(RENEWED_AFTER), RENEW_EVERY_MS_MAX), ended);
      if (ended.aborted) return undefined;
      const renewed = await this.#renew(ended);
      if (ended.aborted) return undefined;
      if (renewed === undefined) return LATE;
      if (isDenial(renewed)) {
        return { reason: "the nodes no longer take KVNODE_TOKEN for it", isGone: false };
      }
      if (!renewed.ok) return { reason: "its key was removed, or has run out", isGone: true };
      onRenewed();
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
