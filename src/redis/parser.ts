/**
 * Commands out of the bytes of a connection, however these are cut. Bytes wait as they came until a
 * command is asked for, and each is looked at once.
 *
 * A word is a string with a unit for each byte (Latin-1): to cut one out of a string costs a
 * fraction of what a view of a buffer does.
 */
import { splitInline } from "./inline.ts";
import { ReplyError } from "./reply.ts";

export type Args = readonly string[];

/** Nothing behind it can be read: the connection ends. */
export class ProtocolError extends ReplyError {
  constructor(what: string) {
    super(`ERR Protocol error: ${what}`);
  }
}

/** Why a command of so many bytes is not kept; the rest of it is then passed over. */
export type RefuseSize = (bytes: number) => Error | undefined;

const LINE_BYTES_MAX = 64 * 1024;
const ARGS_MAX = 2 ** 31 - 1;
const ARG_BYTES_MAX = 512 * 1024 * 1024;
/** What a word takes of memory beside its bytes, about. */
export const ARG_OVERHEAD_BYTES = 64;
/** Nobody is asked about a command up to this size. */
const SMALL_BYTES = 16 * 1024;
const STAR = 0x2a;
const DOLLAR = 0x24;
const RETURN = 0x0d;
const ZERO = 0x30;
const NONE = -1;

export class Parser {
  readonly #refuseSize: RefuseSize;
  #text = "";
  #at = 0;
  /** What has come behind the text. */
  #later = "";
  #args: string[] = [];
  #argsLeft = 0;
  /** Of the word whose length has been read, with the end of its line. */
  #argBytes = NONE;
  #commandBytes = 0;
  #refusal: Error | undefined;
  #next: Args | Error | undefined;

  constructor(refuseSize: RefuseSize) {
    this.#refuseSize = refuseSize;
  }

  /** About how many bytes it holds. */
  get heldBytes(): number {
    const isKept = this.#refusal === undefined;
    const read = isKept ? this.#commandBytes - Math.max(0, this.#argBytes) : 0;
    return read + this.#text.length - this.#at + this.#later.length;
  }

  push(text: string): void {
    if (this.#at < this.#text.length || this.#later !== "") {
      this.#later += text;
    } else {
      this.#text = text;
      this.#at = 0;
    }
  }

  /** The next command, or the error in its place; undefined while it is not whole. */
  peek(): Args | Error | undefined {
    try {
      this.#next ??= this.#read();
    } catch (error) {
      if (!(error instanceof ProtocolError)) throw error;
      this.#next = error;
    }
    return this.#next;
  }

  /** As `peek`, and goes on to the one behind it. */
  take(): Args | Error | undefined {
    const next = this.peek();
    this.#next = undefined;
    return next;
  }

