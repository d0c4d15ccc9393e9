/** HTTP chunked transfer encoding (RFC 9112, section 7.1). */

const LINE_END = "\r\n";

/** Decodes a body of `hex length · CRLF · bytes · CRLF` chunks, ended by a chunk of length 0. */
export class Chunks {
  #rest = Buffer.alloc(0);
  /** Bytes left in the current chunk, including its CRLF. 0 means that a length comes next. */
  #left = 0;
  #ended = false;

  get ended(): boolean {
    return this.#ended;
  }

  /** Consumes received bytes and returns the body data in them. */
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
