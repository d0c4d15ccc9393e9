/**
 * Discards the rest of a large body whose request has been refused.
 *
 * The runtime does that by itself, unless the connection closes after the response. Closing a
 * socket with unread data resets it, so a client that sends its whole body before it reads, such as
 * Python's urllib, would get a broken pipe instead of the response. The runtime can't delay the
 * close, so the response waits for the end of the body.
 */
import type { Clock } from "#base/clock.ts";
import { checkMemory } from "#base/work/progress.ts";
import { SMALL_BODY_BYTES } from "./body-memory.ts";

const WAIT_MS_MAX = 30_000;
const SILENCE_MS_MAX = 5_000;
/** A larger body would hardly arrive in time, so its response does not wait. */
const BYTES_MAX = 4 * 1024 ** 3;
/** The runtime buffers about a megabyte for each body that is being read. */
const WAITING_MAX = 16;

type BodyReader = Pick<ReadableStreamDefaultReader, "read" | "cancel">;

export function hasLargeBody({ method, headers }: Request): boolean {
  if (method === "GET") return false;
  const announced = headers.get("content-length");
  return announced === null ? headers.has("transfer-encoding") : +announced > SMALL_BODY_BYTES;
}

export class UnreadBodies {
  readonly #clock: Clock;
  readonly #hasRoom: () => boolean;
  #waiting = 0;

  /** `hasRoom` keeps refused clients, who may have no token, from crowding out the others. */
  constructor(clock: Clock, hasRoom: () => boolean) {
    this.#clock = clock;
    this.#hasRoom = hasRoom;
  }

  /** Resolves to the response once it can be sent. */
  async before(answer: Response | Promise<Response>, request: Request): Promise<Response> {
    const response = await answer;
    const { body, headers } = request;
    if (body === null || body.locked) return response;
    const reader = body.getReader();
    const closes = closesConnection(request) || closesConnection(response);
    const isFeasible = Number(headers.get("content-length")) <= BYTES_MAX;
    if (closes && isFeasible && this.#waiting < WAITING_MAX && this.#hasRoom()) {
      await this.#discard(reader);
    }
    stop(reader);
    return response;
  }

  async #discard(reader: BodyReader): Promise<void> {
    const clock = this.#clock;
    const endsAtMs = clock.nowMs() + WAIT_MS_MAX;
    this.#waiting += 1;
    for (let isOver = false; !isOver && clock.nowMs() < endsAtMs;) {
      const cancel = clock.after(SILENCE_MS_MAX, () => stop(reader));
      // Reading fails if the client has disconnected.
      isOver = await reader.read().then(
        ({ done }) => done,
        () => true,
      );
      cancel();
      checkMemory();
    }
    this.#waiting -= 1;
  }
}

function closesConnection({ headers }: Request | Response): boolean {
  return /\bclose\b/i.test(headers.get("connection") ?? "");
}

/** Also ends a pending read. */
function stop(reader: BodyReader): void {
  reader.cancel().catch(() => {});
}
