/** The replies of one connection on their way out: gathered, then written, or kept until taken. */
import { joined, type Reply } from "./reply.ts";

/** Up to this size, to copy replies by hand is quicker than to join and to encode them. */
const SHORT_BYTES = 32;
const scratch = Buffer.alloc(SHORT_BYTES);
/** Its beginnings, by their length. */
const VIEWS = Array.from({ length: SHORT_BYTES + 1 }, (_, bytes) => scratch.subarray(0, bytes));

/** Says how many bytes it has taken, and keeps no hold of them; negative once it is closed. */
interface Sink {
  write(bytes: Reply): number;
}

export class Outbox {
  readonly #sink: Sink;
  #gathered: Reply[] = [];
  /** What the sink has not taken. */
  readonly #unsent: Buffer[] = [];
  #closed = false;

  constructor(sink: Sink) {
    this.#sink = sink;
  }

  /** Replies wait for the sink. */
  get blocked(): boolean {
    return this.#unsent.length > 0;
  }

  add(reply: Reply): void {
    this.#gathered.push(reply);
  }

  /** Writes what was added, in one piece. */
  flush(): void {
    const replies = this.#gathered;
    if (replies.length === 0) return;
    this.#gathered = [];
    const whole = asShort(replies) ?? joined(replies);
    if (this.#closed || whole.length === 0) return;
    const bytes = typeof whole === "string" ? Buffer.byteLength(whole) : whole.length;
    const taken = this.blocked ? 0 : Math.max(0, this.#sink.write(whole));
    if (taken === bytes || this.#closed) return;
    const mayKeep = typeof whole !== "string" && whole !== VIEWS[bytes];
    this.#unsent.push((mayKeep ? whole : Buffer.from(whole)).subarray(taken));
  }

  /** The sink takes more. */
  drain(): void {
    for (let first = this.#unsent[0]; first !== undefined; first = this.#unsent[0]) {
      const taken = Math.max(0, this.#sink.write(first));
      if (taken < first.length && !this.#closed) {
        this.#unsent[0] = first.subarray(taken);
        return;
      }
      this.#unsent.shift();
    }
  }

  /** Drops what waits, and all that is added from now on. */
  close(): void {
    this.#closed = true;
    this.#unsent.length = 0;
  }
}

/** Their bytes, valid until the next call; undefined unless they are a little ASCII. */
function asShort(replies: readonly Reply[]): Buffer | undefined {
  let end = 0;
  for (const reply of replies) {
    if (typeof reply !== "string" || end + reply.length > SHORT_BYTES) return undefined;
    for (let at = 0; at < reply.length; at++) {
      const unit = reply.charCodeAt(at);
      if (unit > 0x7f) return undefined;
      scratch[end++] = unit;
    }
  }
  return VIEWS[end];
}
