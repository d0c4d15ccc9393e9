/**
 * Limits the memory of large responses, which the runtime keeps until their clients have read them.
 * A request gets room while the total is below the budget, so at most one response exceeds it.
 */

import { refusal } from "../../base/errors.ts";
import { type ShareSettings, sharesOf } from "../../memory/shares.ts";
import type { ProcessClock } from "../../scheduling/process-clock.ts";
import { systemClock } from "../../scheduling/system-clock.ts";
import { errorAnswer, heldBytesOf, READS, STREAMED } from "./answers.ts";

export const ROOM_WAIT_MS_MAX = 5_000;
/** The runtime has no event for the end of a response, so waiting requests poll. */
const POLL_MS = 4;
/** Finished requests are forgotten after this many new ones, even if nobody needs their room. */
const SWEEP_EVERY = 256;
/** A stream has one chunk in its queue, one in the socket's buffer, and one being built. */
const STREAM_CHUNKS = 3;

type Handle = (request: Request) => Response | Promise<Response>;

interface Options extends ShareSettings {
  readonly connections?: {
    isUnderWay(request: Request): boolean;
    shortenTimeout(request: Request): void;
    disableTimeout(request: Request): void;
  };
}

interface Waiter {
  readonly request: Request;
  readonly bytes: number;
  readonly untilMs: number;
  readonly resolve: (hasRoom: boolean) => void;
}

export class ResponseMemory {
  readonly #budgetBytes: number;
  readonly #streamBytes: number;
  readonly #connections: Options["connections"];
  readonly #clock: ProcessClock;
  readonly #held = new Map<Request, number>();
  readonly #waiters = new Set<Waiter>();
  /** The sizes that waiting reads have found, by URL, so that a burst builds none in vain. */
  readonly #knownBytes = new Map<string, number>();
  /** The holders whose timeout has been shortened. Doing that again would restart it. */
  readonly #hurried = new WeakSet<Request>();
  #bytes = 0;
  #sweepAtSize = SWEEP_EVERY;
  #isPolling = false;

  constructor(options: Options, clock: ProcessClock = systemClock) {
    this.#budgetBytes = sharesOf(options).replies;
    this.#streamBytes = Math.min(STREAM_CHUNKS * options.maxValueBytes, this.#budgetBytes / 4);
    this.#connections = options.connections;
    this.#clock = clock;
  }

  /** Counts the responses of `handle`. A read that finds no room waits, and then runs again. */
  around(handle: Handle): Handle {
    return (request) => {
      const known = this.#knownBytes.size > 0 && this.#knownBytes.get(request.url);
      if (known && READS.has(request.method)) return this.#repeat(request, known, handle);
      const answer = handle(request);
      if (answer instanceof Response) return this.#admit(request, answer, handle);
      // A write can't be repeated. One with a large response calls `reserve` before it runs.
      if (!READS.has(request.method)) return answer;
      return answer.then((response) => this.#admit(request, response, handle));
    };
  }

  /** Waits for room, unless the request has enough. Rejects with `overloaded`. */
  async reserve(request: Request, bytes: number): Promise<void> {
    if ((this.#held.get(request) ?? 0) >= bytes) return;
    if (!(await this.#wait(request, bytes))) throw noRoom();
  }

  /** Like `reserve`, for one chunk of an endless response. Resolves to whether it got room. */
  async reserveChunk(request: Request, bytes: number, mayWait: boolean): Promise<boolean> {
    this.#serve();
    if (mayWait || this.#bytes < this.#budgetBytes) return this.#wait(request, bytes);
    this.#hurryHolders();
    return false;
  }

  /** Called when the OS has taken the chunk. */
  releaseChunk(request: Request): void {
    if (!this.#held.has(request)) return;
    if (this.#hurried.delete(request)) this.#connections?.disableTimeout(request);
    this.#hold(request, 0);
    this.#serve();
  }

  #admit(request: Request, response: Response, handle: Handle): Response | Promise<Response> {
    const bytes = heldBytesOf(response);
    if (bytes === 0) return response;
    this.#serve();
    const hasRoom = this.#bytes < this.#budgetBytes || this.#held.has(request);
    if (hasRoom || !READS.has(request.method)) {
      this.#hold(request, bytes);
      return response;
    }
    void response.body?.cancel();
    this.#knownBytes.set(request.url, bytes);
    return this.#repeat(request, bytes, handle);
  }

  async #repeat(request: Request, bytes: number, handle: Handle): Promise<Response> {
    if (!(await this.#wait(request, bytes))) return errorAnswer(noRoom());
    const response = await handle(request);
    this.#hold(request, heldBytesOf(response));
    return response;
  }

  #wait(request: Request, bytes: number): Promise<boolean> {
    this.#hold(request, 0);
    const untilMs = this.#clock.longWork.ownClock.nowMs() + ROOM_WAIT_MS_MAX;
    return new Promise((resolve) => {
      this.#waiters.add({ request, bytes, untilMs, resolve });
      this.#serve();
    });
  }

  #hold(request: Request, asked: number): void {
    const bytes = asked === STREAMED ? this.#streamBytes : asked;
    this.#bytes += bytes - (this.#held.get(request) ?? 0);
    if (bytes === 0) this.#held.delete(request);
    else this.#held.set(request, bytes);
  }

  /** Gives free room to the waiting requests, in order of arrival. */
  #serve(): void {
    if (this.#bytes >= this.#budgetBytes || this.#held.size >= this.#sweepAtSize) this.#sweep();
    for (const waiter of this.#waiters) {
      const isGone = waiter.request.signal.aborted;
      const hasRoom = !isGone && this.#bytes < this.#budgetBytes;
      if (hasRoom) this.#hold(waiter.request, waiter.bytes);
      else if (!isGone && this.#clock.longWork.ownClock.nowMs() < waiter.untilMs) break;
      else if (!isGone) this.#hurryHolders();
      this.#waiters.delete(waiter);
      this.#knownBytes.delete(waiter.request.url);
      waiter.resolve(hasRoom);
    }
    if (this.#waiters.size === 0 || this.#isPolling) return;
    this.#isPolling = true;
    this.#clock.after(POLL_MS, () => {
      this.#isPolling = false;
      this.#serve();
    });
  }

  /** Once others are refused, the clients that hold the room must keep reading. */
  #hurryHolders(): void {
    for (const request of this.#held.keys()) {
      if (!this.#hurried.has(request)) this.#connections?.shortenTimeout(request);
      this.#hurried.add(request);
    }
  }

  #sweep(): void {
    for (const request of this.#held.keys()) {
      if (!this.#connections?.isUnderWay(request)) this.#hold(request, 0);
    }
    this.#sweepAtSize = this.#held.size + SWEEP_EVERY;
  }
}

function noRoom() {
  return refusal(
    "overloaded",
    "Too many large responses are waiting for their clients to read them; try again soon, or " +
      "raise MAX_MEMORY.",
  );
}
