/** The chunked form of an HTTP body (RFC 9112, section 7.1). */

const LINE_END = "\r\n";

/** Takes a body apart that comes as `length in hex · line end · bytes · line end`, … and a 0. */
export class Chunks {
  #rest = Buffer.alloc(0);
  /** Of the chunk that is being received, with the line end behind it; 0: a length comes next. */
  #left = 0;
  #ended = false;

  get ended(): boolean {
    return this.#ended;
  }

  /** What these bytes have of the body. */
  take(bytes: Buffer): Buffer {
    let rest = this.#rest.length === 0 ? bytes : Buffer.concat([this.#rest, bytes]);
    const parts: Buffer[] = [];
    while (rest.length > 0 && !this.#ended) {
      if (this.#left === 0) {
        const end = rest.indexOf(LINE_END);
        if (end < 0) {
          break;
        }
        const length = Number.parseInt(rest.toString("latin1", 0, end), 16);
        if (Number.isNaN(length)) {
          throw new Error("the stream has a chunk without a length");
        }
        this.#ended = length === 0;
        this.#left = length + LINE_END.length;
        rest = rest.subarray(end + LINE_END.length);
        continue;
      }
      const taken = Math.min(this.#left, rest.length);
      parts.push(rest.subarray(0, Math.min(taken, Math.max(0, this.#left - LINE_END.length))));
      this.#left -= taken;
      rest = rest.subarray(taken);
    }
    this.#rest = Buffer.from(rest);
    return parts.length === 1 ? (parts[0] as Buffer) : Buffer.concat(parts);
  }
}
