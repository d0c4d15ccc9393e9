/**
 * An incremental RESP command parser. Input may be split at any byte. It is buffered until a
 * command is requested, and each byte is examined once.
 *
 * An argument is a Latin-1 string with one character per byte, because slicing a string is much
 * cheaper than creating a buffer view. Only a large value that its command merely stores is left
 * in the socket's buffers. So a large read is decoded in growing steps, as far as it is needed.
 */

import { ReceivedBytes, UNDECODED_ABOVE } from "#base/encoding/received-bytes.ts";
import type { TextBytes } from "#base/encoding/utf8.ts";
import { splitQuoted } from "#base/text/quoted-words.ts";
import { madeProgress } from "#base/work/progress.ts";
import { LargeArguments } from "./large-arguments.ts";
import { RawInput } from "./raw-input.ts";
import { ReplyError } from "./reply.ts";

export interface Args extends ReadonlyArray<string> {
  /** The values that were left undecoded. Their places in the array have the empty string. */
  readonly large?: LargeArguments;
}

/** The rest of the input can't be parsed, so the connection must close. */
export class ProtocolError extends ReplyError {
  constructor(what: string) {
    super(`ERR Protocol error: ${what}`);
  }
}

/**
 * Returns an error if a command with this many arguments, and this many bytes in them so far, is
 * rejected. The rest of the command is then skipped.
 */
type RefuseSize = (bytes: number, args: number) => Error | undefined;

interface ParserOptions {
  readonly refuseSize: RefuseSize;
  /**
   * The parser continues with a large command only while this returns true, because parsed
   * arguments take more memory than the raw input.
   */
  readonly hasRoom: (expectedBytes: number) => boolean;
  /** Whether the command that starts with these arguments only stores its next argument. */
  readonly storesNext: (args: Args) => boolean;
  /** Counts the commands that were taken and not put back, so that each counts once. */
  readonly counts: { commands: number };
}

const LINE_BYTES_MAX = 64 * 1024;
const ARGS_MAX = 2 ** 31 - 1;
const ARG_BYTES_MAX = 512 * 1024 * 1024;
export const ARG_OVERHEAD_BYTES = 64;
/** Commands up to this size skip the size check. */
const SMALL_BYTES = 16 * 1024;
const WHOLE_BYTES_MAX = SMALL_BYTES - 9 * ARG_OVERHEAD_BYTES;
const OPTIONS_MAX = 5;
const READ_BYTES_KEPT_MAX = 256 * 1024;
/** A smaller read is decoded at once, which costs less than keeping track of its buffer. */
const RAW_BYTES_MIN = 8 * 1024;
/** The steps of decoding. The first fits a usual command up to its value. */
const DECODED = { firstBytes: 256, growth: 8, bytesMax: 1024 * 1024 };
const STAR = 0x2a;
const DOLLAR = 0x24;
const RETURN = 0x0d;
const ZERO = 0x30;
const NONE = -1;

export class Parser {
  /** The total size of all input so far. */
  receivedBytes = 0;
  readonly #refuseSize: RefuseSize;
  readonly #hasRoom: ParserOptions["hasRoom"];
  readonly #storesNext: ParserOptions["storesNext"];
  readonly #counts: ParserOptions["counts"];
  #text = "";
  #at = 0;
  /** Input received after `#text`. */
  #later = "";
  /** Input received after `#later`. */
  readonly #raw = new RawInput();
  /** How much of `#raw` the next step decodes. */
  #stepBytes = DECODED.firstBytes;
  #args: string[] & { large?: LargeArguments } = [];
  /** What has arrived of the current argument, if that is left undecoded. */
  #value: ReceivedBytes | undefined;
  readonly #succeeded: LargeArguments[] = [];
  #argsLeft = 0;
  /** The length of the current argument, including its CRLF, less what is in `#value`. */
  #argBytes = NONE;
  #commandBytes = 0;
  #refusal: Error | undefined;
  #next: Args | Error | undefined;
  /** The commands that were put back and come after `#next`, the last one first. */
  readonly #returned: (Args | Error)[] = [];

  constructor({ refuseSize, hasRoom, storesNext, counts }: ParserOptions) {
    this.#storesNext = storesNext;
    this.#refuseSize = refuseSize;
    this.#hasRoom = hasRoom;
    this.#counts = counts;
  }

  /** The approximate number of buffered bytes. */
  get heldBytes(): number {
    const isKept = this.#refusal === undefined;
    const read = isKept ? this.#commandBytes - Math.max(0, this.#argBytes) : 0;
    return read + this.#unparsedBytes;
  }

  /** An estimate of the size of the incomplete command; 0 if there is none or it is skipped. */
  get expectedBytes(): number {
    if (this.#refusal !== undefined || this.#argsLeft === 0) return 0;
    const started = this.#args.length + 1;
    // If few arguments remain, assume that they are small options. If many remain, assume that they
    // are as large as the earlier arguments.
    const similar = this.#argsLeft > OPTIONS_MAX ? this.#argsLeft : 0;
    return Math.ceil(this.#commandBytes * (1 + similar / started));
  }

  /** How much of the input has been parsed, including a command that was only peeked at. */
  get parsedBytes(): number {
    return this.receivedBytes - this.#unparsedBytes;
  }

  get #unparsedBytes(): number {
    return this.#decodedBytes + this.#raw.length;
  }

  get #decodedBytes(): number {
    return this.#text.length - this.#at + this.#later.length;
  }

