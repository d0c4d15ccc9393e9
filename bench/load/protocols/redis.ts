/**
 * The Redis protocol (RESP2). Writes and their WAIT are sent together, so they cost one round trip
 * as in other systems. A write succeeds if WAIT reports enough replicas.
 */
import {
  type Answer,
  type Codec,
  type Operation,
  type Protocol,
  ProtocolError,
  SERVED,
} from "../protocol.ts";

export interface RedisOptions {
  /** The arguments of WAIT. With 0 replicas, no WAIT is sent. */
  readonly replicas: number;
  readonly waitMs?: number;
  /** Send WAITAOF instead, which counts the replicas that have synced the write to their disks. */
  readonly synced?: boolean;
  /** The length that a value must have when it is read; default: any. */
  readonly valueBytes?: number;
  /** Reading a key that is absent is no failure. */
  readonly mayBeAbsent?: boolean;
  /** Commands per request, not counting WAIT; default 1. */
  readonly pipeline?: number;
}

/** Shorter than the driver's own timeout, so that the reply to WAIT arrives. */
const WAIT_MS_DEFAULT = 4_000;
const CARRIAGE_RETURN = 13;
const LINE_FEED = 10;
const STAR = 42;
const PLUS = 43;
const MINUS = 45;
const COLON = 58;
const DOLLAR = 36;
/** A read starts with `*2\r\n$3\r\nGET`. */
const COMMAND_AT = 8;
const LETTER_G = 71;

export function redis(options: RedisOptions): Protocol {
  const wait = waitCommand(options);
  return {
    encode(...operations) {
      const commands = operations.map((operation) => toCommand(...wordsOf(operation))).join("");
      return Buffer.from(operations[0].kind === "get" ? commands : commands + wait);
    },
    codec: () => new RedisCodec(options),
  };
}

/** What follows a write; empty if it needs no replica. */
export function waitCommand({ replicas, synced, waitMs = WAIT_MS_DEFAULT }: RedisOptions): string {
  const command = synced ? ["WAITAOF", "1"] : ["WAIT"];
  return replicas === 0 ? "" : toCommand(...command, `${replicas}`, `${waitMs}`);
}

function wordsOf(operation: Operation): string[] {
  if (operation.kind !== "put") return [operation.kind === "get" ? "GET" : "INCR", operation.key];
  const { key, value, ttlSeconds } = operation;
  return ["SET", key, value, ...(ttlSeconds === undefined ? [] : ["EX", `${ttlSeconds}`])];
}

export function toCommand(...words: string[]): string {
  const bulks = words.map((word) => `$${Buffer.byteLength(word)}\r\n${word}\r\n`);
  return `*${words.length}\r\n${bulks.join("")}`;
}

class RedisCodec implements Codec {
  readonly #replicas: number;
  readonly #pipeline: number;
  readonly #valueBytes: number | undefined;
  readonly #mayBeAbsent: boolean;
  #rest: Buffer | undefined;
  /** The length of an incomplete reply, so that it is not parsed again too early. */
  #needBytes = 0;
  /** How many replies the current request still expects. */
  #missing = 0;
  #failed: Answer | undefined;

  constructor({ replicas, pipeline = 1, valueBytes, mayBeAbsent = false }: RedisOptions) {
    this.#mayBeAbsent = mayBeAbsent;
    this.#valueBytes = valueBytes;
    this.#pipeline = pipeline;
    this.#replicas = replicas;
  }

  prepare(request: Uint8Array): Uint8Array {
    const waits = request[COMMAND_AT] !== LETTER_G && this.#replicas > 0;
    this.#missing = this.#pipeline + (waits ? 1 : 0);
    this.#failed = undefined;
    return request;
  }

  feed(chunk: Buffer): Answer | undefined {
    const rest = this.#rest;
    const bytes = rest === undefined ? chunk : Buffer.concat([rest, chunk]);
    this.#rest = undefined;
    let from = 0;
    while (from < bytes.length) {
      const end = bytes.length < this.#needBytes ? -1 : this.#takeReply(bytes, from);
      if (end < 0) {
        this.#rest = from === 0 ? bytes : bytes.subarray(from);
        this.#needBytes = Math.max(0, this.#needBytes - from);
        return undefined;
      }
      this.#needBytes = 0;
      from = end;
      this.#missing -= 1;
      if (this.#missing < 0) throw new ProtocolError("received a reply without a request");
    }
    return this.#missing === 0 ? (this.#failed ?? SERVED) : undefined;
  }

  /** Returns the end of the reply that starts at `from`, or -1 if it is incomplete. */
  #takeReply(bytes: Buffer, from: number): number {
    const lineEnd = lineEndOf(bytes, from);
    if (lineEnd < 0) return -1;
    switch (bytes[from]) {
      case PLUS:
        break;
      case COLON:
        // The last integer counts the replicas, also for WAITAOF. Earlier ones are other results.
        if (this.#missing === 1) this.#judgeCount(toNumber(bytes, from + 1, lineEnd));
        break;
      case DOLLAR:
        return this.#takeBulk(bytes, from, lineEnd);
      case STAR:
        if (bytes[from + 1] === MINUS) this.#fail("wrong", "the key is absent");
        else this.#missing += toNumber(bytes, from + 1, lineEnd);
        break;
      case MINUS:
        this.#fail("wrong", bytes.toString("utf8", from + 1, lineEnd));
        break;
      default:
        throw new ProtocolError("the reply is not valid RESP");
    }
    return lineEnd + 2;
  }

  #takeBulk(bytes: Buffer, from: number, lineEnd: number): number {
    if (bytes[from + 1] === MINUS) {
      if (!this.#mayBeAbsent) this.#fail("wrong", "the key is absent");
      return lineEnd + 2;
    }
    const length = toNumber(bytes, from + 1, lineEnd);
    if (length !== (this.#valueBytes ?? length)) this.#fail("wrong", "the value has a wrong size");
    const end = lineEnd + 2 + length + 2;
    if (end <= bytes.length) return end;
    this.#needBytes = end;
    return -1;
  }

  #judgeCount(replicas: number): void {
    if (replicas >= this.#replicas) return;
    this.#fail("short", `WAIT counted ${replicas} of ${this.#replicas} replicas`);
  }

  #fail(failure: "short" | "wrong", body: string): void {
    this.#failed ??= { status: 0, body, last: false, failure };
  }
}

/** The position of the next CRLF, or -1. */
function lineEndOf(bytes: Buffer, from: number): number {
  let at = from + 1;
  while (at + 1 < bytes.length) {
    if (bytes[at] === CARRIAGE_RETURN && bytes[at + 1] === LINE_FEED) return at;
    at++;
  }
  return -1;
}

function toNumber(bytes: Buffer, from: number, end: number): number {
  let value = 0;
  for (let at = from; at < end; at++) value = value * 10 + (bytes[at] ?? 0) - 48;
  return value;
}
