/**
 * An answer that goes on for as long as both sides like, over a connection of its own. The
 * runtime's own client has room for 256 requests at once in the whole process: streams would take
 * it from those that must not wait.
 */

import type { Socket } from "node:net";
import { dial } from "./dial.ts";
import { Chunks } from "./http-chunks.ts";
import { type HttpRequest, requestTo, writeRequest } from "./http-connection.ts";

const LINE_END = "\r\n";
const HEAD_END = "\r\n\r\n";
const STREAMED = /^HTTP\/1\.1 200 .*\r\ntransfer-encoding: *chunked\r\n/is;

/**
 * The bytes of the body as they come, no faster than they are taken. Throws where the other side
 * can't be reached, answers anything but such a stream or breaks it off, and when `signal` ends.
 */
export async function* streamFrom(
  to: string,
  request: HttpRequest,
  signal: AbortSignal,
): AsyncGenerator<Buffer, void> {
  signal.throwIfAborted();
  const socket = await dial(to, signal);
  const close = () => socket.destroy();
  signal.addEventListener("abort", close, { once: true });
  try {
    // It may have ended while the connection was made.
    signal.throwIfAborted();
    writeRequest(socket, requestTo(to, request));
    yield* bodyFrom(socket);
  } finally {
    signal.removeEventListener("abort", close);
    close();
  }
}

async function* bodyFrom(socket: Socket): AsyncGenerator<Buffer, void> {
  const chunks = new Chunks();
  let head: Buffer | undefined = Buffer.alloc(0);
  for await (const bytes of socket as AsyncIterable<Buffer>) {
    let received = bytes;
    if (head !== undefined) {
      head = Buffer.concat([head, bytes]);
      const end = head.indexOf(HEAD_END);
      if (end < 0) {
        continue;
      }
      const text = head.toString("latin1", 0, end + LINE_END.length);
      if (!STREAMED.test(text)) {
        throw new Error(`no stream but ${text.slice(0, text.indexOf(LINE_END))}`);
      }
      received = head.subarray(end + HEAD_END.length);
      head = undefined;
    }
    const body = chunks.take(received);
    if (body.length > 0) {
      yield body;
    }
    if (chunks.ended) {
      return;
    }
  }
  throw new Error("the stream was broken off");
}