  /** Takes over the bytes, which nothing else may use afterward. */
  push(bytes: TextBytes): void {
    this.receivedBytes += bytes.length;
    if (this.#raw.length === 0 && bytes.length < RAW_BYTES_MIN) {
      this.#append(bytes.latin1Slice(0, bytes.length));
      return;
    }
    if (this.#raw.length === 0) this.#stepBytes = DECODED.firstBytes;
    this.#raw.push(bytes);
  }

  /**
   * Releases the large values of the commands that have succeeded, and returns their size. Call it
   * after reporting those commands.
   */
  releaseValues(): number {
    let bytes = 0;
    while (this.#succeeded.length > 0) {
      const large = this.#succeeded.pop() as LargeArguments;
      large.release();
      bytes += large.bytes;
    }
    return bytes;
  }

  #append(text: string): void {
    if (this.#at < this.#text.length || this.#later !== "") {
      this.#later += text;
    } else {
      this.#text = text;
      this.#at = 0;
    }
  }

  /** Frees the buffered input. Later input can't be parsed after this. */
  discard(): void {
    this.#skip();
    this.#commandBytes = this.#argBytes = 0;
  }

  /** Returns the next command or its error. Undefined if the command is incomplete. */
  peek(): Args | Error | undefined {
    try {
      this.#next ??= this.#returned.pop() ?? this.#readWhole() ?? this.#read();
    } catch (error) {
      if (!(error instanceof ProtocolError)) throw error;
      this.#next = error;
    }
    return this.#next;
  }

  /** Like `peek`, but consumes and counts the command. */
  take(): Args | Error | undefined {
    const next = this.drop();
    if (next !== undefined) this.#counts.commands += 1;
    return next;
  }

  /** Like `take`, for a command that will not be dispatched, and so does not count. */
  drop(): Args | Error | undefined {
    const next = this.peek();
    this.#next = undefined;
    return next;
  }