  #read(): Args | Error | undefined {
    while (this.#argsLeft === 0) {
      if (!this.#has(1)) return undefined;
      if (this.#text.charCodeAt(this.#at) !== STAR) {
        const args = this.#readInline();
        if (args?.length === 0) continue;
        return args;
      }
      const count = this.#readNumber("mbulk count string");
      if (count === undefined) return undefined;
      if (!(count <= ARGS_MAX)) throw new ProtocolError("invalid multibulk length");
      this.#argsLeft = Math.max(0, count);
    }
    for (; this.#argsLeft > 0; this.#argsLeft--) {
      if (this.#argBytes === NONE && !this.#readLength()) return undefined;
      if (!this.#readArg()) return undefined;
    }
    const command = this.#refusal ?? this.#args;
    this.#args = [];
    this.#commandBytes = 0;
    this.#refusal = undefined;
    return command;
  }

  #readInline(): Args | undefined {
    const end = this.#lineEnd("inline request");
    if (end === NONE) return undefined;
    const args = splitInline(this.#text.slice(this.#at, end));
    if (args === undefined) throw new ProtocolError("unbalanced quotes in request");
    this.#at = end + 1;
    return args;
  }

  #readLength(): boolean {
    if (!this.#has(1)) return false;
    if (this.#text.charCodeAt(this.#at) !== DOLLAR) {
      throw new ProtocolError(`expected '$', got '${this.#text[this.#at]}'`);
    }
    const length = this.#readNumber("bulk count string");
    if (length === undefined) return false;
    if (!(length >= 0 && length <= ARG_BYTES_MAX)) throw new ProtocolError("invalid bulk length");
    this.#argBytes = length + 2;
    this.#commandBytes += length + ARG_OVERHEAD_BYTES;
    return true;
  }

  #readArg(): boolean {
    if (this.#commandBytes > SMALL_BYTES) this.#refusal ??= this.#refuseSize(this.#commandBytes);
    if (!this.#has(this.#argBytes)) {
      if (this.#refusal !== undefined) this.#skip();
      return false;
    }
    const end = this.#at + this.#argBytes;
    if (this.#refusal === undefined) this.#args.push(argAt(this.#text, this.#at, end - 2));
    else this.#args = [];
    this.#at = end;
    this.#argBytes = NONE;
    return true;
  }

  #skip(): void {
    this.#argBytes -= this.#text.length - this.#at + this.#later.length;
    [this.#text, this.#at, this.#later, this.#args] = ["", 0, "", []];
  }

  /** The number behind the sign that begins this line; NaN where it is none. */
  #readNumber(what: string): number | undefined {
    const text = this.#text;
    const first = this.#at + 1;
    let number = 0;
    for (let at = first; at + 1 < text.length; at++) {
      const unit = text.charCodeAt(at);
      if (unit === RETURN && at > first) {
        this.#at = at + 2;
        return number;
      }
      if (unit < ZERO || unit > ZERO + 9 || (number === 0 && at > first)) break;
      number = number * 10 + unit - ZERO;
    }
    // The line is cut, or it has more than digits.
    const end = this.#lineEnd(what);
    if (end === NONE) return undefined;
    const line = this.#text.slice(this.#at + 1, end);
    this.#at = end + 1;
    return /^(0|-?[1-9]\d*)\r$/.test(line) ? Number(line) : Number.NaN;
  }

  /** Where the next line feed stands. */
  #lineEnd(what: string): number {
    let end = this.#text.indexOf("\n", this.#at);
    if (end === NONE) end = this.#takeLater().indexOf("\n");
    const length = (end === NONE ? this.#text.length : end) - this.#at;
    if (length > LINE_BYTES_MAX) throw new ProtocolError(`too big ${what}`);
    return end;
  }

  /** Whether so many bytes are in the text; a large word is put together once, when it is whole. */
  #has(bytes: number): boolean {
    const left = this.#text.length - this.#at;
    if (left >= bytes) return true;
    if (left === 0) {
      this.#text = "";
      this.#at = 0;
    }
    if (left + this.#later.length < bytes) return false;
    this.#takeLater();
    return true;
  }

  #takeLater(): string {
    this.#text = this.#text.slice(this.#at) + this.#later;
    this.#at = 0;
    this.#later = "";
    return this.#text;
  }
}

const SHORT_BYTES = 6;
/** Short words that came before, by a hash of 8 bits. */
const recentArgs = new Array<string>(256).fill("");

/**
 * Names, options and small numbers come again and again. As the same string they are found in a
 * table at once, where a new one has to be copied and hashed first.
 */
function argAt(text: string, start: number, end: number): string {
  if (end - start > SHORT_BYTES) return text.slice(start, end);
  let slot = 0;
  for (let at = start; at < end; at++) slot = (slot * 31 + text.charCodeAt(at)) & 0xff;
  const recent = recentArgs[slot] as string;
  let isSame = recent.length === end - start;
  for (let at = start; isSame && at < end; at++) {
    isSame = recent.charCodeAt(at - start) === text.charCodeAt(at);
  }
  if (isSame) return recent;
  // Not a slice, which would keep all of the text alive.
  let arg = "";
  for (let at = start; at < end; at++) arg += text[at];
  recentArgs[slot] = arg;
  return arg;
}
