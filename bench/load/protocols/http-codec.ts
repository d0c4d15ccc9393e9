/** The codec for HTTP/1.1. */
import { type Answer, type Codec, SERVED } from "../protocol.ts";
import { type AnswerSink, ResponseParser } from "../response-parser.ts";

export interface HttpCodecOptions {
  readonly keepBodies: boolean;
  /** Treats every status other than 200 as a failure; default: the caller decides. */
  readonly requireOk?: boolean;
}

const OK = 200;

export class HttpCodec implements Codec, AnswerSink {
  readonly #options: HttpCodecOptions;
  readonly #parser: ResponseParser;
  #answer: Answer | undefined;

  constructor(options: HttpCodecOptions) {
    this.#options = options;
    this.#parser = new ResponseParser(this, { keepBodies: options.keepBodies });
  }

  feed(chunk: Buffer): Answer | undefined {
    this.#answer = undefined;
    this.#parser.push(chunk);
    return this.#answer;
  }

  answer(status: number, body: string, last: boolean): void {
    // Ignore further responses until the next request.
    if (this.#answer !== undefined) return;
    const wrong = this.#options.requireOk === true && status !== OK;
    if (status === OK && body === "" && !last) this.#answer = SERVED;
    else this.#answer = { status, body, last, failure: wrong ? "wrong" : undefined };
  }
}
