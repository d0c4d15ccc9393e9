/** Parses the commands of an append-only file: arrays of bulk strings, and annotations. */
import { readSync } from "node:fs";
import { argAt } from "../redis/resp/parser.ts";
import { RedisFileError } from "../redis-files/records.ts";

const WINDOW_BYTES = 64 * 1024;
/** The size limit of a whole command. It equals Redis's default limit for one argument. */
const COMMAND_BYTES_MAX = 512 * 1024 * 1024;
/** The memory of an argument besides its bytes. */
const ARGUMENT_BYTES = 32;
const HEADER_BYTES_MAX = 24;
const ANNOTATION_BYTES_MAX = 1_024;

export const REPAIR_ADVICE =
  "restore it from a backup, or drop the rest with `redis-check-aof --fix` on a copy";

/** The bytes of an open file from `start` up to `end`. */
export interface Section {
  readonly fd: number;
  readonly start: number;
  readonly end: number;
}

/** Yields each command, and returns where the last whole command or transaction ends. */
export function* scanCommands(section: Section) {
  const reader = new CommandReader(section);
  let multiOffset: number | undefined;
  for (let args = reader.next(); args !== undefined; args = reader.next()) {
    const name = args.length === 1 ? args[0]?.toUpperCase() : "";
    if (name === "MULTI") multiOffset ??= reader.offset;
    else if (name === "EXEC") multiOffset = undefined;
    else yield { args, offset: reader.offset };
  }
  return { end: multiOffset ?? reader.offset, isInMulti: multiOffset !== undefined };
}

export class CommandReader {
  /**
   * The offset of the latest command. Once `next` has returned undefined, it is where the whole
   * commands end, which is before the section's end if the last command is truncated.
   */
  offset: number;
  readonly #section: Section;
  /** A byte string with the file's bytes from `#windowStart` on. */
  #window = "";
  #windowStart: number;
  #at = 0;

  constructor(section: Section) {
    this.#section = section;
    this.offset = section.start;
    this.#windowStart = section.start;
  }

  /**
   * Returns the next command's arguments, which are slices of the read buffer, or undefined if no
   * whole command is left.
   */
  next(): string[] | undefined {
    while (this.#fill(1) && this.#window[this.#at] === "#") this.#skipAnnotation();
    this.offset = this.#windowStart + this.#at;
    const count = this.#header("*");
    if (count === undefined) return undefined;
    if (count === 0) throw this.#damaged();
    const args: string[] = [];
    let bytes = this.#checkSize(ARGUMENT_BYTES * count);
    while (args.length < count) {
      const length = this.#header("$");
      if (length === undefined) return undefined;
      bytes = this.#checkSize(bytes + length);
      if (length > WINDOW_BYTES && !this.#holdsLong(length)) return undefined;
      if (!this.#fill(length + 2)) return undefined;
      const end = this.#at + length;
      if (!endsLine(this.#window, end)) throw this.#damaged();
      args.push(argAt(this.#window, this.#at, end));
      this.#at = end + 2;
    }
    return args;
  }

  /** Reads a line such as `$5`. Returns undefined if the file ends within it. */
  #header(tag: string): number | undefined {
    this.#fill(HEADER_BYTES_MAX);
    const window = this.#window;
    const start = this.#at;
    if (start === window.length) return undefined;
    if (window[start] !== tag) throw this.#damaged();
    let number = 0;
    let at = start + 1;
    for (; at < start + HEADER_BYTES_MAX - 2; at++) {
      const digit = window.charCodeAt(at) - 0x30;
      if (!(digit >= 0 && digit <= 9)) break;
      number = 10 * number + digit;
    }
    this.#at = at + 2;
    if (at > start + 1 && endsLine(window, at)) return number;
    if (this.#at > window.length && "\r".startsWith(window.slice(at))) return undefined;
    throw this.#damaged();
  }

  #skipAnnotation(): void {
    this.offset = this.#windowStart + this.#at;
    this.#fill(ANNOTATION_BYTES_MAX);
    const end = this.#window.indexOf("\n", this.#at) + 1 || this.#window.length;
    if (end - this.#at >= ANNOTATION_BYTES_MAX) throw this.#damaged();
    this.#at = end;
  }

  /**
   * Whether the file has all of a long argument. Only the CRLF at its end is read, so that a
   * corrupt length allocates no memory.
   */
  #holdsLong(length: number): boolean {
    const after = this.#read(this.#windowStart + this.#at + length, 2);
    if (after.length === 2 && after !== "\r\n") throw this.#damaged();
    return after.length === 2;
  }

  /** Gets this many further bytes into the window. Returns false if the file has fewer. */
  #fill(length: number): boolean {
    if (this.#at + length <= this.#window.length) return true;
    this.#windowStart += this.#at;
    this.#at = 0;
    this.#window = this.#read(this.#windowStart, Math.max(length + HEADER_BYTES_MAX, WINDOW_BYTES));
    return length <= this.#window.length;
  }

  #read(position: number, length: number): string {
    const { fd, end } = this.#section;
    const bytes = Buffer.allocUnsafe(Math.max(0, Math.min(length, end - position)));
    for (let done = 0; done < bytes.length;) {
      const read = readSync(fd, bytes, done, bytes.length - done, position + done);
      if (read === 0) throw new RedisFileError("shrank while it was read", "stop Redis first");
      done += read;
    }
    return bytes.toString("latin1");
  }

  #checkSize(bytes: number): number {
    if (bytes <= COMMAND_BYTES_MAX) return bytes;
    throw this.#damaged("a command claims to have over 512 MiB");
  }

  #damaged(problem = "there is no valid command"): RedisFileError {
    return new RedisFileError(
      `is damaged at offset ${this.offset}, where ${problem}`,
      REPAIR_ADVICE,
    );
  }
}

function endsLine(text: string, at: number): boolean {
  return text.charCodeAt(at) === 0x0d && text.charCodeAt(at + 1) === 0x0a;
}
