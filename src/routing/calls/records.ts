/**
 * Encodes the records of a batch. Each starts with the number of its call and a tag. In a call, the
 * tag is the method's, and the request follows. An answer has its method's tag too.
 */
import { type ByteReader, type ByteWriter, FrameError } from "../../base/codec.ts";
import { errorIn, type KvError } from "../../base/errors.ts";
import { METHODS, type Method } from "./methods.ts";

/** The most calls on one link that have been sent but not answered. */
export const UNANSWERED_MAX = 1_024;

const ERROR = 254;
const STOPPING = 255;

/** A method with its argument. */
export interface Invocation {
  readonly method: Method;
  readonly request: unknown;
}

export type Reply = { readonly id: number } & (
  | { readonly kind: "answer"; readonly method: Method; readonly answer: unknown }
  | { readonly kind: "error"; readonly error: KvError }
  /** The callee will never start a call with a higher number than `id`. */
  | { readonly kind: "stopping" }
);

export function writeCall(to: ByteWriter, id: number, { method, request }: Invocation): void {
  to.count(id);
  to.byte(method.tag);
  method.request.write(to, request);
}

/** Throws FrameError if the bytes are not a call. */
export function readCall(from: ByteReader): Invocation & { readonly id: number } {
  const id = from.count();
  const method = methodOf(from.byte());
  return { id, method, request: method.request.read(from) };
}

export function writeReply(to: ByteWriter, reply: Reply): void {
  to.count(reply.id);
  if (reply.kind === "answer") {
    to.byte(reply.method.tag);
    reply.method.answer.write(to, reply.answer);
  } else if (reply.kind === "error") {
    const { code, message, outcome, details } = reply.error;
    to.byte(ERROR);
    to.text(JSON.stringify({ error: code, message, outcome, ...details }));
  } else {
    to.byte(STOPPING);
  }
}

/** Names `node` in an answer as the one that served it. Throws FrameError for malformed bytes. */
export function readReply(from: ByteReader, node: string): Reply {
  const id = from.count();
  const tag = from.byte();
  if (tag === STOPPING) return { kind: "stopping", id };
  if (tag === ERROR) return { kind: "error", id, error: readError(from.text()) };
  const method = methodOf(tag);
  return { kind: "answer", id, method, answer: method.servedBy(method.answer.read(from), node) };
}

function methodOf(tag: number): Method {
  const method = METHODS[tag];
  if (method === undefined) throw new FrameError("unknown method");
  return method;
}

function readError(text: string): KvError {
  let error: KvError | undefined;
  try {
    error = errorIn(JSON.parse(text));
  } catch {
    // Reported below, like JSON that is not an error.
  }
  if (error === undefined) throw new FrameError("an error is malformed");
  return error;
}