  /** Makes this command the next one. */
  putBack(command: Args | Error): void {
    if (this.#next !== undefined) this.#returned.push(this.#next);
    this.#next = command;
    this.#counts.commands -= 1;
  }

  /** The fast path, for a small command of up to nine nonempty arguments that has arrived whole. */
  #readWhole(): Args | undefined {
    if (this.#argsLeft > 0) return undefined;
    const text = this.#text;
    const limit = Math.min(text.length, this.#at + WHOLE_BYTES_MAX);
    let at = this.#at + 4;
    if (at >= limit || text.charCodeAt(at - 4) !== STAR) return undefined;
    const count = text.charCodeAt(at - 3) - ZERO;
    if (count < 1 || count > 9 || text.charCodeAt(at - 2) !== RETURN) return undefined;
    const args = new Array<string>(count);
    for (let index = 0; index < count; index++) {
      if (at >= limit || text.charCodeAt(at) !== DOLLAR) return undefined;
      let length = 0;
      for (at++; at < limit; at++) {
        const digit = text.charCodeAt(at) - ZERO;
        if (digit === RETURN - ZERO && length > 0) break;
        length = length * 10 + digit;
        if (digit < 0 || digit > 9 || length === 0) return undefined;
      }
      const start = at + 2;
      at = start + length + 2;
      if (at > limit) return undefined;
      args[index] = argAt(text, start, at - 2);
    }
    madeProgress(count);
    this.#at = at;
    return args;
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
      madeProgress();
      if (this.#argBytes === NONE && !this.#readLength()) return undefined;
      if (!this.#readArg()) return undefined;
    }
    const command = this.#refusal ?? this.#args;
    this.#args = [];
    if (this.#commandBytes > READ_BYTES_KEPT_MAX) this.#dropRead();
    this.#commandBytes = 0;
    this.#refusal = undefined;
    return command;
  }

  /**
   * Frees the parsed input. The rest is copied, as a slice would keep a large command in memory.
   */
  #dropRead(): void {
    if (this.#text.length > 2 * this.#at) return;
    this.#text = copyOf(this.#text.slice(this.#at));
    this.#at = 0;
  }

  #readInline(): Args | undefined {
    const end = this.#lineEnd("inline request");
    if (end === NONE) return undefined;
    const args = splitQuoted(this.#text.slice(this.#at, end));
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
    if (length > UNDECODED_ABOVE && this.#storesNext(this.#args)) this.#value = new ReceivedBytes();
    return true;
  }

  #readArg(): boolean {
    if (this.#commandBytes > SMALL_BYTES) {
      const { length } = this.#args;
      const bytes = this.#commandBytes - (length + 1) * ARG_OVERHEAD_BYTES;
      this.#refusal ??= this.#refuseSize(bytes, length + this.#argsLeft);
      if (this.#refusal === undefined && !this.#hasRoom(this.expectedBytes)) return false;
    }
    if (this.#value !== undefined && this.#refusal === undefined)
      return this.#readValue(this.#value);
    if (!this.#has(this.#argBytes)) {
      if (this.#refusal !== undefined) this.#skip();
      return false;
    }
    const end = this.#at + this.#argBytes;
    if (this.#refusal === undefined) this.#args.push(argAt(this.#text, this.#at, end - 2));
    else this.#dropArgs();
    this.#at = end;
    this.#argBytes = NONE;
    return true;
  }

  /** Adds the available input to the current argument, and returns whether that is complete. */
  #readValue(value: ReceivedBytes): boolean {
    const length = value.length + this.#argBytes - 2;
    this.#undecode();
    if (this.#decodedBytes > 0 && value.length < length) {
      const part = this.#takeLater().slice(0, length - value.length);
      value.addText(part);
      this.#at = part.length;
    }
    this.#raw.fill(value, length);
    this.#argBytes = length - value.length + 2;
    this.#stepBytes = DECODED.firstBytes;
    if (value.length < length || !this.#has(2)) return false;
    this.#args.large ??= new LargeArguments(this.#succeeded);
    this.#args.large.add(this.#args.push("") - 1, value);
    this.#value = undefined;
    this.#at += 2;
    this.#argBytes = NONE;
    return true;
  }

  /** Returns the unparsed text to `#raw` if it is still there, which saves copying it. */
  #undecode(): void {
    if (!this.#raw.rewind(this.#decodedBytes)) return;
    this.#text = this.#later = "";
    this.#at = 0;
  }

  /** Decodes the next step of `#raw`, and more if needed to have this many bytes. */
  #decode(bytes: number): void {
    const wanted = Math.max(bytes, this.#decodedBytes) + this.#stepBytes;
    this.#stepBytes = Math.min(DECODED.growth * this.#stepBytes, DECODED.bytesMax);
    this.#undecode();
    while (this.#raw.length > 0 && this.#decodedBytes < wanted) {
      this.#append(this.#raw.decode(wanted - this.#decodedBytes));
    }
  }

  #skip(): void {
    this.#argBytes -= this.#unparsedBytes;
    [this.#text, this.#at, this.#later] = ["", 0, ""];
    this.#raw.clear();
    this.#dropArgs();
  }

  /** Frees the arguments of a command that will not run. */
  #dropArgs(): void {
    this.#args.large?.release();
    this.#value?.release();
    this.#args = [];
    this.#value = undefined;
  }

  /** Reads the number after the line's type prefix. Returns NaN if it is not a number. */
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
    // The line is incomplete or contains a non-digit.
    const end = this.#lineEnd(what);
    if (end === NONE) return undefined;
    const line = this.#text.slice(this.#at + 1, end);
    this.#at = end + 1;
    return /^(0|-?[1-9]\d*)\r$/.test(line) ? Number(line) : Number.NaN;
  }

  /** Returns the position of the next line feed. */
  #lineEnd(what: string): number {
    let end = this.#text.indexOf("\n", this.#at);
    if (end === NONE) end = this.#takeLater().indexOf("\n");
    while (end === NONE && this.#raw.length > 0) {
      this.#decode(0);
      end = this.#takeLater().indexOf("\n");
    }
    const length = (end === NONE ? this.#text.length : end) - this.#at;
    if (length > LINE_BYTES_MAX) throw new ProtocolError(`too big ${what}`);
    return end;
  }

  /** Whether this many bytes are available. A large argument is joined only once it is complete. */
  #has(bytes: number): boolean {
    const left = this.#text.length - this.#at;
    if (left >= bytes) return true;
    if (left === 0) {
      this.#text = "";
      this.#at = 0;
    }
    if (this.#raw.length > 0 && this.#decodedBytes < bytes) this.#decode(bytes);
    if (this.#decodedBytes < bytes) return false;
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

/** Copies an argument for keeping. As a slice, it would keep all the input around it in memory. */
export function copyOf(bytes: string): string {
  return Buffer.from(bytes, "latin1").toString("latin1");
}

const SHORT_BYTES = 6;
/** A cache of recent short arguments, indexed by an 8-bit hash. */
const recentArgs = new Array<string>(256).fill("");

/**
 * Returns a slice of the input, from a cache if it is short. Command names, options and small
 * numbers repeat. Reusing the same string makes table lookups fast, whereas a new string must first
 * be copied and hashed.
 */
export function argAt(text: string, start: number, end: number): string {
  if (end - start > SHORT_BYTES) return text.slice(start, end);
  let cell = 0;
  for (let at = start; at < end; at++) cell = (cell * 31 + text.charCodeAt(at)) & 0xff;
  const recent = recentArgs[cell] as string;
  let isSame = recent.length === end - start;
  for (let at = start; isSame && at < end; at++) {
    isSame = recent.charCodeAt(at - start) === text.charCodeAt(at);
  }
  if (isSame) return recent;
  // Copy instead of slicing: a slice would keep the whole input string in memory.
  let arg = "";
  for (let at = start; at < end; at++) arg += text[at];
  recentArgs[cell] = arg;
  return arg;
}
