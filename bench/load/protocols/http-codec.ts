/**
 * A minimal HTTP/1.1 response parser: status, body, and whether the connection stays open. A
 * library would allocate a headers object per response, on cores that the driver shares with the
 * nodes. Only one request is in flight, so any bytes after its response are ignored.
 */
import { type Answer, type Codec, ProtocolError, SERVED } from "../protocol.ts";

export interface HttpCodecOptions {
  /** Error bodies are always kept, because they give the reason or the leader's address. */
  readonly keepBodies: boolean;
  /** Treats every status other than 200 as a failure; default: the caller decides. */
  readonly requireOk?: boolean;
}

const HEAD_END = Buffer.from("\r\n\r\n");
const HEAD_BYTES_MAX = 64 * 1024;
const LENGTH = /\ncontent-length: *(\d+)/i;
const CHUNKED = /\ntransfer-encoding:.*chunked/i;
const CLOSE = /\nconnection:.*close/i;

export class HttpCodec implements Codec {
  readonly #options: HttpCodecOptions;
  #rest: Buffer | undefined;

  constructor(options: HttpCodecOptions) {
    this.#options = options;
  }

  feed(chunk: Buffer): Answer | undefined {
    const bytes = this.#rest === undefined ? chunk : Buffer.concat([this.#rest, chunk]);
    const answer = this.#parse(bytes);
    this.#rest = answer === undefined ? bytes : undefined;
    return answer;
  }

  /** Returns undefined if the response is incomplete. */
  #parse(bytes: Buffer): Answer | undefined {
    const headEnd = bytes.indexOf(HEAD_END);
    if (headEnd < 0) {
      if (bytes.length <= HEAD_BYTES_MAX) return undefined;
      throw new ProtocolError("the response headers are too long");
    }
    const head = bytes.toString("latin1", 0, headEnd);
    const status = head.startsWith("HTTP/") ? Number(head.slice(9, 12)) : Number.NaN;
    if (!(status >= 100)) throw new ProtocolError("the response is not HTTP");
    const from = headEnd + HEAD_END.length;
    // Skip an interim response, such as 100 Continue.
    if (status < 200) return this.#parse(bytes.subarray(from));
    const ranges = status === 204 || status === 304 ? [] : bodyRanges(head, bytes, from);
    if (ranges === undefined) return undefined;
    const { keepBodies, requireOk } = this.#options;
    const last = CLOSE.test(head);
    if (status === 200 && !keepBodies && !last) return SERVED;
    const kept = keepBodies || status >= 400 ? ranges : [];
    const body = Buffer.concat(kept.map((range) => bytes.subarray(...range))).toString();
    return { status, body, last, failure: requireOk && status !== 200 ? "wrong" : undefined };
  }
}

/** The start and end of each piece of the body; undefined if it is incomplete. */
function bodyRanges(head: string, bytes: Buffer, from: number): [number, number][] | undefined {
  const length = LENGTH.exec(head)?.[1];
  if (length !== undefined) {
    const end = from + Number(length);
    return end <= bytes.length ? [[from, end]] : undefined;
  }
  if (!CHUNKED.test(head)) throw new ProtocolError("the response has no length");
  const ranges: [number, number][] = [];
  for (let at = from; ;) {
    const lineEnd = bytes.indexOf("\r\n", at, "latin1");
    if (lineEnd < 0) return undefined;
    const size = Number.parseInt(bytes.toString("latin1", at, lineEnd), 16);
    if (!(size >= 0)) throw new ProtocolError("a chunk of the response has no size");
    // After the last chunk come trailers, which are skipped, and an empty line.
    if (size === 0) return bytes.includes(HEAD_END, lineEnd) ? ranges : undefined;
    ranges.push([lineEnd + 2, lineEnd + 2 + size]);
    at = lineEnd + 2 + size + 2;
  }
}
